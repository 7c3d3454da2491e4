package access

import (
	"context"
	"errors"
	"os"

	"golang.org/x/term"

	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// PasswordSource says where a password is. With neither field, the user types it.
type PasswordSource struct {
	File     string // "-" for standard input
	Variable string

	once bool // do not ask for it again
}

// ReadExisting returns a password that a login will check, so it is typed only once.
func (p PasswordSource) ReadExisting(ctx context.Context, e *cli.Env) (string, error) {
	p.once = true
	return p.read(ctx, e)
}

// read names neither the file nor the variable in an error, because the user may have typed the password there.
func (p PasswordSource) read(ctx context.Context, e *cli.Env) (password string, err error) {
	stdin, isFile := e.Stdin.(*os.File)
	switch {
	case p.Variable != "":
		password = os.Getenv(p.Variable)
		if password == "" {
			return "", cli.Misusef("--password-env needs the name of an exported variable that is not empty")
		}
	case (p.File == "" || p.File == "-") && isFile && term.IsTerminal(int(stdin.Fd())):
		password, err = p.ask(ctx, e, int(stdin.Fd()))
	case p.File == "-":
		return readUntilCanceled(ctx, func() (string, error) { return short.ReadPassword(e.Stdin) })
	case p.File != "":
		return readUntilCanceled(ctx, func() (string, error) { return short.ReadPasswordFile(p.File) })
	default:
		return "", cli.Misusef("there is no terminal to ask for the password on; add --password-file or --password-env")
	}
	if err != nil {
		return "", err
	}
	return short.ParsePassword(password)
}

func (p PasswordSource) ask(ctx context.Context, e *cli.Env, terminal int) (string, error) {
	state, err := term.GetState(terminal)
	if err != nil {
		return "", err
	}
	var answers []string
	for _, prompt := range []string{"Type the password:", "Type it again:"} {
		e.Errorf("%s", prompt)
		answer, err := readUntilCanceled(ctx, func() (string, error) {
			line, err := term.ReadPassword(terminal)
			return string(line), err
		})
		if err != nil { // Ctrl-C would leave the echo off
			return "", errors.Join(err, term.Restore(terminal, state))
		}
		if p.once {
			return answer, nil
		}
		answers = append(answers, answer)
	}
	if answers[0] != answers[1] {
		return "", cli.Failf("The two passwords differ, so nothing was changed.")
	}
	return answers[0], nil
}

// readUntilCanceled abandons a read that cannot be interrupted. The process ends next.
func readUntilCanceled(ctx context.Context, read func() (string, error)) (string, error) {
	var text string
	done := make(chan error, 1)
	go func() {
		var err error
		text, err = read()
		done <- err
	}()
	select {
	case <-ctx.Done():
		return "", ctx.Err()
	case err := <-done:
		return text, err
	}
}

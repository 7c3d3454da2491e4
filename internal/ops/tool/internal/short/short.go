// Package short is what the short commands (such as consume, topic, group and acl) share: finding a topic, asking
// before a destructive change, printing, and showing and changing settings.
package short

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// Session is one run of an administrative command.
type Session struct {
	*cli.Env
	Client *client.Client
	Output cli.Format
	Yes    bool // do not ask
	DryRun bool // show what would change, and change nothing

	hasWarned bool
	held      *heldRows // during RunChange
}

// Print prints rows in the chosen format, or as a table.
func (s *Session) Print(t cli.Table) error {
	if s.held != nil {
		s.held.tables = append(s.held.tables, t)
		return nil
	}
	return s.Show(cmp.Or(s.Output, "table"), t)
}

// Reportf prints a sentence about the result. With --output, standard output is for the rows alone.
func (s *Session) Reportf(format string, args ...any) {
	if s.Output != "" {
		s.Errorf(format, args...)
		return
	}
	s.Printf(format+"\n", args...)
}

// PrintData prints rows only with --output, for commands whose usual result is a sentence.
func (s *Session) PrintData(t cli.Table) error {
	if s.Output == "" {
		return nil
	}
	return s.Print(t)
}

// IsData reports whether the output is one document, in which tables can nest.
func (s *Session) IsData() bool { return s.Output == "json" || s.Output == "yaml" }

// Confirm returns nil if a destructive change may go ahead. It asks on a terminal, and elsewhere requires --yes.
// With --dry-run it ends the command successfully.
func (s *Session) Confirm(ctx context.Context, format string, args ...any) error {
	question := fmt.Sprintf(format, args...)
	switch {
	case s.DryRun:
		return s.EndDryRun()
	case s.Yes:
		return nil
	case !s.Dialogue:
		return decline("there is no terminal to ask on; add --yes to " + question)
	}
	if err := s.showHeld(); err != nil {
		return err
	}
	s.AnnounceCluster()
	s.Errorf("Type yes to %s:", question)
	answer := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(s.Stdin).ReadString('\n') // an incomplete answer is not yes
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case line := <-answer:
		if line == "yes" || line == "y" {
			return nil
		}
		return decline("")
	}
}

func decline(hint string) error {
	return &cli.Failure{Text: "Nothing was changed.", Hint: hint, Code: 1, Cause: errDeclined}
}

// Warnf prints a warning about a change that is still to be made. The change then needs consent.
func (s *Session) Warnf(format string, args ...any) {
	s.hasWarned = true
	s.Errorf("Warning: "+format, args...)
}

// ConfirmIfWarned is Confirm for a change that needs consent only after a warning. It also ends a dry run.
func (s *Session) ConfirmIfWarned(ctx context.Context, format string, args ...any) error {
	if !s.hasWarned && !s.DryRun {
		return nil
	}
	return s.Confirm(ctx, format, args...)
}

// ConfirmReview prints the warnings about a change, and needs consent if there are any.
func (s *Session) ConfirmReview(ctx context.Context, warnings []string, action string) error {
	for _, warning := range warnings {
		s.Warnf("%s", warning)
	}
	return s.ConfirmIfWarned(ctx, "%s", action)
}

// NewJudge returns the judge of this session's changes.
func (s *Session) NewJudge(ctx context.Context) admin.Judge {
	return admin.NewJudge(ctx, s.Client, admin.FindCaller(s.Client.Props))
}

// Warn prints the risks of a change.
func (s *Session) Warn(risks []admin.Risk) {
	for _, risk := range risks {
		s.Warnf("%s", risk.Text)
	}
}

// ConfirmRisks prints the risks of a change, and needs consent if there are any.
func (s *Session) ConfirmRisks(ctx context.Context, risks []admin.Risk, format string, args ...any) error {
	s.Warn(risks)
	return s.ConfirmIfWarned(ctx, format, args...)
}

// EndDryRun ends a command successfully after its preview.
func (s *Session) EndDryRun() error {
	s.Errorf("Dry run: nothing was changed.")
	return cli.Exit(0)
}

// Failures is errors.Join for a command's result: all are printed, even if one of them is a cli.Failure.
func Failures(errs ...error) error { return cli.Wrap("", errors.Join(errs...)) }

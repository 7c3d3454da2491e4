package clientsettings

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"weir/internal/ops/cli"
)

// planFiles returns the name of the authority's own file, if it needs one. It fails before a password is typed in vain.
func (r Request) planFiles(s settings) (authorityFile string, err error) {
	if r.Library == Librdkafka && s.Authority != "" {
		if r.File == "" {
			return "", cli.Misusef("add --file, because librdkafka's file cannot hold the certificate authority, " +
				"which is written beside it")
		}
		authorityFile = r.File + ".ca.pem"
	}
	for _, name := range []string{r.File, authorityFile} {
		if name == "" {
			continue
		}
		if _, err := os.Lstat(name); err == nil {
			return "", cli.Failf("%s exists already; remove it, or give another --file", name)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
	}
	return authorityFile, nil
}

func (r Request) write(e *cli.Env, s settings, text string) error {
	if r.File == "" {
		_, err := io.WriteString(e.Stdout, text)
		return err
	}
	if s.AuthorityFile != "" {
		if err := createFile(s.AuthorityFile, s.Authority); err != nil {
			return err
		}
		e.Printf("Wrote %s, the cluster's certificate authority.\n", s.AuthorityFile)
	}
	if err := createFile(r.File, text); err != nil {
		return err
	}
	if s.User == "" {
		e.Printf("Wrote %s.\n", r.File)
	} else {
		e.Printf("Wrote %s. It holds the password of %s, and only you can read it.\n", r.File, s.User)
	}
	return nil
}

func createFile(name, text string) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(name))
	}
	return nil
}

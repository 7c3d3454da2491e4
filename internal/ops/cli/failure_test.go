package cli

import (
	"context"
	"strings"
	"syscall"
	"testing"
)

func TestWrappedFailure(t *testing.T) {
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	refused := &Failure{Text: "no", Hint: "why", Code: 1}
	for name, c := range map[string]struct {
		ctx            context.Context
		flag           string
		err            error
		stdout, stderr string
		code           int
	}{
		"plain":       {t.Context(), "--list", refused, "Error: no\n", "no\nhint: why\n", 0},
		"as data":     {t.Context(), "--output=json", refused, "", "no\nhint: why\n", 1},
		"misuse":      {t.Context(), "--list", Misuse("no"), "", "no\n", 1},
		"all said":    {t.Context(), "--list", Exit(2), "", "", 2},
		"interrupted": {interrupted, "--list", interrupted.Err(), "", "", 130},
	} {
		syntax := &Jopt{Options: []Option{{Name: "list"}, OutputOption}}
		tool := Command{Run: func(_ context.Context, e *Env, args []string) error {
			if _, err := syntax.Parse(e, args); err != nil {
				t.Fatal(err)
			}
			return WrapStdout("Error: ", c.err, 0)
		}}
		var stdout, stderr strings.Builder
		code := Main(c.ctx, &Env{Stdout: &stdout, Stderr: &stderr}, tool, []string{c.flag})
		if code != c.code || stdout.String() != c.stdout || stderr.String() != c.stderr {
			t.Errorf("%s: %q, %q, exit code %d", name, &stdout, &stderr, code)
		}
	}
}

type failingWriter struct{ err error }

func (w failingWriter) Write([]byte) (int, error) { return 0, w.err }

func TestLostOutput(t *testing.T) {
	c := Command{Run: func(_ context.Context, e *Env, _ []string) error {
		e.Println("result")
		return nil
	}}
	for err, want := range map[error]int{syscall.ENOSPC: 1, syscall.EPIPE: 0} {
		var stderr strings.Builder
		code := Main(t.Context(), &Env{Stdout: failingWriter{err}, Stderr: &stderr}, c, nil)
		if code != want || strings.Count(stderr.String(), err.Error()) != want {
			t.Errorf("%v: exit code %d, %q", err, code, stderr.String())
		}
	}
}

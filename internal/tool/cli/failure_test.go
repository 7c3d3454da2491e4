package cli

import (
	"context"
	"strings"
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

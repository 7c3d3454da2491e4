// Package shorttest runs the short commands inside tests.
package shorttest

import (
	"context"
	"io"
	"strings"
	"sync"

	"weir/internal/ops/cli"
)

// Run runs a command as its process would, and returns its standard error and its exit code.
func Run(ctx context.Context, stdin io.Reader, stdout io.Writer, run func(context.Context, *cli.Env) error) (stderr string, code int) {
	var messages syncBuffer
	c := cli.Command{Run: func(ctx context.Context, e *cli.Env, _ []string) error { return run(ctx, e) }}
	code = cli.Main(ctx, &cli.Env{Name: "weir test", Stdin: stdin, Stdout: stdout, Stderr: &messages}, c, nil)
	return messages.String(), code
}

// syncBuffer takes hints from several goroutines.
type syncBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *syncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

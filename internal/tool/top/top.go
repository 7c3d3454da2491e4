// Package top is weir top, which ranks the clients by the load that they cause.
package top

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"weir/internal/admin/client"
	"weir/internal/admin/load"
	"weir/internal/base/clock"
	"weir/internal/base/escape"
	"weir/internal/cli"
	"weir/internal/tool/internal/short"
)

const (
	refreshInterval = 2 * time.Second
	clearScreen     = "\x1b[H\x1b[2J"
)

// ByTopic is the value of Options.By beside those of load.By.
const ByTopic = "topic"

// Options are the command's flags.
type Options struct {
	By      string
	Limit   int // of rows; 0 means all
	Changed bool
	Once    bool
}

// Run prints the table. At a terminal it refreshes it until the context ends.
func Run(ctx context.Context, s *short.Session, o Options) error {
	refreshes := s.Terminal && !o.Once && !s.IsData()
	l, err := read(ctx, s.Client)
	if err != nil {
		return err
	}
	if !refreshes {
		for _, u := range l.Unmeasured {
			s.Errorf("Warning: %v", u)
		}
		return s.Print(tabulate(l, o, s.IsData()))
	}
	for ctx.Err() == nil {
		if err := draw(s, l, err, o); err != nil {
			return err
		}
		clock.Sleep(ctx, clock.System{}, refreshInterval)
		l, err = read(ctx, s.Client)
	}
	return nil
}

// read fails if no broker is measured, because an empty table would say that there is no load.
func read(ctx context.Context, c *client.Client) (load.Load, error) {
	l, err := load.Read(ctx, c)
	if err != nil || len(l.Reports) > 0 {
		return l, err
	}
	first := l.Unmeasured[0]
	return l, cli.Wrap(fmt.Sprintf("The load is not measured. Broker %d: ", first.Broker), first.Cause)
}

// draw replaces the screen with one write, so that it does not flicker. A failure to read replaces the table.
func draw(s *short.Session, l load.Load, readErr error, o Options) error {
	var screen bytes.Buffer
	fmt.Fprintf(&screen, "%s%s  averages of the last 10 to 15 s; Ctrl-C ends\n\n",
		clearScreen, time.Now().Format(time.TimeOnly))
	if readErr != nil {
		fmt.Fprintln(&screen, escape.Text(readErr.Error()))
	} else {
		for _, u := range l.Unmeasured {
			fmt.Fprintln(&screen, "Warning:", escape.Text(u.String()))
		}
		if err := (&cli.Env{Stdout: &screen}).Show("table", tabulate(l, o, false)); err != nil {
			return err
		}
	}
	_, err := s.Stdout.Write(screen.Bytes())
	return err
}

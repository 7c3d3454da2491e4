package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"strings"
	"time"

	"github.com/spf13/pflag"
)

// sleep takes seconds, a duration with a unit, or "infinity".
func sleep(ctx context.Context, args []string) error {
	if len(args) != 1 {
		return errors.New("usage: sleep SECONDS")
	}
	text, d := args[0], time.Duration(math.MaxInt64)
	if text != "infinity" {
		if !strings.ContainsAny(text, "smh") {
			text += "s"
		}
		var err error
		if d, err = time.ParseDuration(text); err != nil || d < 0 {
			return fmt.Errorf("%q is not a duration; examples: 5, 0.5, 2m, infinity", args[0])
		}
	}
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// checkPort is `nc -z`: it succeeds if a TCP connection can be opened.
func checkPort(ctx context.Context, args []string) error {
	flags := pflag.NewFlagSet("nc", pflag.ContinueOnError)
	scan := flags.BoolP("zero", "z", false, "only connect")
	verbose := flags.BoolP("verbose", "v", false, "report success")
	seconds := flags.Uint16P("wait", "w", 0, "timeout in seconds")
	if err := flags.Parse(args); err != nil || !*scan || flags.NArg() != 2 {
		return errors.Join(err, errors.New("this image has only: nc -z [-v] [-w SECONDS] HOST PORT"))
	}
	dialer := net.Dialer{Timeout: time.Duration(*seconds) * time.Second}
	conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(flags.Arg(0), flags.Arg(1)))
	if err != nil {
		return err
	}
	if *verbose {
		fmt.Println(conn.RemoteAddr(), "is open")
	}
	return conn.Close()
}

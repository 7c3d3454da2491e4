package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"time"
)

// netcat connects, sends standard input, and prints the response until the other side closes the connection.
func netcat(args []string) error {
	flags := newFlags("nc [-zvN] [-w SECONDS] [-q SECONDS] HOST PORT")
	scan := flags.BoolP("zero", "z", false, "only connect")
	verbose := flags.BoolP("verbose", "v", false, "report success")
	wait := flags.Uint16P("wait", "w", 0, "timeout for connecting, and for the response after the end of the input")
	quit := flags.Uint16P("quit", "q", 0, "time to wait after the end of the input")
	flags.BoolP("shutdown", "N", true, "pass on the end of the input, which is always done")
	if err := flags.parse(args, 2); err != nil {
		return err
	}
	if _, err := strconv.ParseUint(flags.Arg(1), 10, 16); err != nil {
		return fmt.Errorf("%q is not a port number", flags.Arg(1))
	}
	conn, err := net.DialTimeout("tcp", net.JoinHostPort(flags.Arg(0), flags.Arg(1)), time.Duration(*wait)*time.Second)
	if err != nil {
		return err
	}
	defer conn.Close()
	if *verbose {
		fmt.Fprintln(os.Stderr, "Connection to", conn.RemoteAddr(), "succeeded")
	}
	if *scan {
		return nil
	}
	go func() {
		// If sending fails, the connection is closed, and the read below ends too.
		_, _ = io.Copy(conn, os.Stdin)
		_ = conn.(*net.TCPConn).CloseWrite()
		if limit := max(*wait, *quit); limit > 0 {
			_ = conn.SetReadDeadline(time.Now().Add(time.Duration(limit) * time.Second))
		}
	}()
	if _, err := io.Copy(os.Stdout, conn); !errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	return nil
}

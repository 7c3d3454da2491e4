package main

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/term"
)

// handleHangups keeps SIGHUP from killing the node, for the rest of the process's life. Operators send it to make a
// service reload. A node that logs to a terminal must not outlive it, so there the signal calls stop.
func handleHangups(logger *slog.Logger, stop context.CancelFunc) {
	if signal.Ignored(syscall.SIGHUP) { // as under nohup
		return
	}
	onTerminal := term.IsTerminal(syscall.Stderr)
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	go func() {
		for range hangups {
			if onTerminal {
				stop()
			} else {
				logger.Info("ignoring SIGHUP; to change settings, use weir configs or restart the node")
			}
		}
	}()
}

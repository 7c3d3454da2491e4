package main

import (
	"errors"
	"log/slog"
	"net"
	"strings"
	"time"
)

// notifier reports the node's state to systemd (sd_notify). Without a socket it does nothing.
type notifier struct {
	socket string
	logger *slog.Logger
}

func (n notifier) status(text string) { n.send(statusLine(text)) }
func (n notifier) ready(text string)  { n.send("READY=1\n" + statusLine(text)) }
func (n notifier) stopping()          { n.send("STOPPING=1\n" + statusLine("stopping")) }

// statusLine keeps the text on one line, because each line is a command to systemd.
func statusLine(text string) string { return "STATUS=" + strings.Join(strings.Fields(text), " ") }

func (n notifier) send(message string) {
	if n.socket == "" {
		return
	}
	conn, err := net.Dial("unixgram", n.socket)
	if err == nil {
		if err = conn.SetWriteDeadline(time.Now().Add(time.Second)); err == nil {
			_, err = conn.Write([]byte(message))
		}
		err = errors.Join(err, conn.Close())
	}
	if err != nil {
		n.logger.Warn("cannot notify the service manager through NOTIFY_SOCKET", "err", err)
	}
}

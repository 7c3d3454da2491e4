package main

import (
	"log/slog"
	"net"
	"testing"
)

func TestNotify(t *testing.T) {
	t.Chdir(t.TempDir()) // the path of a socket must be short
	conn, err := net.ListenPacket("unixgram", "notify")
	if err != nil {
		t.Fatal(err)
	}
	n := notifier{socket: "notify", logger: slog.New(slog.DiscardHandler)}
	n.status("waiting\nREADY=1")
	n.ready("serving")
	n.stopping()
	for _, want := range []string{"STATUS=waiting READY=1", "READY=1\nSTATUS=serving", "STOPPING=1\nSTATUS=stopping"} {
		buf := make([]byte, 100)
		if size, _, err := conn.ReadFrom(buf); err != nil || string(buf[:size]) != want {
			t.Errorf("got %q, %v; want %q", buf[:size], err, want)
		}
	}
	if err := conn.Close(); err != nil {
		t.Error(err)
	}
}

//go:build !portable

package network

import (
	"context"
	"io"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weir/internal/protocol/wire"
)

// awaitSocketError polls SO_ERROR, as Sarama does, until it is set or the time is up.
func awaitSocketError(t *testing.T, nc net.Conn, limit time.Duration) (code int) {
	t.Helper()
	raw, err := nc.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(limit); code == 0 && time.Now().Before(end); {
		time.Sleep(time.Millisecond) // only a read could wait for the reset, and it would take the response
		closed := raw.Control(func(fd uintptr) {
			code, err = unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_ERROR)
		})
		if closed != nil || err != nil {
			t.Fatal(closed, err)
		}
	}
	return code
}

func TestStopResetsOnlyClientsThatOverlookAClose(t *testing.T) {
	for name, wantsReset := range map[string]bool{"sarama": true, "apache-kafka-java": false} {
		t.Run(name, func(t *testing.T) {
			var l logs
			handled := make(chan struct{})
			s := start(t, options(func(_ context.Context, c *Conn, h wire.Header, _ []byte) wire.Response {
				c.SetSoftware(Software{name, "1.0"})
				close(handled)
				return ok(h)
			}, &l))
			nc := dial(t, s)
			write(t, nc, metadata(1))
			<-handled
			if err := s.Shutdown(t.Context()); err != nil {
				t.Fatal(err)
			}
			limit := 50 * time.Millisecond
			if wantsReset {
				limit = 10 * time.Second
			}
			if code := awaitSocketError(t, nc, limit); (code != 0) != wantsReset {
				t.Errorf("the socket's error is %d", code)
			}
			wantAnswers(t, nc, 1)
		})
	}
}

func TestResetDiscardsNothingThatASlowPeerLacks(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	server, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	if err := server.SetWriteDeadline(time.Now().Add(300 * time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	sent, err := server.Write(make([]byte, 64<<20))
	if err == nil {
		t.Fatal("the buffers did not fill")
	}
	if err := server.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	resetOnClose(server)
	server.Close()
	if received, err := io.Copy(io.Discard, client); err != nil || received != int64(sent) {
		t.Errorf("received %d of %d bytes: %v", received, sent, err)
	}
}

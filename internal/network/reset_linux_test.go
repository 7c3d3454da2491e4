//go:build !portable

package network

import (
	"context"
	"crypto/tls"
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
	for _, client := range []struct {
		role, software string
		request        []byte
		wantsReset     bool
	}{
		{"consumer", "sarama", fetch(1), true},
		{"producer", "sarama", produce(1), false},
		{"consumer", "apache-kafka-java", fetch(1), false},
	} {
		t.Run(client.software+" "+client.role, func(t *testing.T) {
			var l logs
			handled := make(chan struct{})
			s := start(t, options(func(_ context.Context, c *Conn, h wire.Header, _ []byte) wire.Response {
				c.SetSoftware(Software{client.software, "1.0"})
				close(handled)
				return ok(h)
			}, &l))
			nc := dial(t, s)
			write(t, nc, client.request)
			<-handled
			if err := s.Shutdown(t.Context()); err != nil {
				t.Fatal(err)
			}
			limit := 50 * time.Millisecond
			if client.wantsReset {
				limit = 10 * time.Second
			}
			if code := awaitSocketError(t, nc, limit); (code != 0) != client.wantsReset {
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
	resetOnClose(server)
	server.Close()
	if received, err := io.Copy(io.Discard, client); err != nil || received != int64(sent) {
		t.Errorf("received %d of %d bytes: %v", received, sent, err)
	}
}

func introduceAsSarama(handled chan<- struct{}) handlerFunc {
	return func(_ context.Context, c *Conn, h wire.Header, _ []byte) wire.Response {
		c.SetSoftware(Software{"sarama", "1.0"})
		handled <- struct{}{}
		return ok(h)
	}
}

func TestStopResetsACrowdOfTLSClientsAfterTheirResponses(t *testing.T) {
	const crowd = 200
	var l logs
	p := newPKI(t)
	handled := make(chan struct{}, crowd)
	o := options(introduceAsSarama(handled), &l)
	o.Listeners[0].Security = p.secure(Security{})
	s := start(t, o)
	var clients []*tls.Conn
	for range crowd {
		client := p.client(dial(t, s), nil)
		write(t, client, metadata(1))
		<-handled
		clients = append(clients, client)
	}
	stop(t, s)
	for _, client := range clients {
		if awaitSocketError(t, client.NetConn(), 10*time.Second) == 0 {
			t.Fatal("a connection was not reset")
		}
		wantAnswers(t, client, 1)
	}
}

func TestRunningServerResetsNoClient(t *testing.T) {
	var l logs
	handled := make(chan struct{}, 1)
	s := start(t, options(introduceAsSarama(handled), &l))
	nc := dial(t, s)
	write(t, nc, metadata(1))
	wantAnswers(t, nc, 1)
	write(t, nc, []byte{0xff, 0xff, 0xff, 0xff}) // a negative size ends the connection
	wantClosed(t, nc)
	if code := awaitSocketError(t, nc, 2*lingerTimeout); code != 0 {
		t.Errorf("the socket's error is %d", code)
	}
}

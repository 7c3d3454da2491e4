package network

import (
	"context"
	"io"
	"testing"

	"weir/internal/protocol/wire"
)

func TestClosedByPeer(t *testing.T) {
	for _, byPeer := range []bool{true, false} {
		waiting, closed := make(chan struct{}), make(chan bool)
		s := start(t, options(func(ctx context.Context, c *Conn, _ wire.Header, _ []byte) wire.Response {
			c.OnClose(func() { closed <- c.ClosedByPeer() })
			close(waiting)
			<-ctx.Done()
			return wire.Fail{Err: context.Cause(ctx)}
		}, new(logs)))
		nc := dial(t, s)
		write(t, nc, fetch(1))
		<-waiting
		if byPeer {
			nc.Close()
		} else {
			s.DisconnectDiskUsers()
		}
		if got := <-closed; got != byPeer {
			t.Errorf("closed by the peer: %t, want %t", got, byPeer)
		}
	}
}

func TestDisconnectSparesConnectionsForMetadata(t *testing.T) {
	s := start(t, options(echo, new(logs)))
	asking, reading := dial(t, s), dial(t, s)
	write(t, reading, fetch(1))
	write(t, reading, metadata(2))
	wantAnswers(t, reading, 1, 2)
	write(t, asking, metadata(1))
	wantAnswers(t, asking, 1)

	s.DisconnectDiskUsers()
	if _, err := io.ReadAll(reading); err != nil {
		t.Errorf("the connection that has fetched: %v, want its end", err)
	}
	write(t, asking, metadata(2))
	wantAnswers(t, asking, 2)
}

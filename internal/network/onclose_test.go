package network

import (
	"context"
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
			s.DisconnectAll()
		}
		if got := <-closed; got != byPeer {
			t.Errorf("closed by the peer: %t, want %t", got, byPeer)
		}
	}
}

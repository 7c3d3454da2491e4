package network

import (
	"context"
	"io"
	"runtime"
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

func TestOnlySlowProducersAreDisconnected(t *testing.T) {
	s := start(t, options(echo, new(logs)))
	stuck, steady, fetching := dial(t, s), dial(t, s), dial(t, s)
	const half = 12
	awaitUploads := func(want int) {
		t.Helper()
		for count := 0; count != want; runtime.Gosched() {
			count = 0
			s.mu.Lock()
			for c := range s.mu.conns {
				if c.upload.Load() != notUploading {
					count++
				}
			}
			s.mu.Unlock()
		}
	}
	write(t, fetching, fetch(1)[:half])
	write(t, stuck, produce(1)[:half])
	write(t, steady, produce(1)[:half])
	awaitUploads(2)
	s.DisconnectSlowProducers()
	write(t, steady, produce(1)[half:])
	wantAnswers(t, steady, 1)
	write(t, steady, produce(2)[:half])
	awaitUploads(2)
	s.DisconnectSlowProducers()

	wantClosed(t, stuck)
	write(t, steady, produce(2)[half:])
	wantAnswers(t, steady, 2)
	write(t, fetching, fetch(1)[half:])
	wantAnswers(t, fetching, 1)
}

package network

import (
	"context"
	"io"
	"net"
	"runtime"
	"sync"
	"testing"

	"weir/internal/common/protocol/wire"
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

func TestDisconnectSparesOnlyIdleLookupsAndMetadata(t *testing.T) {
	const stuck = 100 // a correlation id
	listOffsets := func(correlationID int32) []byte { return request(2, 1, correlationID, 10) }
	arrived, thawed := make(chan struct{}), make(chan struct{})
	thaw := sync.OnceFunc(func() { close(thawed) })
	s := start(t, options(func(_ context.Context, _ *Conn, h wire.Header, _ []byte) wire.Response {
		if h.CorrelationID == stuck {
			arrived <- struct{}{}
			<-thawed
		}
		return ok(h)
	}, new(logs)))
	defer thaw()
	connect := func(first []byte) net.Conn {
		nc := dial(t, s)
		write(t, nc, first)
		write(t, nc, metadata(2))
		wantAnswers(t, nc, 1, 2)
		return nc
	}
	asking, idle, waiting := connect(metadata(1)), connect(listOffsets(1)), connect(listOffsets(1))
	closed := map[string]net.Conn{"consumer": connect(fetch(1)), "producer": connect(produce(1)), "lookup": waiting}
	awaitNoExecution(s)
	write(t, asking, metadata(stuck))
	write(t, waiting, listOffsets(stuck))
	<-arrived
	<-arrived

	s.DisconnectDiskUsers()
	for name, nc := range closed {
		if _, err := io.ReadAll(nc); err != nil {
			t.Fatalf("the connection of the %s: %v, want its end", name, err)
		}
	}
	thaw()
	wantAnswers(t, asking, stuck)
	write(t, idle, listOffsets(3))
	wantAnswers(t, idle, 3)
}

func awaitNoExecution(s *Server) {
	for isExecuting := true; isExecuting; runtime.Gosched() {
		isExecuting = false
		s.mu.Lock()
		for c := range s.mu.conns {
			isExecuting = isExecuting || c.executing.Load()
		}
		s.mu.Unlock()
	}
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

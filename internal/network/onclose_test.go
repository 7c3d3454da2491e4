package network

import (
	"context"
	"io"
	"runtime"
	"sync"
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

func TestDisconnectClosesOnlyConnectionsThatMayWaitForADisk(t *testing.T) {
	const stuck = 100 // a correlation id
	listOffsets := func(correlationID int32) []byte { return request(2, 1, correlationID, 10) }
	arrived, thawed := make(chan struct{}), make(chan struct{})
	thaw := sync.OnceFunc(func() { close(thawed) })
	s := start(t, options(func(ctx context.Context, c *Conn, h wire.Header, body []byte) wire.Response {
		if h.CorrelationID == stuck {
			arrived <- struct{}{}
			if h.Key == produceKey {
				return wire.Pending{Done: thawed, Finish: func() wire.Response { return ok(h) }}
			}
			<-thawed
		}
		return echo(ctx, c, h, body)
	}, new(logs)))
	defer thaw()
	asking, idle, consuming, reading, writing := dial(t, s), dial(t, s), dial(t, s), dial(t, s), dial(t, s)
	write(t, idle, listOffsets(1))
	wantAnswers(t, idle, 1)
	write(t, consuming, fetch(1))
	write(t, consuming, metadata(2))
	wantAnswers(t, consuming, 1, 2)
	write(t, writing, produce(stuck))
	<-arrived
	awaitNoExecution(s)
	write(t, asking, metadata(stuck))
	write(t, reading, listOffsets(stuck))
	<-arrived
	<-arrived

	s.DisconnectDiskUsers()
	for name, nc := range map[string]io.Reader{"between fetches": consuming, "reading": reading, "writing": writing} {
		if _, err := io.ReadAll(nc); err != nil {
			t.Errorf("the connection that is %s: %v, want its end", name, err)
		}
	}
	thaw()
	wantAnswers(t, asking, stuck)
	write(t, idle, listOffsets(2))
	wantAnswers(t, idle, 2)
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

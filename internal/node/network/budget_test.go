package network

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

const (
	joinKey = int16(kmsg.JoinGroup)
	syncKey = int16(kmsg.SyncGroup)
)

// budgetRig is a server on pipes, for a synctest bubble.
type budgetRig struct {
	*Server
	t    *testing.T
	logs logs
}

func newBudgetRig(t *testing.T, budget int64, h handlerFunc) *budgetRig {
	r := &budgetRig{t: t}
	o := options(h, &r.logs)
	o.QueuedMaxBytes, o.MaxRequestBytes = budget, 10<<20
	var err error
	if r.Server, err = New(o); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stop(t, r.Server) })
	return r
}

// send writes to a new connection, as far as the server reads.
func (r *budgetRig) send(frame []byte) net.Conn {
	client, server := net.Pipe()
	if _, err := r.admission.admit(context.Background(), listenerName, addrOf(server.RemoteAddr())); err != nil {
		r.t.Fatal(err)
	}
	r.stats.Accepted.Add(1)
	r.serve(bindInMemory(r.t.Context(), Security{}), server, counted)
	r.t.Cleanup(func() { client.Close() })
	go func() { _, _ = client.Write(frame) }() // a failure shows as a missing response
	synctest.Wait()
	return client
}

func (r *budgetRig) wantResponse(within time.Duration, key int16, size int) {
	r.t.Helper()
	nc := r.send(request(key, 1, 7, size))
	if err := nc.SetReadDeadline(time.Now().Add(within)); err != nil {
		r.t.Fatal(err)
	}
	wantAnswers(r.t, nc, 7)
}

// park holds the requests whose correlation id is 0.
func park(ctx context.Context, _ *Conn, h wire.Header, _ []byte) wire.Response {
	switch {
	case h.CorrelationID != 0:
	case h.Key == produceKey:
		return wire.Pending{Done: ctx.Done(), Finish: func() wire.Response { return ok(h) }}
	default:
		<-ctx.Done()
	}
	return ok(h)
}

func TestLargeRebalanceDelaysNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newBudgetRig(t, 512<<20, park)
		for range 200 {
			r.send(request(joinKey, 1, 0, 46_000))
		}
		r.wantResponse(time.Millisecond, joinKey, 46_000)
	})
}

func TestParkedRequestsYieldMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newBudgetRig(t, 8<<20, park)
		for range 2 {
			nc := r.send(request(joinKey, 1, 0, 1<<20))
			go func() { _, _ = nc.Read(make([]byte, 100)) }() // takes the early response
		}
		r.wantResponse(time.Millisecond, syncKey, 100)
		r.wantResponse(time.Millisecond, syncKey, 100<<10)
		r.wantResponse(3*time.Second, syncKey, 1<<20)
		if waits, closed := r.stats.BudgetWaits.Load(), r.stats.SlowClosed.Load(); waits != 1 || closed != 0 {
			t.Errorf("%d waits and %d closed connections, want 1 and 0", waits, closed)
		}
	})
}

func TestUncommittedProducesDelayNoProducer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newBudgetRig(t, 2<<20, park)
		for range 12 {
			r.send(request(produceKey, 3, 0, 1<<20))
		}
		r.wantResponse(time.Millisecond, produceKey, 1<<20)
	})
}

func TestUnfinishedFramesYieldMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newBudgetRig(t, 10<<20, echo)
		for range 2 {
			r.send(request(produceKey, 3, 0, 7<<20)[:5000])
		}
		r.wantResponse(time.Millisecond, produceKey, 100)
		r.wantResponse(time.Millisecond, syncKey, 1<<20)
		r.wantResponse(3*time.Second, produceKey, 7<<20)
		if waits, closed := r.stats.BudgetWaits.Load(), r.stats.SlowClosed.Load(); waits != 1 || closed != 1 {
			t.Errorf("%d waits and %d closed connections, want 1 and 1", waits, closed)
		}
	})
}

func TestUnreadResponsesAreChargedAndReclaimed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		assignment := make([]byte, 1<<20)
		r := newBudgetRig(t, 16<<20, func(context.Context, *Conn, wire.Header, []byte) wire.Response {
			return wire.Message{Response: &kmsg.SyncGroupResponse{MemberAssignment: assignment}}
		})
		for range 8 {
			r.send(request(syncKey, 0, 0, 20))
		}
		if used := r.stats.BudgetUsed.Load(); used < 4<<20 || used > 10<<20 {
			t.Errorf("%d bytes are charged", used)
		}
		r.wantResponse(10*time.Second, syncKey, 20)
		if r.logs.lines("stalled while others waited") == 0 {
			t.Errorf("log: %s", &r.logs)
		}
	})
}

func TestOnlyTheConfiguredSizeLimitsAFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		newBudgetRig(t, 1<<20, echo).wantResponse(time.Millisecond, syncKey, 9<<20)
	})
}

func TestCacheCountsAgainstTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newBudgetRig(t, 16<<20, park)
		r.Charge(4 << 20)
		r.send(request(joinKey, 1, 0, 2<<20)) // the one overdraft
		waiting := r.send(request(joinKey, 1, 7, 2<<20))
		if waits := r.stats.BudgetWaits.Load(); waits != 1 {
			t.Errorf("%d requests wait", waits)
		}
		r.Charge(-4 << 20)
		if err := waiting.SetReadDeadline(time.Now().Add(stallLimit / 2)); err != nil {
			t.Fatal(err)
		}
		wantAnswers(t, waiting, 7)
	})
}

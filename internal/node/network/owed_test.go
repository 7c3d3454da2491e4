package network

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/protocol/wire"
)

func TestTimeoutBeginsAfterTheEarlierResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBubble(t)
		defer stop(t, b.s)
		timeouts := map[int32]time.Duration{1: 30 * time.Second, 2: 5 * time.Second, 3: 40 * time.Second, 4: time.Second}
		b.respond = func(ctx context.Context, h wire.Header) wire.Response {
			p := b.hold(ctx, h).(wire.Pending)
			p.Timeout = timeouts[h.CorrelationID]
			return p
		}
		b.send(produce(1), produce(2), produce(3), produce(4))
		b.commit(1)
		b.pass(5*time.Second - 1)
		b.want("before the earlier deadline", b.answers, 1)
		b.pass(1)
		b.want("at the earlier deadline", b.answers, 1, 2)
		b.pass(40*time.Second - 1)
		b.want("before the later deadline", b.answers, 1, 2)
		b.pass(1)
		b.want("at the later deadline", b.answers, 1, 2, 3)
		b.pass(time.Second)
		b.want("at the last deadline", b.answers, 1, 2, 3, 4)
	})
}

func TestCanceledPendingResponseIsSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBubble(t)
		defer stop(t, b.s)
		canceled := make(chan struct{})
		b.respond = func(ctx context.Context, h wire.Header) wire.Response {
			p := b.hold(ctx, h).(wire.Pending)
			p.Canceled = canceled
			return p
		}
		b.send(produce(1))
		b.want("before", b.answers)
		b.settle()
		close(canceled)
		b.settle()
		b.want("after", b.answers, 1)
	})
}

func TestReadyResponsesDoNotWaitForALaterOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBubble(t)
		defer stop(t, b.s)
		b.respond = b.hold
		b.send(produce(1), produce(2), produce(3))
		b.commit(2, 1)
		b.want("responses", b.answers, 1, 2)
		b.commit(3)
		b.want("responses", b.answers, 1, 2, 3)
	})
}

func TestBurstHoldsNotificationsOnlyForExpectedRequests(t *testing.T) {
	const large = burstMinRequest
	for _, x := range []struct {
		name       string
		inFlight   int // requests that were committed together
		size, sent int // of the requests that follow
		held       int32
	}{
		{"one request in flight", 1, large, 1, 0},
		{"two responses by chance", 2, large, 1, 0},
		{"small requests", 5, large - 1, 2, 0},
		{"an incomplete burst", 5, large, 4, 4},
		{"a whole burst", 5, large, 5, 0},
		{"enough bytes", 5, burstMaxBytes / 2, 2, 0},
	} {
		t.Run(x.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBubble(t)
				defer stop(t, b.s)
				var held atomic.Int32
				b.s.o.Handler = handlerFunc(func(ctx context.Context, c *Conn, h wire.Header, _ []byte) wire.Response {
					held.Add(1)
					c.RunAfterBurst(func() { held.Add(-1) })
					p := b.hold(ctx, h).(wire.Pending)
					p.Canceled = ctx.Done()
					return p
				})
				var ids []int32
				send := func(n int) {
					for range n {
						ids = append(ids, int32(len(ids)))
						b.send(request(0, 3, ids[len(ids)-1], x.size))
					}
				}
				send(x.inFlight)
				b.commit(ids...)
				send(x.sent)
				if got := held.Load(); got != x.held {
					t.Errorf("%d notifications are held, want %d", got, x.held)
				}
				b.pass(burstMaxDelay)
				send(1)
				if got := held.Load(); got != 0 && x.held > 0 {
					t.Errorf("%d notifications are held after the client has paused", got)
				}
			})
		})
	}
}

func TestOnlyAFullWindowOfDurableWritesIsRejoined(t *testing.T) {
	for _, x := range []struct {
		name          string
		durable       bool
		size, sent    int
		commit, delay time.Duration // of the first response
	}{
		{"no fsync", false, burstMinRequest, producerWindow, time.Second, 0},
		{"small requests", true, burstMinRequest - 1, producerWindow, time.Second, 0},
		{"room in the window", true, burstMinRequest, producerWindow - 1, time.Second, 0},
		{"a fast disk", true, burstMinRequest, producerWindow, time.Millisecond, time.Millisecond},
		{"a slow disk", true, burstMinRequest, producerWindow, time.Second, rejoinMaxDelay},
	} {
		t.Run(x.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBubble(t)
				defer stop(t, b.s)
				b.s.o.Handler = handlerFunc(func(ctx context.Context, c *Conn, h wire.Header, _ []byte) wire.Response {
					p := b.hold(ctx, h).(wire.Pending)
					if p.Canceled = ctx.Done(); x.durable {
						c.NoteSync(p.Done)
					}
					return p
				})
				for id := range int32(x.sent) {
					b.send(request(0, 3, id, x.size))
				}
				b.pass(x.commit)
				b.commit(0)
				if x.delay > 0 {
					b.pass(x.delay - 1)
					b.want("during the delay", b.answers)
					b.pass(1)
				}
				b.want("responses", b.answers, 0)
			})
		})
	}
}

func TestMoreRequestsMayWaitForAnFsync(t *testing.T) {
	for durable, limit := range map[bool]int32{false: maxPending, true: maxPendingSyncs} {
		synctest.Test(t, func(t *testing.T) {
			b := newBubble(t)
			defer stop(t, b.s)
			var handled atomic.Int32
			b.s.o.Handler = handlerFunc(func(ctx context.Context, c *Conn, h wire.Header, _ []byte) wire.Response {
				p := b.hold(ctx, h).(wire.Pending)
				p.Canceled = ctx.Done()
				if handled.Add(1) > 1 && durable { // flush.messages is set while the connection is in use
					c.NoteSync(p.Done)
				}
				return p
			})
			for id := range limit + 1 {
				b.send(produce(id))
			}
			if got := handled.Load(); got != limit {
				t.Errorf("%d requests have run, want %d", got, limit)
			}
		})
	}
}

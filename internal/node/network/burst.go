package network

import (
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
)

// A producer that is limited by its requests in flight sends a request for each response it gets. If followers fetch each of
// them alone, replication costs several wake-ups and small writes per batch. So the followers are woken once for the requests that
// a burst of responses releases; their commits then come together and release the next burst.
const (
	// burstMinRequest excludes producers of small requests, which are the ones that care about latency.
	burstMinRequest = 8 << 10
	// burstMaxBytes is enough to make a fetch worth its cost. Larger requests gain more from overlapping with their replication.
	burstMaxBytes = 256 << 10
	// burstMinCount is the fewest expected requests that begin a burst; two responses can meet by chance.
	burstMinCount = 3
	// burstMaxDelay is the longest that a notification is held.
	burstMaxDelay = 2 * time.Millisecond

	// producerWindow is the most requests that an idempotent producer may have in flight.
	producerWindow = 5
	// rejoinMaxDelay is the longest that a response is held; see rejoinBurst.
	rejoinMaxDelay = 50 * time.Millisecond
)

// burst holds back the notifications of a connection's requests while more requests are expected.
type burst struct {
	// released counts the responses that have waited for a commit and were not yet followed by a request.
	released    atomic.Int32
	requestSize int  // of the running request; the reader's
	durable     bool // NoteSync was called; the reader's

	mu    sync.Mutex
	held  []func()
	bytes int
	timer clock.Timer // nil until the first burst

	newest <-chan struct{} // see NoteSync; nil if that request does not belong in a burst
}

// NoteSync is for the handler of a Produce whose commit waits for an fsync. done is its wire.Pending.Done.
func (c *Conn) NoteSync(done <-chan struct{}) {
	b := &c.burst
	b.mu.Lock()
	defer b.mu.Unlock()
	b.durable = true
	if b.newest = done; b.requestSize < burstMinRequest || b.requestSize >= burstMaxBytes {
		b.newest = nil
	}
}

// rejoinBurst holds a response of a full window until the rest is committed, at most as long again as its own commit took.
// A burst that one fsync has split would otherwise stay split, and each part would cost an fsync on every replica.
func (c *Conn) rejoinBurst(w *pendingWaiter, started time.Time) {
	c.burst.mu.Lock()
	newest := c.burst.newest
	c.burst.mu.Unlock()
	if newest != nil && c.owed.Load() == producerWindow {
		if took := w.clock.Now().Sub(started); took > 0 {
			w.wait(wire.Pending{Done: newest, Timeout: min(took, rejoinMaxDelay)})
		}
	}
}

func (b *burst) countResponse() { b.released.Add(1) }

// RunAfterBurst is for the handler of a Produce that waits for its commit. It calls notify now, or, if the client is
// expected to send more at once, after those requests and within burstMaxDelay.
func (c *Conn) RunAfterBurst(notify func()) {
	b := &c.burst
	expected := b.released.Load() // including this request
	if expected > 0 {
		b.released.Add(-1)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.held, b.bytes = append(b.held, notify), b.bytes+b.requestSize
	first := len(b.held) == 1
	switch {
	case expected <= 1, b.requestSize < burstMinRequest, b.bytes >= burstMaxBytes, first && expected < burstMinCount:
		if !first {
			b.timer.Stop()
		}
		b.notifyLocked()
	case first && b.timer == nil:
		b.timer = c.srv.o.Clock.AfterFunc(burstMaxDelay, b.expire)
	case first:
		b.timer.Reset(burstMaxDelay)
	}
}

// expire ends a burst whose requests did not come: the client has fewer in flight than it had.
func (b *burst) expire() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.held) > 0 {
		b.released.Store(0)
		b.notifyLocked()
	}
}

func (b *burst) notifyLocked() {
	for _, notify := range b.held {
		notify()
	}
	clear(b.held)
	b.held, b.bytes = b.held[:0], 0
}

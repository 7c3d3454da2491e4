package network

import (
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
)

// A producer that has its maximum of requests in flight sends a new one for each response. If the leader synced each of
// them alone, and the followers fetched each alone, every batch would cost a sync and several wake-ups on every
// replica.
//
// So when several responses have left together, the connection expects as many requests. It holds back their syncs and
// the waking of the followers until the last has arrived. Those requests are then committed together, and their
// responses release the next burst.
const (
	// burstMinRequest excludes producers of small requests, which are the ones that care about latency.
	burstMinRequest = 8 << 10
	// burstMaxBytes is enough to make a fetch worth its cost. Larger requests gain more from overlapping with their replication.
	burstMaxBytes = 256 << 10
	// burstMinCount is the fewest expected requests that begin a burst; two responses can meet by chance.
	burstMinCount = 3
	// burstMaxDelay is the longest that a call is held.
	burstMaxDelay = 2 * time.Millisecond

	// producerWindow is the most requests that an idempotent producer may have in flight.
	producerWindow = 5
	// rejoinMaxDelay is the longest that a response is held; see rejoinBurst.
	rejoinMaxDelay = 50 * time.Millisecond
)

// burst holds the calls that start the syncs of a connection's requests, while more requests are expected.
type burst struct {
	// released counts the responses that have waited for a commit and were not yet followed by a request.
	released    atomic.Int32
	requestSize int  // of the running request; only the connection's reader uses it
	durable     bool // NoteSync was called; only the reader uses it

	mu    sync.Mutex
	held  []func()
	bytes int
	timer clock.Timer // nil until the first burst

	newest <-chan struct{} // see NoteSync; nil if that request does not belong in a burst
}

// NoteSync tells the connection that the commit of the running Produce waits for a sync; it starts none. done is that
// request's wire.Pending.Done. The connection then reads further ahead, so that more requests share a sync.
func (c *Conn) NoteSync(done <-chan struct{}) {
	b := &c.burst
	b.mu.Lock()
	defer b.mu.Unlock()
	b.durable = true
	if b.newest = done; b.requestSize < burstMinRequest || b.requestSize >= burstMaxBytes {
		b.newest = nil
	}
}

// rejoinBurst holds back a response while the producer has its maximum of requests in flight, until the newest of them
// is committed too. It waits at most as long again as the response's own commit took. Without it, a burst that one sync
// has split would stay split, and each part would cost a sync on every replica.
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

// RunAfterBurst takes the function that starts the syncs of a Produce and wakes its followers. If the client is
// expected to send more at once, it calls that function after the last of those requests, or from a timer after
// burstMaxDelay. Otherwise it calls it now.
func (c *Conn) RunAfterBurst(startSyncs func()) {
	b := &c.burst
	expected := b.released.Load() // including this request
	if expected > 0 {
		b.released.Add(-1)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.held, b.bytes = append(b.held, startSyncs), b.bytes+b.requestSize
	first := len(b.held) == 1
	switch {
	case expected <= 1, b.requestSize < burstMinRequest, b.bytes >= burstMaxBytes, first && expected < burstMinCount:
		if !first {
			b.timer.Stop()
		}
		b.runHeldLocked()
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
		b.runHeldLocked()
	}
}

func (b *burst) runHeldLocked() {
	for _, startSyncs := range b.held {
		startSyncs()
	}
	clear(b.held)
	b.held, b.bytes = b.held[:0], 0
}

package txns

import (
	"context"
	"time"

	"weir/internal/base/clock"
)

// maxEndingWait is how long after a transaction's outcome the next transaction may wait for its markers. It counts
// from the outcome, so that a transaction that is stuck holds up a connection between brokers only once.
const maxEndingWait = 500 * time.Millisecond

// ending is a transaction whose outcome is committed, and whose markers are being written.
type ending struct {
	done     chan struct{} // closed when its last record is decided, or the coordinator has moved
	deadline time.Time
}

// wait reports whether done was closed in time.
func (e *ending) wait(ctx context.Context, c clock.Clock) bool {
	left := e.deadline.Sub(c.Now())
	if left <= 0 {
		return false
	}
	late, stop := clock.After(c, left)
	defer stop()
	_, err := clock.Receive(ctx, c, e.done, late)
	return err == nil
}

// endings has the ending transactions of one partition, by transactional id. Only the partition's loop uses it.
type endings map[string]*ending

func (all endings) begin(id string, now time.Time) {
	all[id] = &ending{done: make(chan struct{}), deadline: now.Add(maxEndingWait)}
}

func (all endings) finish(id string) {
	if e := all[id]; e != nil {
		close(e.done)
		delete(all, id)
	}
}

func (all endings) finishAll() {
	for id := range all {
		all.finish(id)
	}
}

package txnruntime

import (
	"context"
	"time"

	"weir/internal/common/base/clock"
)

// How long after a transaction's outcome the next transaction may wait for its markers.
const (
	// defaultEndingWait replaces Kafka's default. That is too short for distant brokers, and a refusal makes some
	// clients pause for seconds.
	defaultEndingWait = 500 * time.Millisecond
	kafkaEndingWait   = 100 * time.Millisecond
	// maxSharedWait applies to another broker's request, because other producers share it and its connection.
	maxSharedWait = 10 * time.Millisecond
)

// ending is a transaction whose outcome is committed, and whose markers are being written.
type ending struct {
	done  chan struct{} // closed when its last record is decided, or the coordinator has moved
	began time.Time
}

// wait reports whether done was closed in time.
func (e *ending) wait(ctx context.Context, c clock.Clock, limit time.Duration) bool {
	left := limit - c.Now().Sub(e.began)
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
	all[id] = &ending{done: make(chan struct{}), began: now}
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

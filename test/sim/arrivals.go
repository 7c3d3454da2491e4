package sim

import (
	"fmt"
	"time"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/partition"
)

// replayAge is far beyond every retention, but too short for producer ids to expire.
const replayAge = time.Hour

// isReplay reports whether the topic's writers send old timestamps.
func (l *ledger) isReplay() bool { return l.retention > 0 && !l.w.set.Mirrored && l.w.seed%5 < 3 }

// stamp returns the timestamp of a writer's next record. In a replay, that of one writer stands still.
func (c *writer) stamp() int64 {
	now := c.w.clock.Now()
	if !c.l.isReplay() {
		return now.UnixMilli()
	}
	c.w.count.ReplayedRecords++
	if c.lanes%2 == 0 {
		now = now.Truncate(time.Minute)
	}
	return now.Add(-replayAge).UnixMilli()
}

// arrivals holds when each batch was first written, on any node.
type arrivals map[epochOffset]int64

// noteArrival follows a node's write. A clock that is behind makes the whole file look old, so timestamps alone then
// protect the records.
func (l *ledger) noteArrival(n *node, b batch.Batch) {
	now := l.w.clock.Now()
	l.sawSlowClock = l.sawSlowClock || n.wall.Now().UnixMilli() < now.UnixMilli()
	key := epochOffset{b.LeaderEpoch(), b.BaseOffset()}
	if _, known := l.arrivals[key]; !known {
		l.arrivals[key] = now.UnixMilli()
	}
}

// retainedFrom returns the time from which a batch must be kept for retention.ms.
func (m *model) retainedFrom(d *committedData) int64 {
	if m.sawSlowClock {
		return d.timestampMs
	}
	return max(d.timestampMs, m.arrivals[epochOffset{d.leaderEpoch, d.base}])
}

// awaitExpiry requires that all replayed records go once the writers have stopped.
func (w *World) awaitExpiry() {
	for _, l := range w.ledgers {
		if l.isReplay() && !l.retired {
			w.awaitProgress(func() error { return l.checkEach(l.checkExpired) })
		}
	}
}

func (l *ledger) checkExpired(_ *node, r *partition.Replica) error {
	if o := r.Log().Offsets(); o.LogStart < o.LogEnd && !l.w.mayWaitForClock() {
		return fmt.Errorf("retention leaves the offsets %d to %d", o.LogStart, o.LogEnd-1)
	}
	return nil
}

// mayWaitForClock reports whether deletion by time may be suspended for longer than a run lasts.
func (w *World) mayWaitForClock() bool {
	return w.badClock != nil || w.set.Tiered && w.controllerAwaitsWitness()
}

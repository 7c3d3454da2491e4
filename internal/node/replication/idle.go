package replication

import (
	"fmt"
	"time"

	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// Tick and the ISR checks visit only replicas that may have work: logs report their changes to disk.changed,
// and leaders that are not settled list themselves with their disk.

// stalls is the state of EachStall.
type stalls struct {
	queue  *storage.Changes
	lastMs int64 // the wall time of the last call
}

// EachStall calls f for each replica whose retention or compaction cannot make progress. One goroutine calls it.
func (m *Manager) EachStall(now time.Time, f func(*partition.Replica, storage.Stall)) {
	list := m.takeChanged(m.stalls.queue)
	if now.UnixMilli() < m.stalls.lastMs { // timestamps of unchanged logs may lie in the future now
		list = m.list()
	}
	m.stalls.lastMs = now.UnixMilli()
	for _, r := range list {
		log := r.Log()
		if stall, ok := log.CleanupStall(now); ok {
			m.stalls.queue.Add(log)
			f(r, stall)
		}
	}
}

// takeChanged returns the replicas whose logs are in a queue.
func (m *Manager) takeChanged(queue *storage.Changes) (list []*partition.Replica) {
	logs := queue.Take()
	img := m.image.Load() // afterwards, so that it knows their topics
	for _, log := range logs {
		if t, ok := img.Topic(log.Topic()); ok {
			if r, err := m.Replica(t.ID, log.Partition()); err == nil && r.Log() == log {
				list = append(list, r)
			}
		}
	}
	return list
}

// CheckIdle returns an error if a replica has work that nothing will visit it for. It visits every replica, and is for tests
// and simulations, in which nothing else runs meanwhile.
func (m *Manager) CheckIdle() error {
	for _, r := range m.list() {
		if r.Log().NeedsUpkeep() && !m.disks.byLog(r.Log()).changed.Has(r.Log()) {
			return fmt.Errorf("the log of %s needs upkeep but is not queued", r)
		}
		if !r.Settled() && !m.isrs.isUnsettled(r) {
			return fmt.Errorf("the ISR of %s may have to change but is not checked", r)
		}
	}
	return m.o.Dirs.CheckIdle()
}

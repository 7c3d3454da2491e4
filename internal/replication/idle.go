package replication

import (
	"fmt"

	"weir/internal/replication/partition"
)

// Tick and the ISR checks visit only replicas that may have work: logs report their changes to Manager.changed, and leaders
// that are not settled list themselves in Manager.isrs.

// takeChanged returns the replicas whose logs are queued for upkeep.
func (m *Manager) takeChanged() (list []*partition.Replica) {
	logs := m.changed.Take()
	img := m.image.Load() // afterwards, so that it knows their topics
	for _, log := range logs {
		if t, ok := img.Topic(log.Topic()); ok {
			if r, err := m.Replica(t.ID, log.Partition()); err == nil && r.Log() == log {
				list = append(list, r)
			}
		}
	}
	return m.ordered(list)
}

// CheckIdle returns an error if a replica has work that nothing will visit it for. It visits every replica, and is for tests
// and simulations, in which nothing else runs meanwhile.
func (m *Manager) CheckIdle() error {
	for _, r := range m.list() {
		if r.Log().NeedsUpkeep() && !m.changed.Has(r.Log()) {
			return fmt.Errorf("the log of %s needs upkeep but is not queued", r)
		}
		if !r.Settled() && !m.isrs.isUnsettled(r) {
			return fmt.Errorf("the ISR of %s may have to change but is not checked", r)
		}
	}
	return m.o.Dirs.CheckIdle()
}

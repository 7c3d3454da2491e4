package replication

import (
	"errors"
	"time"

	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
	"weir/internal/node/replication/fitness"
)

// After a crash the logs are recovered while this broker is in the cluster already.
// Those that others could lead meanwhile come first, and the broker
// is unfenced when they are there. The others, which nobody else can serve, are served
// one by one as they are recovered; until then their replicas are ErrRecovering.

// patience is for how long after its start a broker waits for all logs. Most recoveries
// end sooner, and not every tool asks again when it is told NOT_LEADER_OR_FOLLOWER.
const patience = 5 * time.Second

// Ready tells whether no partition is being recovered that another broker could lead:
// then this one may be unfenced.
func (m *Manager) Ready() bool {
	if !m.joined.Load() && !m.o.Dirs.AllLoaded() {
		return false // which partitions are here is not known yet
	}
	img, wait := m.image.Load(), m.o.Clock.Now().Sub(m.began) < patience
	m.mu.RLock()
	defer m.mu.RUnlock()
	for k, e := range m.replicas {
		if e.offline == nil || !errors.Is(e.offline, ErrRecovering) {
			continue
		}
		if t, ok := img.TopicByID(k.Topic); wait || ok && m.startup.shared(img, t, k.Partition) {
			return false
		}
	}
	return true
}

// shared tells whether a live broker other than this one could lead the partition.
func (s *startup) shared(img *image.Image, t *image.Topic, id int32) bool {
	p, ok := t.Partition(id)
	unfenced := func(other int32) bool {
		b, ok := img.Broker(other)
		return ok && !b.Fenced
	}
	return ok && fitness.CountOthers(p, s.o.NodeID, 1, racks.Rule{}, unfenced).Complete > 0
}

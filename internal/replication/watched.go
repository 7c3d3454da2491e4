package replication

import (
	"errors"

	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
	"weir/internal/storage/checkpoint"
)

// What package watchdog needs of a Manager.

// TakeFetched returns the leaders to which a fetch was sent since the previous call.
func (m *Manager) TakeFetched() map[int32]bool {
	m.fetchers.mu.Lock()
	defer m.fetchers.mu.Unlock()
	leaders := map[int32]bool{}
	for k, f := range m.fetchers.set {
		if f.fetched.Swap(false) {
			leaders[k.leader] = true
		}
	}
	return leaders
}

var errReconnect = errors.New("reconnecting after a network failure")

// Reconnect abandons the requests to a leader that has become reachable again. TCP would take about as long as the
// outage has lasted to notice.
func (m *Manager) Reconnect(leader int32) {
	m.fetchers.mu.Lock()
	defer m.fetchers.mu.Unlock()
	for k, f := range m.fetchers.set {
		// At most once between two responses, so that a large one gets through a congested link.
		if k.leader == leader && f.abandon != nil && !f.abandoned.Swap(true) {
			f.abandon(errReconnect)
		}
	}
}

// CheckISRs makes every leader check soon whether its ISR should change.
func (m *Manager) CheckISRs() { m.isrs.everyone() }

// MinISR returns a topic's min.insync.replicas.
func (m *Manager) MinISR(img *image.Image, topic string) int {
	c, _ := m.effective.Load().StoredTopic(img.Configs(image.ResourceTopic, topic)) // topicConfig logs what is skipped
	return int(c.MinInsyncReplicas)
}

// DirectoryOf returns the log directory of a replica, if the replica is usable.
func (m *Manager) DirectoryOf(id image.PartitionID) (uuid.UUID, bool) {
	r, err := m.Replica(id.Topic, id.Partition)
	if err != nil || m.heldLost(key{id.Topic, id.Partition}) {
		return uuid.Zero, false
	}
	log, dir := m.o.Dirs.Log(checkpoint.TopicPartition{Topic: r.Topic(), Partition: r.ID()})
	if log == nil {
		return uuid.Zero, false
	}
	return dir.ID, true
}

package replication

import (
	"errors"
	"fmt"
	"slices"

	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
	"weir/internal/replication/partition"
	"weir/internal/storage"
)

// Replicas that are offline although their log directory works. Assigning one to the LOST directory (KIP-858) makes the
// controller move its leadership and list it as offline.

var (
	errWithdrawn = errors.New("offline until the broker restarts")
	errReplacing = errors.New("its log is about to be set aside")
	errReopening = errors.New("it is about to be opened again")
)

// offlineCause returns why a replica is offline, or nil.
func (m *Manager) offlineCause(k key) error {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if e := m.replicas[k]; e != nil && e.offline != nil {
		return e.offline.Err
	}
	return nil
}

// checkServable returns why a replica must not be opened, or nil.
func (m *Manager) checkServable(img *image.Image, p *placement) error {
	if err := m.offlineCause(p.key()); errors.Is(err, errWithdrawn) || errors.Is(err, errReplacing) {
		return err
	}
	if !tiered(img, p.topic.Name) {
		return m.checkDamage(p)
	}
	if p.part.Directory(m.o.NodeID) != uuid.DirLost {
		m.assign(p.key(), uuid.DirLost)
	}
	return errTiered
}

// withdraw takes a replica with an unusable log offline, and gives up its leadership if another one is in sync.
func (m *Manager) withdraw(r *partition.Replica, err error) {
	m.fail(r, fmt.Errorf("%w; %w", err, errWithdrawn))
	if p := m.image.Load().Partition(image.PartitionID{Topic: r.TopicID(), Partition: r.ID()}); p != nil {
		m.reportLost(key{r.TopicID(), r.ID()}, p)
	}
}

// reportLost lists an unusable replica as offline at the controller, if another one has all committed records.
func (m *Manager) reportLost(k key, p *image.Partition) {
	other := func(id int32) bool { return id != m.o.NodeID }
	if p.Directory(m.o.NodeID) != uuid.DirLost && slices.ContainsFunc(slices.Concat(p.ISR, p.ELR), other) {
		m.assign(k, uuid.DirLost)
	}
}

// retryOpens creates the logs for which there was no disk space or file descriptor.
func (m *Manager) retryOpens() {
	if !m.retryOpen.Swap(false) {
		return
	}
	m.applying.Lock()
	defer m.applying.Unlock()
	img := m.image.Load()
	var list []placement
	for id, part := range img.PartitionsOn(m.o.NodeID) {
		if t, ok := img.TopicByID(id.Topic); ok && storage.Transient(m.offlineCause(key{id.Topic, id.Partition})) {
			list = append(list, placement{topic: t, id: id.Partition, part: part})
		}
	}
	m.placeAll(img, list)
	m.fetchers.apply()
}

package replication

import (
	"errors"
	"fmt"
	"slices"

	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
	"weir/internal/replication/partition"
	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
)

// Replicas that are offline although their log directory works. Assigning one to the LOST directory (KIP-858) makes the
// controller move its leadership and list it as offline.

var (
	errTiered = errors.New("the topic uses tiered storage (remote.storage.enable), which Weir does not serve: " +
		"the replica is left untouched; reassign it to an Apache Kafka broker")
	errWithdrawn = errors.New("offline until the broker restarts")
)

func tiered(img *image.Image, topic string) bool {
	return config.Tiered(img.Configs(image.ResourceTopic, topic))
}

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
	if err := m.offlineCause(p.key()); errors.Is(err, errWithdrawn) {
		return err
	}
	if !tiered(img, p.topic.Name) {
		return m.checkSegments(p)
	}
	if p.part.Directory(m.o.NodeID) != uuid.DirLost {
		m.assign(p.key(), uuid.DirLost)
	}
	return errTiered
}

// checkSegments keeps a damaged log offline while another replica may be intact.
func (m *Manager) checkSegments(p *placement) error {
	log, _ := m.o.Dirs.Log(checkpoint.TopicPartition{Topic: p.topic.Name, Partition: p.id})
	if log == nil {
		return nil
	}
	err := damage(log, p.part)
	if err == nil {
		return nil
	}
	if m.onlyCopy(p.part) {
		m.o.Logger.Error("the only usable replica is damaged; serving what is left", "err", err)
		return log.AcceptMissingSegments()
	}
	return fmt.Errorf("%w; the partition is fetched again once another replica leads (see docs/damage.md)", err)
}

// damage returns what was found wrong with a log that could still be opened, or nil.
func damage(log *storage.Log, p *image.Partition) error {
	return errors.Join(log.MissingSegments(), log.CheckRecoveredEpoch(p.LeaderEpoch))
}

// onlyCopy reports whether there is no other replica, or the controller has elected this one for want of a better.
func (m *Manager) onlyCopy(p *image.Partition) bool {
	return len(p.Replicas) == 1 || p.Leader == m.o.NodeID && len(p.ISR) == 1 && len(p.ELR) == 0
}

// applyTiering stops the replicas of topics that have turned tiered storage on, and resumes those that have turned it off.
func (m *Manager) applyTiering(img *image.Image, d *image.Delta) {
	for _, res := range d.ChangedConfigs() {
		t, ok := img.Topic(res.Name)
		if !ok || res.Type != image.ResourceTopic {
			continue
		}
		on := tiered(img, t.Name)
		var resumed []placement
		for id, part := range t.Partitions() {
			if r, err := m.Replica(t.ID, id); on && err == nil {
				m.fail(r, errTiered)
				r.Log().AbortCompaction()
				m.assign(key{t.ID, id}, uuid.DirLost)
			} else if !on && errors.Is(err, errTiered) {
				resumed = append(resumed, placement{topic: t, id: id, part: part})
			}
		}
		if len(resumed) > 0 {
			m.placeAll(img, resumed)
		}
	}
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

// setAsideIncomplete keeps a log that lost its oldest segments as a stray, so that the partition is fetched again. If that
// log led later, the other replicas would follow its log start and delete their copies. It acts only while another broker
// leads and the controller does not count on this replica.
func (m *Manager) setAsideIncomplete(p *placement) {
	name, self := checkpoint.TopicPartition{Topic: p.topic.Name, Partition: p.id}, m.o.NodeID
	log, _ := m.o.Dirs.Log(name)
	if log == nil || !log.LostOldestSegments() && damage(log, p.part) == nil || tiered(m.image.Load(), name.Topic) {
		return
	}
	if p.part.Leader == self && (damage(log, p.part) == nil || m.onlyCopy(p.part)) {
		log.ConfirmLocal()
		return
	}
	if p.part.Leader == partition.None || slices.Contains(p.part.ISR, self) || slices.Contains(p.part.ELR, self) {
		return
	}
	if r, err := m.Replica(p.topic.ID, p.id); err == nil {
		m.fail(r, errors.New("its oldest segments are missing"))
	}
	m.o.Logger.Warn("setting aside an incomplete log; fetching it again",
		"dir", log.Dir(), "leader", p.part.Leader, "damage", damage(log, p.part))
	if err := errors.Join(m.o.Dirs.MarkStray(name, true), m.o.Dirs.MarkStray(name, false)); err != nil {
		m.offline(p.key(), name.Topic, fmt.Errorf("%w; %w", err, errWithdrawn))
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

package replication

import (
	"errors"
	"fmt"
	"slices"

	"weir/internal/metadata/image"
	"weir/internal/replication/partition"
	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
)

// checkDamage keeps a damaged log offline while another replica may be intact.
func (m *Manager) checkDamage(p *placement) error {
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

// setAsideIncomplete keeps a damaged log as a stray, so that the partition is fetched again. If a log without its oldest
// segments led later, the other replicas would follow its log start and delete their copies. It acts only while another broker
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

package replication

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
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
	return fmt.Errorf("%w; the partition is fetched again once another replica leads (see docs/operate/recovery.md)", err)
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
	if broken := m.unusable(p.key(), name, log); broken != nil {
		m.setAsideUnusable(p, log, broken)
		return
	}
	if log == nil || !log.LostOldestSegments() && damage(log, p.part) == nil || tiered(m.image.Load(), name.Topic) {
		return
	}
	if p.part.Leader == self && (damage(log, p.part) == nil || m.onlyCopy(p.part)) {
		log.ConfirmLocal()
		return
	}
	if !m.dispensable(p.part) {
		return
	}
	if r, err := m.Replica(p.topic.ID, p.id); err == nil {
		m.fail(r, errors.New("its oldest segments are missing"))
	}
	m.setAside(p, log.Dir(), cmp.Or(damage(log, p.part), errors.New("its oldest segments are missing")))
}

// dispensable reports whether another broker leads and the controller does not count on this replica.
func (m *Manager) dispensable(p *image.Partition) bool {
	return p.Leader != partition.None && !slices.Contains(p.ISR, m.o.NodeID) && !slices.Contains(p.ELR, m.o.NodeID)
}

// unusable returns the damage that kept a log from being opened, or has interrupted a change of it, or nil.
func (m *Manager) unusable(k key, name checkpoint.TopicPartition, log *storage.Log) (broken *storage.CorruptError) {
	if log != nil {
		if cause := m.offlineCause(k); errors.Is(cause, errWithdrawn) && storage.Unusable(cause) {
			errors.As(cause, &broken)
		}
		return broken
	}
	for _, f := range m.o.Dirs.Failures() {
		if f.Partition == name && filepath.Base(f.Path) == name.String() && errors.As(f.Err, &broken) {
			break
		}
	}
	return broken
}

func (m *Manager) setAsideUnusable(p *placement, log *storage.Log, broken *storage.CorruptError) {
	if !m.dispensable(p.part) || log != nil && p.part.Directory(m.o.NodeID) != uuid.DirLost || tiered(m.image.Load(), p.topic.Name) {
		return
	}
	if err := m.checkRoom(broken.Dir); err != nil {
		m.o.Logger.Error("cannot fetch a damaged log again", "dir", broken.Dir, "err", err)
		return
	}
	if log != nil {
		log.Abandon()
		m.holdLost(p.key())
	}
	m.setAside(p, broken.Dir, broken)
}

// checkRoom returns an error unless the volume can hold a second copy of the log in dir, and a tenth more.
func (m *Manager) checkRoom(dir string) error {
	files, err := m.o.FS.ReadDir(dir)
	if err != nil {
		return err
	}
	var size uint64
	for _, f := range files {
		if info, err := f.Info(); err == nil { // otherwise it was deleted meanwhile
			size += uint64(info.Size())
		}
	}
	free, _, err := m.o.FS.Free(filepath.Dir(dir))
	if need := size + size/10; err == nil && free < need {
		err = fmt.Errorf("keeping the damaged log beside a new one takes %d bytes, and %d are free", need, free)
	}
	return err
}

// setAside renames the log of an offline replica, which is then opened with an empty one. m.applying is held.
func (m *Manager) setAside(p *placement, dir string, cause error) {
	name := checkpoint.TopicPartition{Topic: p.topic.Name, Partition: p.id}
	m.o.Logger.Error("setting aside a damaged log; fetching it again", "dir", dir, "leader", p.part.Leader, "damage", cause)
	err := m.o.Dirs.MarkStray(name, true)
	var kept string
	if err == nil {
		kept, err = m.o.Dirs.SetAside(name)
	}
	if err != nil {
		m.offline(p.key(), name.Topic, fmt.Errorf("%w; %w", err, errWithdrawn))
		return
	}
	m.release(p.key())
	m.repairs.repaired.Add(1)
	if err := m.repairs.evidence.NoteLog(kept, name.Topic, p.id, cause); err != nil {
		m.o.Logger.Warn("cannot note why a log was set aside; weir doctor will not list it", "dir", kept, "err", err)
	}
}

// caughtUp is called when a follower has come to hold all that its leader knows to be committed.
func (m *Manager) caughtUp(r *partition.Replica) {
	if k := (key{r.TopicID(), r.ID()}); m.heldLost(k) && m.isCurrent(r) {
		m.endHold(k)
	}
}

// release lets the next placement open an offline replica, and makes it report the replica's directory.
func (m *Manager) release(k key) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e := m.replicas[k]; e != nil && e.offline != nil {
		m.replicas[k] = &entry{offline: &OfflineError{Topic: e.offline.Topic, Partition: k.partition, Err: errReopening}}
	}
}

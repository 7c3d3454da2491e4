package replication

import (
	"sync"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/dirs"
)

// startup matches the logs that were found on the disks with the metadata.
type startup struct {
	m *Manager
	o *Options

	// mu is held throughout join, so a log that is loaded meanwhile is seen either by join or by Loaded.
	// Afterwards it is never held during a file operation.
	mu sync.Mutex
	// removed has the deleted topics of the partitions that are still being loaded.
	removed map[checkpoint.TopicPartition][]uuid.UUID
}

// join opens every replica of this broker, once the image holds the broker's own registration. Earlier images are
// history: by them, the logs of newer topics would seem to be strays, and deleted topics would get logs again.
// It waits for every disk, because the broker must not be unfenced before it has judged its logs.
func (s *startup) join(v *view) {
	img := v.image
	if epoch := s.o.Epoch(); epoch < 0 || img.Provenance.Offset < epoch {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.o.Dirs.ForgetMissing()
	for _, f := range s.o.Dirs.Failures() {
		s.resolveDuplicates(img, f.Partition)
	}
	s.o.Dirs.Logs(func(p checkpoint.TopicPartition, l *storage.Log, _ *dirs.Dir, future bool) bool {
		s.markIfStray(img, p, l.TopicID(), future)
		return true
	})
	for _, f := range s.o.Dirs.Failures() {
		s.markIfStray(img, f.Partition, uuid.Zero, false)
	}
	s.o.Dirs.First(func(p checkpoint.TopicPartition) bool {
		t := s.findHosted(img, p)
		return t != nil && s.shared(img, t, p.Partition)
	})
	s.m.dispatcher.submit(func(p *plan) { p.addAll(needsRole) }).runHere()
	s.m.joined.Store(true)
	for _, d := range s.m.disks.online() {
		d.startFlushMark(v)
	}
}

// Loaded takes up a partition whose logs have just been opened, or given up.
func (m *Manager) Loaded(name checkpoint.TopicPartition) {
	s := &m.startup
	s.mu.Lock()
	removed := s.removed[name]
	delete(s.removed, name)
	deleteRemoved := func(*view) {
		for _, topic := range removed {
			s.deleteLogsOf(name, topic)
		}
	}
	if !m.joined.Load() { // join does the rest
		m.dispatcher.submit(func(p *plan) { p.addJob(name, deleteRemoved) }).runHere()
		s.mu.Unlock()
		return
	}
	s.mu.Unlock()

	m.dispatcher.submit(func(p *plan) {
		p.addJob(name, deleteRemoved)
		p.addJob(name, func(v *view) { s.setAsideStrays(v.image, name) })
		if t, found := p.view.image.Topic(name.Topic); found {
			p.add(image.PartitionID{Topic: t.ID, Partition: name.Partition}, needsRole)
		}
	}).runHere()
	if m.Moving(name) { // the copy may have been opened after its replica
		m.disks.wakeMovers()
	}
}

type removedLog struct {
	name  checkpoint.TopicPartition
	topic uuid.UUID
}

// listRemoved returns the logs to delete for a delta while some logs have no replica yet. Loaded deletes those that
// are not open. This does not wait for the registration, which a full disk may be unable to store. Topic ids are
// never used again, so even an old removal holds.
func (s *startup) listRemoved(d *image.Delta) []removedLog {
	if s.m.joined.Load() && s.o.Dirs.AllLoaded() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var logs []removedLog
	for _, t := range d.RemovedTopics() {
		for index := range t.Partitions() {
			name := checkpoint.TopicPartition{Topic: t.Name, Partition: index}
			if s.o.Dirs.Loading(name) {
				s.removed[name] = append(s.removed[name], t.ID)
			} else {
				logs = append(logs, removedLog{name, t.ID})
			}
		}
	}
	return logs
}

func (s *startup) setAsideStrays(img *image.Image, name checkpoint.TopicPartition) {
	s.resolveDuplicates(img, name)
	if log, _ := s.o.Dirs.FutureLog(name); log != nil {
		s.markIfStray(img, name, log.TopicID(), true)
	}
	if log, _ := s.o.Dirs.Log(name); log != nil {
		s.markIfStray(img, name, log.TopicID(), false)
	}
	s.markIfStray(img, name, uuid.Zero, false)
}

// resolveDuplicates decides between logs of several topics that had one name.
func (s *startup) resolveDuplicates(img *image.Image, name checkpoint.TopicPartition) {
	var present uuid.UUID
	if t := s.findHosted(img, name); t != nil {
		present = t.ID
	}
	if err := s.o.Dirs.Settle(name, present); err != nil {
		s.o.Logger.Error("logs of several topics of one name are left", "err", err)
	}
}

// markIfStray renames a log that the image does not give this broker, or it would block a later replica.
// Only the operator deletes it, because it may be the last copy.
// topicID is zero if the log has none or cannot be opened.
func (s *startup) markIfStray(img *image.Image, p checkpoint.TopicPartition, topicID uuid.UUID, future bool) {
	if t := s.findHosted(img, p); t != nil && (topicID == uuid.Zero || topicID == t.ID) {
		return
	}
	if err := s.o.Dirs.MarkStray(p, future); err != nil {
		s.o.Logger.Error("cannot move a stray log", "partition", p.String(), "err", err)
	}
}

// readTopicID returns the topic id of a log or of the copy of its move, even if that could not be opened.
func (s *startup) readTopicID(name checkpoint.TopicPartition, future bool) uuid.UUID {
	find := s.o.Dirs.Log
	if future {
		find = s.o.Dirs.FutureLog
	}
	log, _ := find(name)
	if log == nil {
		return s.o.Dirs.ReadFailedTopicID(name, future)
	}
	return log.TopicID()
}

// deleteLogsOf deletes a partition's log and the copy of its move, if they belong to the topic with that id.
func (s *startup) deleteLogsOf(name checkpoint.TopicPartition, topic uuid.UUID) {
	for _, future := range []bool{true, false} {
		if s.readTopicID(name, future) != topic {
			continue
		}
		if err := s.o.Dirs.Delete(name, future); err != nil {
			s.o.Logger.Error("cannot delete a log",
				"partition", name.String(), "why", "its topic was deleted", "err", err)
		}
	}
}

// findHosted returns the topic of a partition of which this broker has a replica, or nil.
func (s *startup) findHosted(img *image.Image, p checkpoint.TopicPartition) *image.Topic {
	t, found := img.Topic(p.Topic)
	if !found {
		return nil
	}
	if _, hosted := hostedName(img, image.PartitionID{Topic: t.ID, Partition: p.Partition}, s.o.NodeID); !hosted {
		return nil
	}
	return t
}

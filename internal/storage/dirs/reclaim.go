package dirs

import (
	"path/filepath"
	"time"

	"weir/internal/protocol/uuid"
	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
)

// ExpediteDeletions makes the next Tick remove the deleted logs of a directory, whatever is left of their delay.
func (s *Set) ExpediteDeletions(d *Dir) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.doomed {
		if s.doomed[i].dir == d {
			s.doomed[i].due = time.Time{}
		}
	}
}

// removeOpenInPlace is removeInPlace for an open log that has left the registry.
func (s *Set) removeOpenInPlace(p checkpoint.TopicPartition, e *entry) error {
	e.log.Discard()
	if err := s.removeInPlace(e.dir, e.log.Dir()); err != nil {
		return err
	}
	s.dropCleaned(p, e.dir)
	return nil
}

// removeInPlace deletes a log at once, because the disk has no space for the longer name of its folder.
func (s *Set) removeInPlace(d *Dir, path string) error {
	if err := storage.AwaitDescriptor(s.o.Clock).Retry(func() error { return storage.RemoveInPlace(s.o.FS, path) }); err != nil {
		return s.judge(d, &storage.DiskError{Dir: path, Op: "delete", Err: err})
	}
	s.mu.Lock()
	d.renamed = true
	s.mu.Unlock()
	s.log.Info("deleted log", "dir", path)
	return nil
}

// ReadFailedTopicID returns the topic id of a log that could not be opened, or zero if there is no such log or its id is unknown.
func (s *Set) ReadFailedTopicID(p checkpoint.TopicPartition, future bool) uuid.UUID {
	s.mu.Lock()
	i := s.findFailureLocked(p, future)
	if i < 0 {
		s.mu.Unlock()
		return uuid.Zero
	}
	dir := s.failures[i].Path
	s.mu.Unlock()
	m, err := checkpoint.ReadPartitionMetadata(s.o.FS, filepath.Join(dir, checkpoint.PartitionFile))
	if err != nil {
		s.log.Warn("cannot tell which topic an offline log belongs to; keeping it", "dir", dir, "err", err)
		return uuid.Zero
	}
	return m.TopicID
}

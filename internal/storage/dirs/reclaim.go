package dirs

import (
	"time"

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

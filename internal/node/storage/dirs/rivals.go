package dirs

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// rivalError is why a log is not served at first: another directory has one of the same name, of another topic. Which of
// the two topics exists is only known from the image, see Settle.
type rivalError struct {
	topicID uuid.UUID
	other   string // the log that was found first
}

func (e *rivalError) Error() string {
	return fmt.Sprintf("a log of another topic of that name is in %s; this one is of topic %s", e.other, e.topicID)
}

// mayBeOf reports whether the rival can be the log of a topic. One without a topic id can be that of any.
func (e *rivalError) mayBeOf(id uuid.UUID) bool {
	return id != uuid.Zero && (e.topicID == id || e.topicID == uuid.Zero)
}

// Settle decides between logs of several topics that had one name, of which Load serves the first that it has found. The
// one of the topic that the image holds is served from now on, and the others are kept as stray. id says which topic
// of that name this node has a replica of, uuid.Zero when none. The error tells of those that could not be settled.
func (s *Set) Settle(p checkpoint.TopicPartition, id uuid.UUID) error {
	var errs []error
	for _, f := range s.takeRivals(p) {
		var rival *rivalError
		served, _ := s.Log(f.Partition)
		if errors.As(f.Err, &rival) && rival.mayBeOf(id) && (served == nil || served.TopicID() != id) {
			errs = append(errs, s.serveRival(f))
		} else {
			_, err := f.Dir.renameFailed(f, storage.Stray)
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// takeRivals takes a partition's rivals out of the failures.
func (s *Set) takeRivals(p checkpoint.TopicPartition) (rivals []Failure) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var others []Failure
	for _, f := range s.failures {
		if f.Partition == p && f.Dir.failed == nil && errors.As(f.Err, new(*rivalError)) {
			rivals = append(rivals, f)
		} else {
			others = append(others, f)
		}
	}
	s.failures = others
	return rivals
}

// serveRival puts a rival in the place of the log that was served so far.
func (s *Set) serveRival(f Failure) error {
	err := s.MarkStray(f.Partition, false)
	if err == nil {
		err = s.reopen(f)
	}
	if err != nil {
		s.mu.Lock()
		s.failures = append(s.failures, f)
		s.mu.Unlock()
		return fmt.Errorf("serving %s: %w", f.Path, f.Dir.judge(err))
	}
	s.log.Info("log is that of the present topic", "partition", f.Partition.String(), "dir", f.Path)
	return nil
}

// reopen opens a rival again, which enter has closed.
func (s *Set) reopen(f Failure) error {
	o := f.Dir.logOptions(f.Partition, f.Path)
	f.Dir.mu.Lock()
	kept := func(file string) int64 { return f.Dir.kept[file][f.Partition] }
	o.Evidence = storage.Evidence{
		HadCleanShutdown: true, Unlisted: true, // the entries are from before enter closed it
		RecoveryPoint: kept(checkpoint.RecoveryPointFile), LogStart: kept(checkpoint.LogStartFile), Cleaned: kept(checkpoint.CleanerOffsetFile),
	}
	high := kept(checkpoint.HighWatermarkFile)
	f.Dir.mu.Unlock()
	log, err := storage.Open(o)
	if err != nil {
		return err
	}
	log.SetHighWatermark(high)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.putLocked(slot{p: f.Partition}, &entry{log, f.Dir})
	f.Dir.forgetKept(f.Partition)
	return nil
}

// forgetKept drops the checkpoint entries that were kept for a log that could not be served.
func (d *Dir) forgetKept(p checkpoint.TopicPartition) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, offsets := range d.kept {
		if _, kept := offsets[p]; kept {
			d.layout++
			delete(offsets, p)
		}
	}
}

// settleFailures runs once all logs of a partition have been tried. A damaged copy of a log that has opened is kept as stray,
// like the shorter of two readable copies. The other failures stay, and are reported.
func (s *Set) settleFailures(p checkpoint.TopicPartition) {
	served, _ := s.Log(p)
	for _, f := range s.Failures() {
		if f.Partition != p {
			continue
		}
		if served != nil && errors.As(f.Err, new(*storage.CorruptError)) && !s.ofOtherTopic(f.Path, served.TopicID()) {
			s.log.Warn("keeping a damaged second copy of a log as stray", "partition", p.String(), "dir", f.Path, "served", served.Dir(), "err", f.Err)
			_, err := f.Dir.renameFailed(f, storage.Stray)
			if err == nil {
				s.mu.Lock()
				s.failures = slices.DeleteFunc(s.failures, func(other Failure) bool { return other.Path == f.Path })
				s.mu.Unlock()
				continue
			}
			f.Err = errors.Join(f.Err, err)
		}
		s.log.Error("partition is offline: its log cannot be opened", "partition", p.String(), "dir", f.Path, "err", f.Err)
	}
}

// ofOtherTopic reports whether the log in dir is known to belong to another topic than id.
func (s *Set) ofOtherTopic(dir string, id uuid.UUID) bool {
	m, err := checkpoint.ReadPartitionMetadata(s.o.FS, filepath.Join(dir, checkpoint.PartitionFile))
	return err == nil && m.TopicID != id
}

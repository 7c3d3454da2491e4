package dirs

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// Log returns the partition's log and its directory; nil when this node has none that is online.
func (s *Set) Log(p checkpoint.TopicPartition) (*storage.Log, *Dir) { return s.find(s.current, p) }

// FutureLog returns the copy of the partition that is being made in another directory, or nil.
func (s *Set) FutureLog(p checkpoint.TopicPartition) (*storage.Log, *Dir) { return s.find(s.future, p) }

func (s *Set) find(in map[checkpoint.TopicPartition]*entry, p checkpoint.TopicPartition) (*storage.Log, *Dir) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := in[p]; e != nil {
		return e.log, e.dir
	}
	return nil, nil
}

// Logs calls f for every log that is online, in no order, until f returns false. f runs without the Set's lock.
func (s *Set) Logs(f func(p checkpoint.TopicPartition, log *storage.Log, d *Dir, future bool) bool) {
	type item struct {
		p      checkpoint.TopicPartition
		e      *entry
		future bool
	}
	s.mu.Lock()
	all := make([]item, 0, len(s.current)+len(s.future))
	for p, e := range s.current {
		all = append(all, item{p, e, false})
	}
	for p, e := range s.future {
		all = append(all, item{p, e, true})
	}
	s.mu.Unlock()
	slices.SortFunc(all, func(a, b item) int { // simulations must replay exactly
		switch {
		case a.p != b.p:
			return a.p.Compare(b.p)
		case a.future:
			return 1
		}
		return -1
	})
	for _, i := range all {
		if !f(i.p, i.e.log, i.e.dir, i.future) {
			return
		}
	}
}

// CountLogs returns about how many partitions have a log here, open or not.
func (s *Set) CountLogs() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.current) + len(s.loading) + len(s.failures)
}

// Failures returns the partitions that Load could not open.
func (s *Set) Failures() []Failure {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.failures)
}

// Create makes a partition's log in the directory with the id; with uuid.DirUnassigned or zero in the live directory that
// sortForNewLog prefers and is not cordoned. With future it makes the partition's copy, whose directory must be named and
// another than the current one's. A partition that has the log already gets ErrExists. A power cut may take the log until
// SyncNames has been called.
func (s *Set) Create(p checkpoint.TopicPartition, topicID, dirID uuid.UUID, future bool) (*storage.Log, *Dir, error) {
	candidates, e, err := s.reserve(p, dirID, future)
	if e != nil {
		return e.log, e.dir, ErrExists
	}
	if err != nil {
		return nil, nil, err
	}
	// From here on the partition is in s.creating, and nobody else makes its log.
	e, err = s.createIn(candidates, p, topicID, future)
	s.mu.Lock()
	delete(s.creating, slot{p, future})
	if e != nil && (s.closed.Load() || e.dir.failed != nil) {
		err = &OfflineError{e.dir.Path, cmp.Or(e.dir.failed, storage.ErrClosed)}
	} else if e != nil {
		s.putLocked(slot{p, future}, e)
		e.dir.noteCreated(fresh{p, e})
	}
	s.created.Broadcast()
	s.mu.Unlock()
	switch {
	case err == nil:
		s.log.Info("created log", "partition", p.String(), "dir", e.log.Dir())
		return e.log, e.dir, nil
	case e != nil:
		e.log.Abandon()
	}
	return nil, nil, err
}

// slot is a place for a log: a partition has two.
type slot struct {
	p      checkpoint.TopicPartition
	future bool
}

// reserve takes the slot for the caller and says where the log may go, or returns the log that is there already. It
// waits for another Create of the same slot.
func (s *Set) reserve(p checkpoint.TopicPartition, dirID uuid.UUID, future bool) ([]*Dir, *entry, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.creating[slot{p, future}] != nil {
		s.created.Wait()
	}
	if s.closed.Load() {
		return nil, nil, storage.ErrClosed
	}
	if e := s.slotsLocked(future)[p]; e != nil {
		return nil, e, nil
	}
	for _, f := range s.failures {
		if f.Partition == p && f.Dir.failed == nil {
			return nil, nil, fmt.Errorf("partition %s is offline: %w", p, f.Err)
		}
	}
	candidates, err := s.candidatesLocked(p, dirID, future)
	if err != nil {
		return nil, nil, err
	}
	s.creating[slot{p, future}] = candidates[0]
	return candidates, nil, nil
}

// createIn makes the log in the first candidate whose disk works.
func (s *Set) createIn(candidates []*Dir, p checkpoint.TopicPartition, topicID uuid.UUID, future bool) (*entry, error) {
	if err := s.checkCaseCollision(candidates, p); err != nil {
		return nil, err
	}
	name := storage.DirName(p.Topic, p.Partition)
	if future {
		name = storage.RenamedDirName(p.Topic, p.Partition, storage.Future, s.o.Rand)
	}
	var err error
	for _, d := range candidates {
		o := d.logOptions(p, filepath.Join(d.Path, name))
		o.TopicID, o.Evidence.HadCleanShutdown = topicID, true
		if err = d.takeSpaceForLog(p); err != nil {
			continue
		}
		if err = d.forget(p); err != nil {
			err = &storage.DiskError{Dir: o.Dir, Op: "create", Err: err}
		} else {
			var log *storage.Log
			if log, err = storage.Open(o); err == nil {
				return &entry{log, d}, nil
			}
		}
		if !storage.DiskFailed(err) {
			break
		}
		s.Fail(d, err)
	}
	return nil, err
}

func (s *Set) slotsLocked(future bool) map[checkpoint.TopicPartition]*entry {
	if future {
		return s.future
	}
	return s.current
}

// candidatesLocked lists the directories to try, best first.
func (s *Set) candidatesLocked(p checkpoint.TopicPartition, dirID uuid.UUID, future bool) ([]*Dir, error) {
	live := s.liveLocked()
	if len(live) == 0 {
		return nil, ErrNoDirectory
	}
	if dirID != uuid.Zero && !dirID.Reserved() {
		i := slices.IndexFunc(live, func(d *Dir) bool { return d.ID == dirID })
		switch {
		case i >= 0 && future && s.current[p] != nil && s.current[p].dir == live[i]:
			return nil, fmt.Errorf("the current log of %s is in %s already", p, live[i].Path)
		case i >= 0:
			return live[i : i+1], nil
		}
		for _, d := range s.dirs {
			if d.ID == dirID {
				return nil, &OfflineError{d.Path, d.failed}
			}
		}
		return nil, fmt.Errorf("no log directory has the id %s", dirID)
	}
	if future {
		return nil, errors.New("the directory of a future log must be named")
	}
	chooser := s.NewChooser()
	for other, d := range s.creating {
		chooser.count(d, other.p.Topic)
	}
	return chooser.rankLocked(p.Topic), nil
}

// Delete takes the partition's log (or its future copy) out of the registry and renames its directory; the files are
// removed by Tick after file.delete.delay.ms. Without such a log it does nothing. After a power cut before SyncNames the log
// may be back, and is known to no metadata then.
func (s *Set) Delete(p checkpoint.TopicPartition, future bool) error {
	return s.retire(p, future, storage.Deleted)
}

// MarkStray takes a log (or a future copy) that no metadata knows out of the registry and renames its directory; it is kept.
func (s *Set) MarkStray(p checkpoint.TopicPartition, future bool) error {
	return s.retire(p, future, storage.Stray)
}

// SetAside is MarkStray for a current log, which need not be open, and returns its new path.
func (s *Set) SetAside(p checkpoint.TopicPartition) (string, error) {
	if log, _ := s.Log(p); log != nil {
		err := s.MarkStray(p, false)
		return log.Dir(), err
	}
	path, err := s.retireFailed(p, false, storage.Stray)
	if path == "" && err == nil {
		err = fmt.Errorf("partition %s has no log here", p)
	}
	return path, err
}

func (s *Set) retire(p checkpoint.TopicPartition, future bool, kind storage.Kind) error {
	s.mu.Lock()
	e := s.slotsLocked(future)[p]
	s.putLocked(slot{p, future}, nil)
	s.mu.Unlock()
	if e == nil {
		_, err := s.retireFailed(p, future, kind)
		return err
	}
	if err := e.log.Rename(kind, s.o.Rand); kind == storage.Deleted && vfs.OutOfSpace(err) {
		return e.dir.removeOpenInPlace(p, e.log)
	} else if err != nil {
		err = e.dir.judge(err)
		s.putBack(slot{p, future}, e)
		return err
	}
	return e.dir.retired(p, e.log, kind)
}

// putBack keeps a log that could not be renamed in the registry, so that it is closed with the others. In a directory
// that has failed it is closed at once.
func (s *Set) putBack(at slot, e *entry) {
	s.mu.Lock()
	failed := e.dir.failed != nil
	if !failed {
		s.putLocked(at, e)
	}
	s.mu.Unlock()
	if failed {
		e.log.Abandon()
	}
}

// retireFailed does the same for a partition whose log could not be opened: only its directory is renamed.
func (s *Set) retireFailed(p checkpoint.TopicPartition, future bool, kind storage.Kind) (string, error) {
	s.mu.Lock()
	i := s.findFailureLocked(p, future)
	if i >= 0 { // wait for an attempt to open it, and look again
		d := s.failures[i].Dir
		s.mu.Unlock()
		d.retries.Lock()
		defer d.retries.Unlock()
		s.mu.Lock()
		i = s.findFailureLocked(p, future)
	}
	if i < 0 {
		s.mu.Unlock()
		return "", nil
	}
	f := s.failures[i]
	s.failures = slices.Delete(s.failures, i, i+1)
	s.mu.Unlock()
	return f.Dir.renameFailed(f, kind)
}

func (s *Set) findFailureLocked(p checkpoint.TopicPartition, future bool) int {
	return slices.IndexFunc(s.failures, func(f Failure) bool {
		if f.Partition != p || f.Dir.failed != nil {
			return false
		}
		_, _, found, err := storage.ParseDirName(filepath.Base(f.Path))
		return err == nil && future == (found == storage.Future)
	})
}

// Promote makes the future copy of a partition its log, and dooms the old one. With an error the old one stays in use.
func (s *Set) Promote(p checkpoint.TopicPartition, future *storage.Log) error {
	s.mu.Lock()
	old, next := s.current[p], s.future[p]
	if next == nil || next.log != future {
		s.mu.Unlock()
		return fmt.Errorf("%s is not the future log of partition %s any more", future.Dir(), p)
	}
	s.putLocked(slot{p: p}, next) // first, or a checkpoint in between would miss the log
	s.putLocked(slot{p: p, future: true}, nil)
	s.mu.Unlock()
	// Without its recovery point on disk, a crash would cut the only copy at the first gap that compaction left.
	err := next.dir.write(checkpoint.RecoveryPointFile)
	if err != nil {
		err = &storage.DiskError{Dir: next.log.Dir(), Op: "checkpoint", Err: err}
	} else {
		err = next.log.Rename(storage.Current, s.o.Rand)
	}
	if err == nil { // or a power cut might take both
		if serr := s.o.FS.SyncDir(next.dir.Path); serr != nil {
			err = &storage.DiskError{Dir: next.log.Dir(), Op: "rename", Err: serr}
		}
	}
	if err != nil {
		err = next.dir.judge(err)
		s.putBack(slot{p: p, future: true}, next)
		s.mu.Lock()
		s.putLocked(slot{p: p}, nil)
		s.mu.Unlock()
		if old != nil {
			s.putBack(slot{p: p}, old)
		}
		return err
	}
	s.log.Info("partition moved to another log directory", "partition", p.String(), "dir", next.log.Dir())
	if old == nil {
		return nil
	}
	if err = old.log.Rename(storage.Deleted, s.o.Rand); err == nil {
		return old.dir.retired(p, old.log, storage.Deleted)
	}
	if vfs.OutOfSpace(err) {
		err = old.dir.removeOpenInPlace(p, old.log)
	}
	if err != nil {
		// The copy is in use already: the move stands.
		s.log.Error("cannot rename the log that was moved away: remove it by hand before the next start",
			"partition", p.String(), "dir", old.log.Dir(), "err", old.dir.judge(err))
		old.log.Abandon()
	}
	return nil
}

// putLocked is the only way to change which log is in a slot. A nil entry empties the slot.
func (s *Set) putLocked(at slot, e *entry) {
	index := s.slotsLocked(at.future)
	old := index[at.p]
	if e == nil {
		delete(index, at.p)
	} else {
		index[at.p] = e
		e.dir.addLog(at, e)
	}
	if old != nil && old != e {
		old.dir.removeLog(at, old)
	}
}

// ReadFailedTopicID returns the topic id of a log that could not be opened, or zero if there is no
// such log or its id is unknown.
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

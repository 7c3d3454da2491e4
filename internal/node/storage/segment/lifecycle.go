package segment

import (
	"errors"
	"fmt"
	"syscall"

	"weir/internal/common/base/vfs"
)

// Flush makes everything appended before the call survive a power cut: log and indexes. The files' names are the
// owner's business (vfs.FS.SyncDir). After an error nothing is known about what is on disk, and retrying does not help:
// the directory has to be given up, or only the log if the error is that of CheckPresent.
func (s *Segment) Flush() error {
	if err := s.WriteOut(); err != nil {
		return err
	}
	for _, h := range s.handles() {
		if err := h.sync(); err != nil {
			return err
		}
	}
	return s.CheckPresent()
}

// FlushRecords is Flush without the indexes, so it needs no disk space.
func (s *Segment) FlushRecords() error {
	if err := s.rewriteRecords(); err != nil {
		return err
	}
	if err := s.log.sync(); err != nil {
		return err
	}
	return s.CheckPresent()
}

// StartWriteback begins to write the first n bytes of the log file to the disk. If the disk fails, so does every Flush.
func (s *Segment) StartWriteback(n int64) error {
	f, err := s.log.acquire(false)
	if err != nil {
		return err
	}
	defer f.Release()
	err = f.File().StartWriteback(n)
	if err == nil || vfs.OutOfSpace(err) { // the next fsync tells whether anything was lost for lack of space
		return err
	}
	return s.log.failSyncs(err)
}

// CheckPresent returns ErrMissing if another program has removed or replaced the open log file. Reads, writes and syncs of
// such a file succeed, but its content is lost when it is closed.
func (s *Segment) CheckPresent() error { return s.log.checkName() }

// WriteOut writes whatever a sync of the files would otherwise miss, and syncs nothing.
func (s *Segment) WriteOut() error {
	if err := s.RewriteUnsynced(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return errors.Join(s.offsets.spill(0), s.times.spill(0))
}

// Dirty says that Flush has something to do.
func (s *Segment) Dirty() bool {
	for _, h := range s.handles() {
		if h.dirty.Load() || h.syncing.Load() {
			return true
		}
	}
	return false
}

// Deactivate is called when the log is rolled: the largest timestamp goes into the time index, and both indexes are
// written and trimmed. Appending stays possible, for a log that is truncated back into this segment.
func (s *Segment) Deactivate() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.settleStamp()
	if _, _, _, err := s.loadForAppend(); err != nil {
		return err
	}
	return s.settleLocked()
}

// settleLocked writes what is only in memory. What was never loaded has not changed.
func (s *Segment) settleLocked() error {
	if t, v := s.largest.Load(), s.times.view.Load(); t != nil && v != nil {
		s.addTime(v, *t)
	}
	return errors.Join(s.offsets.spill(0), s.times.spill(0), s.offsets.trim(), s.times.trim())
}

// Rename gives the files another suffix; open files and regions stay valid. Index files that are missing are passed
// over. After an error some files may have the new suffix and some the old one.
func (s *Segment) Rename(suffix string) error {
	mayBeMissing := suffix == SuffixDeleted // nothing is lost if another program has deleted it first
	if err := s.log.rename(suffix, mayBeMissing); err != nil {
		return err
	}
	indexes := s.handles()
	for _, h := range indexes[1:] {
		if err := h.rename(suffix, true); err != nil {
			return err
		}
	}
	return nil
}

// Close writes what is in memory, as Deactivate does, and closes the files for good. It does not sync: call Flush
// before. Regions in flight stay readable. Closing again does nothing.
func (s *Segment) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.closed {
		return nil
	}
	s.mu.closed = true
	err := s.settleLocked()
	if s.mu.torn {
		err = errors.Join(err, s.log.truncate(s.size.Load()))
	}
	return errors.Join(err, s.retire())
}

// Abandon closes the files for good and writes nothing. Regions in flight stay readable.
func (s *Segment) Abandon() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.closed = true
	return s.retire()
}

func (s *Segment) retire() error {
	var err error
	for _, h := range s.handles() {
		err = errors.Join(err, h.retire())
	}
	return err
}

// Delete closes the files for good and removes them. Regions in flight stay readable.
func (s *Segment) Delete() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.closed = true
	var err error
	// The log file goes last: without it the others are litter, and it without them can be recovered.
	hs := s.handles()
	for _, h := range [...]*handle{hs[1], hs[2], hs[3], hs[0]} {
		err = errors.Join(err, h.remove())
	}
	return err
}

var errEvicted = fmt.Errorf("the segment was deleted while in use: %w", syscall.ENOSPC)

// Evict is Delete for a full disk, which cannot wait for reads and flushes under way. They fail as for a lack of space, so they
// are retried, and nobody takes the missing files for damage.
func (s *Segment) Evict() error {
	s.evicted.Store(true)
	return s.Delete()
}

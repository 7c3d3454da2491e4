package dirs

import (
	"errors"
	"path/filepath"
	"sync"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/node/storage"
)

const (
	// ApplyStallTime is far more than it takes to create one log or to change its role.
	ApplyStallTime = 500 * time.Millisecond
	// checkpointStallTime is longer, because a checkpoint waits for several fsyncs.
	checkpointStallTime = 3 * time.Second
)

// Activity shows other goroutines whether some work on a disk makes progress.
type Activity struct {
	clock clock.Clock
	limit time.Duration

	mu        sync.Mutex
	stepBegan time.Time // zero while there is no work
}

// Step records that the next piece of work begins.
func (a *Activity) Step() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.stepBegan = a.clock.Now()
}

// End records that no work is left.
func (a *Activity) End() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.stepBegan = time.Time{}
}

// Stalled reports whether the current piece of work is overdue.
func (a *Activity) Stalled() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return !a.stepBegan.IsZero() && a.clock.Now().Sub(a.stepBegan) >= a.limit
}

// Stalled reports whether a file operation would probably block. Work that serves all directories then skips this one.
// It is only a hint: nothing goes offline or changes its leader because of it.
func (d *Dir) Stalled() bool {
	return d.Faulty() || d.Hung()
}

// Hung is Stalled without the disks that are slow, but still finish their work.
func (d *Dir) Hung() bool {
	return d.Faulty() && !d.progressed.Load() || d.Applying.Stalled() || d.checkpointing.Stalled()
}

// Faulty reports whether the watchdog's probes stall. Unlike Stalled, it does not hold for a disk that is merely busy.
func (d *Dir) Faulty() bool { return d.faulty.Load() }

// SetFaulty records the watchdog's finding.
func (d *Dir) SetFaulty(faulty bool) {
	if !d.Faulty() {
		d.progressed.Store(false)
	}
	d.faulty.Store(faulty)
}

// Online reports whether the directory has not failed.
func (d *Dir) Online() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.failed == nil
}

// judge takes the directory offline when err says so, and returns err.
func (d *Dir) judge(err error) error {
	if storage.DiskFailed(err) {
		d.set.Fail(d, err)
	}
	return err
}

// Report takes the directory of a log offline when err, returned by one of the log's methods, says that its disk has
// failed, and tells whether it did say so. The caller must not be inside a call of a log.
func (s *Set) Report(err error) bool {
	var disk *storage.DiskError
	if !errors.As(err, &disk) || !storage.DiskFailed(err) {
		return false
	}
	d := s.byPath(filepath.Dir(disk.Dir))
	if d == nil {
		return false
	}
	s.Fail(d, err)
	return true
}

// Fail takes a directory offline after a failed disk operation. The first call counts; a shortage of space or
// file descriptors never does.
func (s *Set) Fail(d *Dir, err error) {
	switch {
	case !storage.Transient(err):
		s.takeOffline(d, err)
	case vfs.OutOfDescriptors(err):
		s.log.Warn("out of file descriptors; raise the limit (ulimit -n)", "dir", d.Path, "err", err)
	default:
		s.log.Warn("disk is full", "dir", d.Path, "err", err)
	}
}

func (s *Set) takeOffline(d *Dir, err error) {
	s.mu.Lock()
	if d.failed != nil {
		s.mu.Unlock()
		return
	}
	d.mu.Lock()
	d.failed = err
	d.mu.Unlock()
	s.checkFatalLocked(d)
	var logs []*storage.Log
	for _, future := range []bool{false, true} {
		for p, e := range d.slotsLocked(future) {
			logs = append(logs, e.log)
			s.putLocked(slot{p, future}, nil)
		}
	}
	s.mu.Unlock()
	d.stopJournal()
	s.log.Error("log directory is offline", "dir", d.Path, "logs", len(logs), "err", err)
	if s.o.Offline != nil {
		s.o.Offline(d, logs, err)
	}
	for _, l := range logs {
		l.Abandon()
	}
}

package dirs

import (
	"errors"
	"slices"
	"sync"
	"time"

	"weir/internal/common/base/backoff"
	"weir/internal/node/storage"
)

// Pauses between attempts to open logs that met a shortage. An attempt may read a whole segment.
const (
	minRetryPause = time.Second
	maxRetryPause = 10 * time.Second
)

// retries schedules those attempts. Its lock is held during one, and by whoever renames a log that is not open.
type retries struct {
	sync.Mutex
	due   time.Time
	pause backoff.Delay[time.Duration]
}

// retryFailures opens the logs again that a full disk or a lack of file descriptors kept closed.
func (d *Dir) retryFailures(now time.Time) {
	for _, f := range d.reopenFailures(now) {
		d.log.Info("opened a log that a shortage had kept closed", "partition", f.Partition.String(), "dir", f.Path)
		if d.o.Loaded != nil {
			d.o.Loaded(f.Partition)
		}
	}
}

func (d *Dir) reopenFailures(now time.Time) (opened []Failure) {
	s := d.set
	r := &d.retries
	r.Lock()
	defer r.Unlock()
	s.mu.Lock()
	loads := s.loads
	waiting := slices.DeleteFunc(slices.Clone(s.failures), func(f Failure) bool {
		return f.Dir != d || !storage.Transient(f.Err) || d.failed != nil || s.closed.Load() || len(s.loading) > 0
	})
	s.mu.Unlock()
	if len(waiting) == 0 || now.Before(r.due) {
		return nil
	}
	r.due = now.Add(r.pause.Next(minRetryPause, maxRetryPause))
	for _, f := range waiting {
		if loads[slices.IndexFunc(loads, func(l *loading) bool { return l.dir == f.Dir })].retry(f) {
			opened = append(opened, f)
		}
	}
	return opened
}

// retry makes one attempt and reports whether it succeeded. The failure stays listed meanwhile, so that nobody creates the log.
func (l *loading) retry(failure Failure) bool {
	s, f := l.set, l.found[slices.IndexFunc(l.found, func(f found) bool { return f.path == failure.Path })]
	past := l.evidence(f)
	past.HadCleanShutdown = false // the first attempt may have left indexes half rebuilt
	err := l.openAndEnter(f, past, nil)
	s.mu.Lock()
	i := slices.IndexFunc(s.failures, func(other Failure) bool { return other.Path == f.path })
	if i >= 0 && err == nil {
		s.failures = slices.Delete(s.failures, i, i+1)
	} else if i >= 0 {
		s.failures[i].Err = err
	}
	s.mu.Unlock()
	if err != nil {
		if !storage.Transient(l.dir.judge(err)) {
			s.log.Error("partition is offline: its log cannot be opened", "partition", f.p.String(), "dir", f.path, "err", err)
		}
		return false
	}
	if err := errors.Join(l.correctLogStart(f, false), l.savePoints()); err != nil {
		s.Fail(l.dir, err)
	}
	return true
}

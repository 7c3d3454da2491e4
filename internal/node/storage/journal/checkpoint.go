package journal

import (
	"context"
	"errors"
	"path/filepath"
	"slices"

	"weir/internal/common/base/clock"
	"weir/internal/node/storage/segment"
)

// ErrGivenUp is returned by Log.Flush for a log that is no longer in use, although its disk works.
var ErrGivenUp = errors.New("the log has been given up")

// Filled is signaled when a checkpoint is due before its time.
func (j *Journal) Filled() <-chan struct{} { return j.filled }

// Checkpoint flushes the logs of a file that is full or old, and releases it. One goroutine calls it, about once a
// second and when Filled says so. After an error, the next call tries again.
func (j *Journal) Checkpoint(ctx context.Context) error {
	var due *plan
	exists := false
	err := j.runChore(func() error {
		exists = j.w.active != nil
		if !exists {
			return nil
		}
		due = j.w.findDue()
		return ignoreShortage(errors.Join(j.w.active.restore(&j.o), j.w.other.restore(&j.o)))
	})
	if err == nil && exists {
		err = ignoreShortage(j.o.restoreGuards())
	}
	if err != nil || due == nil {
		return err
	}
	if err := j.flushMembers(ctx, due); err != nil {
		return err
	}
	if due.isOld {
		// The next start then needs no entry to know that these logs are synced.
		if err := ignoreShortage(j.o.StoreRecoveryPoints()); err != nil {
			return err
		}
	}
	return j.runChore(func() error { return j.w.other.release(due.isOld) })
}

// plan is the work that lets the other file be released.
type plan struct {
	members []member
	// isOld is false for a file that has filled up quickly. Then only records are synced, and the file keeps its size.
	isOld bool
}

func (w *writer) findDue() *plan {
	isOld := func(f *file) bool { return !f.since.IsZero() && w.o.Clock.Now().Sub(f.since) >= w.o.Pace.Age }
	if !w.other.isLive() && !isOld(w.other) {
		if !isOld(w.active) {
			return nil
		}
		w.active, w.other = w.other, w.active
	}
	w.other.held = true
	return &plan{members: w.other.listMembers(), isOld: isOld(w.other)}
}

// listMembers returns copies of the members that have declarations left.
func (f *file) listMembers() (members []member) {
	for _, m := range f.order {
		if len(m.declared) > 0 {
			members = append(members, member{log: m.log, end: m.end, declared: slices.Clone(m.declared)})
		}
	}
	return members
}

// flushMembers takes one log at a time, so that a round waits for at most one other sync, unless space runs short.
func (j *Journal) flushMembers(ctx context.Context, c *plan) error {
	defer j.beginPacing(len(c.members))()
	for rest := c.members; len(rest) > 0; {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		n, used := 1, j.pacing.used.Load()
		if j.pressed.Load() || j.isAhead(used, leadToHurry) {
			n = min(len(rest), MaxOwnSyncs)
		}
		// The other files take several more syncs, and the log asks a later checkpoint for them.
		all := c.isOld && !j.isAhead(used, leadToSkipIndexes)
		errs := make([]error, n)
		clock.All(j.o.Clock, n, n, func(i int) { errs[i] = j.flushMember(rest[i], all) })
		if err := errors.Join(errs...); err != nil {
			return err
		}
		rest = rest[n:]
		j.pacing.flushed.Add(int64(n))
	}
	return nil
}

func (j *Journal) flushMember(m member, all bool) error {
	err := m.log.Flush(m.end, all)
	if !errors.Is(err, ErrGivenUp) {
		return err
	}
	// The next start may open it again, and must then find what it has acknowledged.
	name, _, _ := m.log.Describe()
	folder := filepath.Join(j.o.Dir, name)
	files := syncList{folders: []string{folder, j.o.Dir}}
	for _, d := range m.declared {
		files.files = append(files.files, segment.Path(folder, d.base, segment.ExtLog, ""))
	}
	return files.sync(&j.o)
}

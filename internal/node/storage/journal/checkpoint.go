package journal

import (
	"context"
	"errors"
	"path/filepath"
	"slices"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/invariant"
	"weir/internal/node/storage/segment"
)

// ErrGivenUp is returned by Log.Flush for a log that is no longer in use, although its disk works.
var ErrGivenUp = errors.New("the log has been given up")

// Filled is signaled when a checkpoint is due before its time.
func (j *Journal) Filled() <-chan struct{} { return j.filled }

// Checkpoint syncs the logs of a file that is full or old, and then releases that file. Rounds go on meanwhile, in the
// other file. One goroutine calls it, about once a second and when Filled says so. After an error, the next call tries
// again.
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
		// The released entries will no longer tell the next start how far these logs are synced, so the recovery points
		// must.
		if err := ignoreShortage(j.o.StoreRecoveryPoints()); err != nil {
			return err
		}
	}
	return j.runChore(func() error {
		isUnchanged := j.w.other == due.file && due.file.used == due.used
		invariant.Check(isUnchanged, "%s: the file has been in use since its checkpoint began", due.file.path)
		return due.file.release(due.isOld)
	})
}

// plan is the work that lets the other file be released.
type plan struct {
	file    *file
	used    int64 // of that file when its members were listed
	members []member
	// isOld means that the file is due by its age. The logs then sync all their files, and its bytes are erased. For a
	// file that has filled up quickly, only the records are synced, and it keeps its size for the next generation.
	isOld bool
}

// findDue returns the plan for the file that needs a checkpoint, or nil if none does. If that is the active file, the
// two change places. The file is then held, so that no round makes it active again before it is released.
func (w *writer) findDue() *plan {
	isOld := func(f *file) bool { return !f.since.IsZero() && w.o.Clock.Now().Sub(f.since) >= w.o.Pace.Age }
	if !w.other.isLive() && !isOld(w.other) {
		if !isOld(w.active) {
			return nil
		}
		w.active, w.other = w.other, w.active
	}
	w.other.held = true
	return &plan{file: w.other, used: w.other.used, members: w.other.listMembers(), isOld: isOld(w.other)}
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

// flushMembers syncs the logs of a plan. It takes one at a time, so that a round waits for at most one other sync. If
// the active file fills too quickly for that, it takes several.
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
		// The indexes and snapshots take several more syncs, so a checkpoint that is behind skips them. The log then
		// asks a later checkpoint for them.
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
	// The log is closed, but the next start may open it again, and must then find the records that it has confirmed. So
	// its files are synced by their paths.
	name, _, _ := m.log.Describe()
	folder := filepath.Join(j.o.Dir, name)
	files := syncList{folders: []string{folder, j.o.Dir}}
	for _, d := range m.declared {
		files.files = append(files.files, segment.Path(folder, d.base, segment.ExtLog, ""))
	}
	return files.sync(&j.o)
}

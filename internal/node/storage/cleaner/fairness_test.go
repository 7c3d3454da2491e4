package cleaner

import (
	"strings"
	"testing"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// interrupted returns a dirty log that calls during in the middle of every compaction.
func interrupted(t *testing.T, during func(*env)) *env {
	e := newEnv(t, nil)
	e.log.Abandon()
	e.fs = errfs.Wrap(e.disk, errfs.Rule{Op: errfs.Create, Path: "*.log.cleaned", Before: func() { during(e) }})
	e.open(false)
	e.puts("a=1", "a=2", "a=3")
	e.roll()
	return e
}

func TestRetentionWaitsForARunningCompaction(t *testing.T) {
	e := interrupted(t, func(e *env) {
		if _, err := e.log.Retain(e.clock.Now()); err != nil {
			t.Error(err)
		}
	})
	e.cfg.CleanupDelete, e.cfg.RetentionBytes = true, 0
	if !e.cleaner.Step(t.Context()) {
		t.Error("retention aborted the compaction")
	}
	if e.log.LogStart() != 3 {
		t.Errorf("log start %d: the postponed retention did not run", e.log.LogStart())
	}
}

func TestAbortedCompactionYieldsToOtherLogs(t *testing.T) {
	e, other := interrupted(t, func(e *env) { e.log.AbortCompaction() }), interrupted(t, func(*env) {})
	e.cleaner.o.Each = func(visit func(checkpoint.TopicPartition, *storage.Log)) {
		visit(part, e.log)
		visit(part, other.log)
	}
	if e.cleaner.Step(t.Context()) || !e.cleaner.Step(t.Context()) {
		t.Error("want one aborted run, then a run over the other log")
	}
	if !strings.Contains(e.lines.String(), "compaction aborted") {
		t.Errorf("the abort is not logged: %s", &e.lines)
	}
}

func TestCompactionStopsWhenThePolicyChanges(t *testing.T) {
	e := interrupted(t, func(e *env) {
		c := *e.cfg
		c.CleanupCompact = false
		e.log.SetConfig(&c)
	})
	before := e.log.Size()
	if e.cleaner.Step(t.Context()) || e.log.Size() != before {
		t.Errorf("%d of %d bytes are left", e.log.Size(), before)
	}
}

func TestStalledDiskDoesNotOccupyTheCleaner(t *testing.T) {
	stalled := true
	e := interrupted(t, func(e *env) {
		if spare := e.cleaner.countSpareThreads(); spare != 0 {
			t.Errorf("%d spare threads beside a run on a healthy disk", spare)
		}
		stalled = true
		if spare := e.cleaner.countSpareThreads(); spare != 1 {
			t.Errorf("%d spare threads beside a run on a stalled disk", spare)
		}
		stalled = false
	})
	e.cleaner.o.Stalled = func(checkpoint.TopicPartition) bool { return stalled }
	e.cleaner.o.Hung = e.cleaner.o.Stalled
	if e.cleaner.Step(t.Context()) {
		t.Error("a run began on a stalled disk")
	}
	stalled = false
	if !e.cleaner.Step(t.Context()) {
		t.Error("no run began after the stall")
	}
}

func TestSlowDiskIsStillCompacted(t *testing.T) {
	e := interrupted(t, func(*env) {})
	e.cleaner.o.Stalled = func(checkpoint.TopicPartition) bool { return true }
	e.cleaner.o.Hung = func(checkpoint.TopicPartition) bool { return false }
	if !e.cleaner.Step(t.Context()) {
		t.Error("no run began")
	}
}

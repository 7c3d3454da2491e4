package storage

import (
	"testing"
	"time"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/config"
)

func TestRecoveryPointWaitsForTheIndexes(t *testing.T) {
	e, f := faulty(t, func(c *config.Topic) { c.FlushMessages, c.IndexIntervalBytes = 1, 1 })
	e.append(spec{})
	syncs := 0
	count := func() { syncs++ }
	f.Set(errfs.Rule{Op: errfs.Sync, Before: count}, errfs.Rule{Op: errfs.SyncDir, Before: count})
	e.clock.Advance(time.Hour)
	e.append(spec{})
	e.append(spec{})
	check(t, e.log.Tick(e.clock.Now().Add(time.Second)))
	if l := e.log; syncs != 2 || l.CommitLimit() != 3 || l.RecoveryPoint() != 0 {
		t.Fatalf("%d fsyncs up to %d, recovery point %d", syncs, l.CommitLimit(), l.RecoveryPoint())
	}
	check(t, e.log.Roll())
	check(t, e.log.Tick(e.clock.Now()))
	if l := e.log; l.RecoveryPoint() != l.LogEnd() || l.view.Load().segments[0].Dirty() || l.NeedsUpkeep() {
		t.Errorf("not all is flushed; recovery point %d of %d", l.RecoveryPoint(), l.LogEnd())
	}
}

func TestFlushCoversARollAtTheRecoveryPoint(t *testing.T) {
	e, _ := faulty(t, nil)
	e.append(spec{})
	check(t, e.log.Flush(-1))
	check(t, e.log.Roll())
	rolled := e.log.view.Load().segments[0]
	before := rolled.Dirty()
	e.append(spec{})
	check(t, e.log.Flush(-1))
	if !before || rolled.Dirty() {
		t.Errorf("unsynced after the roll: %t, after the flush: %t", before, rolled.Dirty())
	}
}

func TestTruncationLowersTheCommitLimit(t *testing.T) {
	e, _ := faulty(t, func(c *config.Topic) { c.FlushMessages = 1 })
	for range 3 {
		e.append(spec{})
	}
	_, err := e.log.Truncate(2)
	check(t, err)
	_, err = e.log.Append(build(spec{}), Append{Assign: true, DeferSync: true})
	check(t, err)
	if got := e.log.CommitLimit(); got != 2 {
		t.Errorf("synced up to %d, want 2", got)
	}
}

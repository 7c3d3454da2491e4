package storage

import (
	"testing"
	"time"

	"weir/internal/base/vfs/errfs"
	"weir/internal/config"
)

func TestRecoveryPointWaitsForTheIndexes(t *testing.T) {
	for name, catchUp := range map[string]func(*env){
		"busy": func(e *env) {
			e.clock.Advance(busyFlushMs * time.Millisecond)
			e.append(spec{})
		},
		"idle": func(e *env) { check(t, e.log.Tick(e.clock.Now().Add(idleFlushMs*time.Millisecond))) },
		"roll": func(e *env) {
			check(t, e.log.Roll())
			e.append(spec{})
		},
	} {
		e, f := faulty(t, func(c *config.Topic) { c.FlushMessages, c.IndexIntervalBytes = 1, 1 })
		e.append(spec{})
		syncs := 0
		f.Set(errfs.Rule{Op: errfs.Sync, Before: func() { syncs++ }}, errfs.Rule{Op: errfs.SyncDir, Before: func() { syncs++ }})
		e.append(spec{})
		e.append(spec{})
		check(t, e.log.Tick(e.clock.Now().Add(time.Second)))
		if l := e.log; syncs != 2 || l.CommitLimit() != 3 || l.RecoveryPoint() != 1 || !l.NeedsUpkeep() {
			t.Fatalf("%d fsyncs up to %d, recovery point %d, upkeep %t", syncs, l.CommitLimit(), l.RecoveryPoint(), l.NeedsUpkeep())
		}
		catchUp(e)
		if l := e.log; l.RecoveryPoint() != l.LogEnd() || l.view.Load().segments[0].Dirty() || l.NeedsUpkeep() {
			t.Errorf("%s: not all is flushed; recovery point %d of %d", name, l.RecoveryPoint(), l.LogEnd())
		}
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

package replication

import (
	"testing"

	"weir/internal/protocol/records"
)

func TestLeaderStoresItsEpochOnlyForInheritedRecords(t *testing.T) {
	for name, c := range map[string]struct{ inherits, appends, commits, marked bool }{
		"commits inherited records": {inherits: true, commits: true, marked: true},
		"is only elected":           {inherits: true},
		"appends":                   {inherits: true, appends: true, commits: true},
		"is idle":                   {commits: true},
	} {
		e := newEnv(t)
		var changes int32
		lead := func(epoch int32, isr ...int32) {
			p := part(t1, 0, 1, epoch, dirA, 1, 2).(*records.PartitionRecord)
			changes++
			p.ISR, p.PartitionEpoch = isr, changes
			e.replay(p)
		}
		e.replay(topic("a", t1))
		lead(1, 1, 2)
		e.produce(e.get(t1, 0), "x")
		if !c.inherits {
			lead(1, 1)
		}
		lead(3, 1, 2)
		if c.appends {
			e.produce(e.get(t1, 0), "y")
		}
		if c.commits {
			lead(3, 1)
		}
		if due := e.commitMarks.Load() > 0; due != c.marked {
			t.Errorf("%s: a write is due: %t", name, due)
		}
		e.noError(e.diskA().storeCommitMarks(), e.dirs.Crash())
		key := replicaName(e.get(t1, 0))
		e.open()
		log, _ := e.dirs.Log(key)
		if mark, marked := log.CommitMark(); marked != c.marked || (marked && mark.LeaderEpoch != 3) {
			t.Errorf("%s: after a restart the mark is %+v", name, mark)
		}
	}
}

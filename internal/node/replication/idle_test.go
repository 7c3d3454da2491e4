package replication

import (
	"testing"
	"time"

	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// fetchAll lets follower 2 report that it has every record.
func (e *env) fetchAll(r *partition.Replica) {
	e.t.Helper()
	if !r.Fetched(isr.Fetch{Follower: 2, BrokerEpoch: -1, Offset: r.Log().LogEnd(), Now: e.clock.Now()}) {
		e.t.Fatalf("%s refused a fetch", r)
	}
}

// pass advances the clock, does the periodic work and returns the ISR changes that are due.
func (e *env) pass(d time.Duration) []proposed {
	e.t.Helper()
	e.clock.Advance(d)
	e.noError(e.CheckIdle())
	e.Tick(e.clock.Now())
	return e.diskA().proposals.next()
}

func TestSweepsVisitOnlyUnsettledLeaders(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1, 2), part(t1, 1, 1, 0, dirA, 1, 2))
	written, idle := e.get(t1, 0), e.get(t1, 1)
	e.fetchAll(written)
	e.fetchAll(idle)
	if due := e.pass(time.Hour); len(due) > 0 || len(e.diskA().proposals.waiting.unsettled) > 0 {
		t.Fatalf("%d proposals and %d unsettled leaders, although the follower has everything",
			len(due), len(e.diskA().proposals.waiting.unsettled))
	}
	e.produce(written, "x")
	if due := e.pass(e.o.MaxLag / 2); len(due) > 0 || !e.isrs.isUnsettled(written) || e.isrs.isUnsettled(idle) {
		t.Fatalf("within the lag: proposals %v, unsettled %v", due, e.diskA().proposals.waiting.unsettled)
	}
	if due := e.pass(e.o.MaxLag); len(due) != 1 || due[0].replica != written || len(due[0].proposal.ISR) != 1 {
		t.Fatalf("the follower lags, and the proposals are %v", due)
	}
}

func TestFollowerThatNeverFetchesLeavesAnIdlePartition(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1, 2))
	for range 2 {
		if due := e.pass(e.o.MaxLag / 2); len(due) > 0 {
			t.Fatalf("within the lag: %v", due)
		}
	}
	if due := e.pass(e.o.MaxLag / 2); len(due) != 1 || len(due[0].proposal.ISR) != 1 {
		t.Fatalf("proposals %v", due)
	}
}

func TestTickVisitsALogUntilItsWorkIsDone(t *testing.T) {
	e := newEnv(t)
	e.replay(syncSetting("false"))
	e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1), part(t1, 1, 1, 0, dirA, 1), topicSetting("a", "flush.ms", "10000"))
	r, idle := e.get(t1, 0), e.get(t1, 1)
	queued := func() [2]bool { return [2]bool{e.diskA().changed.Has(r.Log()), e.diskA().changed.Has(idle.Log())} }
	e.pass(time.Second)
	e.produce(r, "x")
	if e.pass(time.Second); queued() != [2]bool{true, false} || r.Log().RecoveryPoint() != 0 {
		t.Fatalf("before flush.ms: queued %v, recovery point %d", queued(), r.Log().RecoveryPoint())
	}
	e.pass(time.Minute)
	if e.pass(time.Second); queued() != [2]bool{} || r.Log().RecoveryPoint() != 1 {
		t.Fatalf("after flush.ms: queued %v, recovery point %d", queued(), r.Log().RecoveryPoint())
	}
	idle.Log().Health().Suspect(&storage.CorruptError{File: "00000000000000000000.log"})
	if !e.diskA().changed.Has(idle.Log()) {
		t.Fatal("a suspect segment does not queue its log")
	}
	if e.diskA().changed.Take(); e.CheckIdle() == nil {
		t.Fatal("a lost wake-up goes unnoticed")
	}
}

func TestStallsAreFoundAfterAChangeOrAClockStep(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
	r := e.get(t1, 0)
	expect := func(now time.Time, want bool) {
		t.Helper()
		found := false
		e.EachStall(now, func(*partition.Replica, storage.Stall) { found = true })
		if queued := e.stalls.queue.Has(r.Log()); found != want || queued != want {
			t.Fatalf("at %v: found %v, queued %v, want %v", now, found, queued, want)
		}
	}
	early := start.Add(-time.Hour)
	expect(early, false)
	e.produce(r, "x")
	expect(early, true)
	expect(early, true)
	expect(start, false)
	expect(early, true)
}

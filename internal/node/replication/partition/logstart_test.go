package partition

import (
	"errors"
	"testing"
	"time"

	"weir/internal/common/config"
	"weir/internal/node/replication/isr"
	"weir/internal/node/storage"
)

// A leader that has deleted the point of divergence cannot report it. The follower's records must not stay on disk below its
// log start, which a crash can move back.
func TestFollowerDropsDivergedRecordsBelowTheLeadersStart(t *testing.T) {
	for _, tail := range []string{"cd", "cde"} {
		leader, f := newReplica(t, nil), newReplica(t, nil)
		write := func(e *env, epoch int32, values string) {
			e.Lead(isr.Assignment{Replicas: []int32{1, 2}, ISR: []int32{1, 2}, LeaderEpoch: epoch, PartitionEpoch: epoch}, e.clock.Now())
			for _, v := range values {
				e.produce(t, AcksLeader, string(v))
			}
		}
		write(f, 1, "ab"+tail)
		write(leader, 1, "ab")
		write(leader, 2, "wxyz")
		leader.Lead(isr.Assignment{Replicas: []int32{1, 2}, ISR: []int32{1}, LeaderEpoch: 2, PartitionEpoch: 3}, leader.clock.Now())
		if _, err := leader.DeleteRecords(4); err != nil {
			t.Fatal(err)
		}
		f.Follow(1, 2, 3)
		at, err := f.StartFollowing(2)
		if err != nil {
			t.Fatal(err)
		}
		for range 3 {
			at, _ = f.copyOnce(t, leader, 2, at)
		}
		read, err := f.Log().Read(4, 1, at.Offset, true)
		if err != nil {
			t.Fatal(err)
		}
		read.Release()
		if got := f.values(t); got != "yz" || read.SegmentBase != 4 || f.Log().Local().NumSegments() != 1 {
			t.Errorf("tail %s: the follower has %q in %d segments, the last from offset %d", tail, got, f.Log().Local().NumSegments(), read.SegmentBase)
		}
	}
}

// After an unclean election the follower's high watermark proves nothing, and an idle Kafka leader sends no further response.
func TestTruncationToTheLeadersStartEmptiesTheLog(t *testing.T) {
	f := newReplica(t, nil)
	f.lead(1, 1)
	for _, v := range "abcde" {
		f.produce(t, AcksAll, string(v))
	}
	f.Follow(2, 2, 5)
	at, lost, err := f.TruncateToLeader(2, storage.EpochEnd{Epoch: 1, EndOffset: 4}, 4)
	if err != nil || lost != 1 || at != (Place{Offset: 4, LastEpoch: None, LogStart: 4}) {
		t.Fatalf("%+v, lost %d, %v", at, lost, err)
	}
}

func TestCommittedLogSurvivesDeletionToItsEnd(t *testing.T) {
	f := newReplica(t, nil)
	f.lead(1, 1)
	f.produce(t, AcksAll, "a")
	f.Follow(2, 2, 5)
	at, err := f.AppendAsFollower(FollowerAppend{LeaderEpoch: 2, HighWatermark: 1, LogStart: 1})
	if err != nil || at != (Place{Offset: 1, LastEpoch: 1, LogStart: 1}) {
		t.Fatalf("%+v, %v", at, err)
	}
}

// startWatcher notes the log start at each notification.
type startWatcher struct{ seen int64 }

func (w *startWatcher) Changed(r *Replica, _ Change) { w.seen = r.Log().LogStart() }

// A fetch session reads only the partitions that it was told of, and a follower deletes by age only through its leader's log start.
func TestRetentionOfAnIdlePartitionIsAnnounced(t *testing.T) {
	for _, compacting := range []bool{false, true} {
		e, w := newReplica(t, func(c *config.Topic) { c.RetentionMs = day.Milliseconds() }), &startWatcher{}
		e.lead(1, 1)
		e.produce(t, AcksAll, "a")
		e.Watch(w)
		later, resume := start.Add(2*day), func(time.Time) error { return nil }
		if compacting {
			resume = e.Log().PauseRetention()
		}
		_, err := e.Log().Retain(later)
		if err = errors.Join(err, resume(later)); err != nil {
			t.Fatal(err)
		}
		low := e.LowWatermark(func(int32) (isr.Broker, bool) { return isr.Broker{}, false })
		if e.Log().LogStart() != 1 || w.seen != 1 || low != 1 {
			t.Errorf("compacting %v: the log starts at %d, watchers know of %d, the ISR rules of %d", compacting, e.Log().LogStart(), w.seen, low)
		}
	}
}

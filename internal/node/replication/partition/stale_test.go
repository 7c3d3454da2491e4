package partition

import (
	"math"
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/isr"
	"weir/internal/node/storage"
	"weir/internal/node/storage/storagetest"
)

const day = 24 * time.Hour

func compacted(c *config.Topic) {
	c.CleanupCompact, c.DeleteRetentionMs, c.TimestampAfterMaxMs = true, day.Milliseconds(), time.Hour.Milliseconds()
}

// stored is a batch as a leader sends it, with one record and the given number of offsets.
func stored(offset int64, epoch, offsets int32, value string) []byte {
	o := batch.NewOptions()
	o.BaseOffset, o.LeaderEpoch = offset, epoch
	b := batch.NewBuilder(o)
	b.Append(start.UnixMilli(), []byte("k"), []byte(value), nil)
	return b.BuildUpTo(offsets - 1)
}

func (e *env) receive(t *testing.T, epoch int32, highWatermark int64, records []byte) Place {
	t.Helper()
	e.Follow(2, epoch, epoch)
	at, err := e.AppendAsFollower(FollowerAppend{Records: records, LeaderEpoch: epoch, HighWatermark: highWatermark})
	if err != nil {
		t.Fatal(err)
	}
	return at
}

func TestFollowerThatMayHaveMissedADeletionFetchesEverything(t *testing.T) {
	gap, thinned, next := stored(5, 1, 1, "b"), stored(1, 1, 2, "b"), stored(1, 1, 1, "b")
	for name, c := range map[string]struct {
		away    time.Duration
		epoch   int32
		records []byte
		want    string
	}{
		"a gap after two days":               {2 * day, 2, gap, ""},
		"a thinned batch after two days":     {2 * day, 2, thinned, ""},
		"a gap after a later old batch":      {2 * day, 2, append(next[:len(next):len(next)], gap...), ""},
		"a gap within the clocks' slack":     {23 * time.Hour, 2, gap, ""},
		"a gap and a clock that is behind":   {-2 * day, 2, gap, ""},
		"no gap":                             {2 * day, 2, next, "ab"},
		"a gap after an hour":                {time.Hour, 2, gap, "ab"},
		"a gap from the leader that it knew": {2 * day, 1, gap, "ab"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newReplica(t, compacted)
			kept := int64(-1)
			f.truncating = func(_ *Replica, from int64, refetch bool) error {
				if kept = from; !refetch {
					t.Error("fetching again is reported as a truncation")
				}
				return nil
			}
			f.receive(t, 1, 9, stored(0, 1, 1, "a"))
			f.Replica.clock = clock.NewManual(start.Add(c.away))
			at := f.receive(t, c.epoch, 9, c.records)
			if got := f.values(t); got != c.want || (kept == 0) != (c.want == "") {
				t.Fatalf("the follower has %q, and kept a copy from offset %d", got, kept)
			}
			if c.want != "" {
				return
			}
			if again := f.receive(t, c.epoch, 9, gap); at.Offset != 0 || again.Offset != 6 {
				t.Errorf("fetched from offset %d, and reached %d", at.Offset, again.Offset)
			}
		})
	}
}

func TestInSyncFollowerKeepsItsLogAtAGap(t *testing.T) {
	f := newReplica(t, compacted)
	f.receive(t, 1, 1, stored(0, 1, 1, "a"))
	f.clock.Advance(2 * day)
	f.Follow(2, 2, 2)
	f.allowRefetch = func(*Replica, bool) bool { return false }
	_, err := f.AppendAsFollower(FollowerAppend{Records: stored(5, 1, 1, "b"), LeaderEpoch: 2, HighWatermark: 9})
	if got := f.values(t); err == nil || got != "a" {
		t.Fatalf("the follower has %q: %v", got, err)
	}
}

// A restarted leader's high watermark may lie below what it has compacted.
func TestReachingAnOldHighWatermarkProtectsNothing(t *testing.T) {
	f := newReplica(t, compacted)
	f.receive(t, 1, 1, stored(0, 1, 1, "a"))
	f.clock.Advance(2 * day)
	f.receive(t, 2, 1, stored(1, 1, 1, "b"))
	if at := f.receive(t, 2, 9, stored(5, 1, 1, "c")); at.Offset != 0 {
		t.Fatalf("the follower goes on at %+v", at)
	}
}

func TestLeaderReportsItsSlowestFollower(t *testing.T) {
	e := newReplica(t, nil)
	owner := logOwner{e.Replica}
	if !owner.Follows() || owner.Fetched() != math.MaxInt64 {
		t.Fatal("a replica without a role holds compaction back")
	}
	e.lead(1, 1, 2, 3)
	e.produce(t, AcksLeader, "a", "b", "c")
	e.Fetched(isr.Fetch{Follower: 2, LeaderEpoch: 1, BrokerEpoch: -1, Offset: 1, Now: start})
	if owner.Follows() || owner.Fetched() != 1 {
		t.Fatalf("follows %v, fetched %d", owner.Follows(), owner.Fetched())
	}
}

func TestCompactedFollowerStartsOverAfterLosingCommittedRecords(t *testing.T) {
	f := newReplica(t, compacted)
	f.receive(t, 1, 9, stored(1, 1, 1, "a"))
	f.receive(t, 1, 9, stored(8, 1, 1, "b"))
	f.Follow(3, 2, 2)
	at, lost, err := f.TruncateToLeader(2, storage.EpochEnd{Epoch: 1, EndOffset: 4}, 0)
	if err != nil || lost != 5 || at.Offset != 0 {
		t.Fatalf("%+v, lost %d, %v", at, lost, err)
	}
}

// Another cleaner may have removed the batches at which the epoch changed.
func TestEpochAfterAGapTruncatesAnUncommittedTail(t *testing.T) {
	old, leader := newReplica(t, nil), newReplica(t, nil)
	old.lead(1, 1, 2)
	for _, v := range []string{"a", "b", "uncommitted"} {
		old.produce(t, AcksLeader, v)
	}
	leader.receive(t, 2, 10, append(stored(0, 1, 1, "a"), stored(1, 1, 1, "b")...))
	leader.receive(t, 2, 10, stored(9, 2, 1, "c"))
	leader.lead(3, 1)
	old.Follow(2, 3, 3)
	if _, did := old.copyOnce(t, leader, 3, old.Place()); did != "truncated to 2" {
		t.Fatal(did)
	}
}

func TestFollowerAtTheLeadersStartKeepsItsProducersUnlessItDiverged(t *testing.T) {
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence = 7, 0, 0
	send := func(e *env) Appended {
		b := batch.NewBuilder(o)
		b.Append(start.UnixMilli(), nil, []byte("once"), nil)
		a, err := e.AppendAsLeader(AppendRequest{Records: b.Build(), Version: 9, Acks: AcksLeader})
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	for _, diverged := range []bool{false, true} {
		leader, f := newReplica(t, nil), newReplica(t, nil)
		f.lead(1, 1, 2)
		send(f)
		if diverged {
			leader.lead(2, 1)
			leader.produce(t, AcksAll, "other")
		} else {
			leader.lead(1, 1)
			send(leader)
		}
		if _, err := leader.DeleteRecords(1); err != nil {
			t.Fatal(err)
		}
		if err := leader.Log().Close(); err != nil {
			t.Fatal(err)
		}
		o := storagetest.Options("t", 0)
		o.FS, o.Clock = leader.fs, leader.clock
		o.Evidence.LogStart, o.Evidence.RecoveryPoint = 1, 1
		log := storagetest.Open(t, o)
		leader.Replica = New(Options{Topic: "t", Self: 1, Log: log, Clock: leader.clock, Buffers: new(batch.Pool)})
		leader.lead(3, 1)
		f.Follow(2, 3, 3)
		at, _ := f.copyOnce(t, leader, 3, f.Place())
		f.copyOnce(t, leader, 3, at)
		f.lead(4, 1)
		if retry := send(f); retry.Duplicate == diverged {
			t.Errorf("diverged %v: the retry gets %+v", diverged, retry)
		}
	}
}

func TestOnlyTheLeaderDeletesByAge(t *testing.T) {
	e := newReplica(t, func(c *config.Topic) { c.RetentionMs = day.Milliseconds() })
	e.receive(t, 1, 1, stored(0, 1, 1, "a"))
	later := start.Add(30 * day)
	if n, err := e.Log().Retain(later); n != 0 || err != nil {
		t.Fatalf("the follower removed %d segments: %v", n, err)
	}
	e.lead(2, 1)
	if n, err := e.Log().Retain(later); n != 1 || err != nil {
		t.Fatalf("the leader removed %d segments: %v", n, err)
	}
}

func TestFollowerRemovesItsLastSegmentOnceTheLeaderHas(t *testing.T) {
	f := newReplica(t, func(c *config.Topic) { c.RetentionMs = day.Milliseconds() })
	f.receive(t, 1, 1, stored(0, 1, 1, "a"))
	if _, err := f.AppendAsFollower(FollowerAppend{LeaderEpoch: 1, HighWatermark: 1, LogStart: 1}); err != nil {
		t.Fatal(err)
	}
	if _, err := f.Log().Retain(start.Add(2 * day)); err != nil || f.Log().Size() != 0 {
		t.Fatalf("%d bytes are left: %v", f.Log().Size(), err)
	}
}

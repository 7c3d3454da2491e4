package mirrored

import (
	"errors"
	"slices"
	"testing"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

func (e *env) deleteBelow(t *testing.T, offset int64) {
	t.Helper()
	if _, err := e.Log().SetLogStart(offset); err != nil {
		t.Fatal(err)
	}
}

// wantOpen compares the producers that have an open transaction.
func (e *env) wantOpen(t *testing.T, want ...int64) {
	t.Helper()
	open, err := Of(e.Replica).OpenTransactions()
	var got []int64
	for _, x := range open {
		got = append(got, x.ProducerID)
	}
	if o := e.Log().Offsets(); err != nil || !slices.Equal(got, want) || (o.FirstUnstable >= 0) != (len(want) > 0) {
		t.Fatalf("open are %v, want %v; %+v, %v", got, want, o, err)
	}
}

func TestMirroredTransactionEndsWithItsLastRecord(t *testing.T) {
	ended := &mirror.Topic{State: mirror.Ended, Cuts: []mirror.Cut{{Offset: 3, Epoch: 1}}}
	for name, c := range map[string]struct {
		topic *mirror.Topic
		open  [3][]int64 // after deleting below 2, 3 and 4
	}{
		"a mirror":          {&mirror.Topic{State: mirror.Mirroring}, [3][]int64{{5, 7}, {7}, nil}},
		"a former mirror":   {ended, [3][]int64{{5, 7}, {7}, {7}}},
		"an ordinary topic": {nil, [3][]int64{{5, 6, 7}, {5, 6, 7}, {5, 6, 7}}},
	} {
		t.Run(name, func(t *testing.T) {
			e := newReplica(t, nil)
			Set(e.Replica, c.topic)
			e.receive(t, 1, 4, slices.Concat(
				produced(0, 5, 0, 0, true), produced(1, 6, 0, 0, true), produced(2, 5, 0, 1, true), produced(3, 7, 0, 0, true)))
			for i, want := range c.open {
				e.deleteBelow(t, int64(i)+2)
				e.wantOpen(t, want...)
			}
		})
	}
}

func TestDeletedTransactionEndsWhenTheLogLearnsThatItIsMirrored(t *testing.T) {
	deleted := func() *env {
		e := newReplica(t, nil)
		e.receive(t, 1, 1, produced(0, 5, 0, 0, true))
		e.deleteBelow(t, 1)
		e.wantOpen(t, 5)
		return e
	}
	e := deleted()
	e.enter(mirror.Ended)
	e.wantOpen(t)
	if _, err := e.SwapLog(func(*storage.Log) (*storage.Log, error) { return deleted().Log(), nil }); err != nil {
		t.Fatal(err)
	}
	e.wantOpen(t)
}

func TestFollowerEndsADeletedTransactionBeforeTheProducersNext(t *testing.T) {
	e := newReplica(t, nil)
	e.enter(mirror.Mirroring)
	e.receive(t, 1, 0, produced(0, 5, 0, 0, true))
	next := slices.Concat(stored(1, 1, 1, "a"), produced(2, 5, 0, 7, true), marker(3, 5, &records.EndTxn{}))
	if _, err := e.AppendAsFollower(partition.FollowerAppend{Records: next, LeaderEpoch: 1, HighWatermark: 4, LogStart: 1}); err != nil {
		t.Fatal(err)
	}
	e.wantAborted(t, storage.AbortedTxn{ProducerID: 5, FirstOffset: 2})
	// The segment still holds the deleted batch, which must not make its index look wrong.
	if _, done, err := e.Log().NewScan(0).Step(1 << 20); err != nil || !done {
		t.Errorf("scan: %v, %v", done, err)
	}
}

func TestNextLeaderCanTakeBackASkippedGap(t *testing.T) {
	for _, to := range []int64{22, 1 << 33} {
		e := newReplica(t, nil)
		e.enter(mirror.Mirroring)
		e.lead(1, 1, 2)
		e.copy(t, produced(0, 5, 0, 0, true))
		if err := Of(e.Replica).SkipTo(1, to); !errors.Is(err, errUncommitted) {
			t.Fatalf("before the follower has the transaction: %v", err)
		}
		e.fetchedBy(2, 1)
		if err := Of(e.Replica).SkipTo(1, to); err != nil {
			t.Fatal(err)
		}
		if e.wantOpen(t); e.Log().HighWatermark() != 1 || e.Log().LogEnd() != to {
			t.Fatalf("before the follower has the gap: %+v", e.Log().Offsets())
		}
		e.Follow(2, 2, 2)
		at, lost, err := e.TruncateToLeader(2, storage.EpochEnd{Epoch: 1, EndOffset: 1}, 0)
		if err != nil || lost != 0 || at.Offset != 1 {
			t.Errorf("it ends at %d and has lost %d records; %v", at.Offset, lost, err)
		}
	}
}

package partition

import (
	"errors"
	"testing"

	"weir/internal/replication/isr"
)

// newFormerLeader returns a replica that wrote one record in epoch 4, and was then replaced by broker 2.
func newFormerLeader(t *testing.T, acks Acks) *env {
	e := newReplica(t, nil)
	e.lead(4, 1, 2, 3)
	e.produce(t, acks, "a")
	e.TransferTo(2, 5, 1)
	return e
}

// isFenced reports whether a follower's fetch is refused for its epoch. Otherwise it must return records.
func (e *env) isFenced(t *testing.T, follower, epoch int32, offset int64) bool {
	t.Helper()
	got, err := e.ReadForFollower(follower, ReadRequest{
		Offset: offset, MaxBytes: 1 << 10, Isolation: ReadLogEnd, CurrentLeaderEpoch: epoch, LastFetchedEpoch: None,
	})
	defer got.Release()
	if stale, ok := errors.AsType[*EpochError](err); ok && stale.Fenced() {
		return true
	}
	if err != nil || got.Size == 0 {
		t.Fatalf("read %d bytes: %v", got.Size, err)
	}
	return false
}

func TestOnlyTheSuccessorFetchesTheTail(t *testing.T) {
	e := newFormerLeader(t, AcksLeader)
	e.SetThrottled(true, false)
	if !e.isFenced(t, 3, 4, 0) || !e.isFenced(t, 2, 3, 0) {
		t.Error("another follower or an older epoch is served")
	}
	if e.isFenced(t, 2, 4, 0) || e.ThrottledFor(2) {
		t.Error("the successor is refused or throttled")
	}
	if !e.Fetched(isr.Fetch{Follower: 2, LeaderEpoch: 4, Offset: 1}) || e.Log().HighWatermark() != 0 {
		t.Error("the successor's fetch must be accepted and commit nothing")
	}
	if !e.isFenced(t, 2, 4, 1) || e.ServesTail(2, 4) {
		t.Error("a successor that has everything is still served")
	}
}

func TestInheritedTailIsTransferredAgain(t *testing.T) {
	e := newReplica(t, nil)
	e.Follow(3, 3, 0)
	if _, err := e.AppendAsFollower(FollowerAppend{Records: oneBatch("acknowledged"), LeaderEpoch: 3}); err != nil {
		t.Fatal(err)
	}
	e.lead(4, 1, 2, 3)
	e.TransferTo(2, 5, 1)
	if e.isFenced(t, 2, 4, 0) {
		t.Error("the successor does not get a record that an earlier leader may have acknowledged")
	}
}

func TestUnacknowledgedTailIsNotTransferred(t *testing.T) {
	if e := newFormerLeader(t, AcksAll); !e.isFenced(t, 2, 4, 0) {
		t.Error("the successor gets a record that its producer will send again")
	}
}

func TestTailEndsWhenTheNewLeaderResponds(t *testing.T) {
	appended, truncated := newFormerLeader(t, AcksLeader), newFormerLeader(t, AcksLeader)
	if _, err := appended.AppendAsFollower(FollowerAppend{LeaderEpoch: 5}); err != nil {
		t.Fatal(err)
	}
	if _, _, err := truncated.TruncateTo(5, 0); err != nil {
		t.Fatal(err)
	}
	if appended.ServesTail(2, 4) || truncated.ServesTail(2, 4) {
		t.Error("the log of a later epoch is served in the old one")
	}
}

package partition

import (
	"testing"
	"time"

	"weir/internal/node/replication/isr"
)

func TestLeaderThrottleEndsWhenAFollowerIsProposedForTheISR(t *testing.T) {
	e := newReplica(t, nil)
	now := e.clock.Now()
	e.SetThrottled(true, false)
	e.Lead(isr.Assignment{Replicas: []int32{1, 2, 3}, ISR: []int32{1}, LeaderEpoch: 4}, now)
	e.Fetched(isr.Fetch{Follower: 2, LeaderEpoch: 4, Now: now})
	if e.Propose(now, time.Minute, func(int32) (isr.Broker, bool) { return isr.Broker{}, true }) == nil {
		t.Fatal("the follower that has caught up is not proposed")
	}
	if e.ThrottledFor(2) {
		t.Error("a follower for which commits wait is throttled")
	}
	if !e.ThrottledFor(3) {
		t.Error("a follower outside the ISR is not throttled")
	}
}

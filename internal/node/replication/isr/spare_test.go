package isr

import (
	"slices"
	"testing"
	"time"
)

// If the lagging one counted as the second copy, both would leave, and the leader would be alone.
func TestDrainedFollowerStaysWhenAnotherDrainedOneLags(t *testing.T) {
	start := time.Unix(1, 0)
	now := start.Add(time.Minute)
	for _, healthy := range []int32{2, 3} {
		a := Assignment{Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2, 3}, Drained: []int32{2, 3}}
		l := NewLeader(Start{Self: 1, Assignment: a, MinISR: 1, LogEnd: 5, Now: start})
		l.Fetched(Fetch{Follower: healthy, Offset: 5, Now: now})
		got := listProposed(l.Propose(now, time.Second, func(int32) (Broker, bool) { return Broker{}, true }))
		if want := []int32{1, healthy}; !slices.Equal(got, want) {
			t.Errorf("proposed %v, want %v", got, want)
		}
	}
}

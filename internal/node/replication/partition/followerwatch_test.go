package partition

import (
	"testing"

	"weir/internal/node/replication/isr"
)

type followerCounter struct {
	counter
	id int32
}

func (f *followerCounter) Follower() int32 { return f.id }

func TestShrunkISRIsNewsToMembersOnlyIfItCommits(t *testing.T) {
	for _, commits := range []bool{false, true} {
		e := newReplica(t, nil)
		a := isr.Assignment{Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2, 3}, LeaderEpoch: 1}
		e.Lead(a, start)
		if commits {
			e.produce(t, AcksLeader, "a")
			e.Fetched(isr.Fetch{Follower: 2, LeaderEpoch: 1, Offset: 1, Now: start})
		}
		member, removed := &followerCounter{id: 2}, &followerCounter{id: 3}
		e.Watch(member)
		e.Watch(removed)
		a.ISR, a.PartitionEpoch = []int32{1, 2}, 1
		e.Lead(a, start)
		if (member.n > 0) != commits || removed.n != 1 {
			t.Errorf("commits %v: %d notifications for the member, %d for the removed follower", commits, member.n, removed.n)
		}
	}
}

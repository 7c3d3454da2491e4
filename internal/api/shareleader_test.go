package api

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/replication/isr"
	"weir/internal/share"
)

// lead makes this broker the only replica of partition 0 in a leader epoch. The rig begins in epoch 4.
func (r *shareRig) lead(epoch int32) {
	r.replica(0).Lead(isr.Assignment{Replicas: []int32{1}, ISR: []int32{1}, LeaderEpoch: epoch, PartitionEpoch: epoch}, r.clock.Now())
	synctest.Wait()
}

func TestShareLocksSurviveNewEpochsOfTheSameLeader(t *testing.T) {
	shareTest(t, 1, 3, func(r *shareRig, a, b *shareMember) {
		r.expect(a.fetch(2, 0), "p0 0-1x1 [0 1]")
		r.lead(5)
		r.expect(b.fetch(3, 0), "p0 2-2x1 [2]")
		r.lead(6)
		r.expectError(a.acknowledge(0, 1, share.Accept), nil)
		r.expect(a.fetch(3), "")
		if last := r.store.updates[len(r.store.updates)-1]; last.StartOffset != 2 || last.LeaderEpoch != 6 {
			r.Errorf("the last update is %+v", last)
		}
	})
}

func TestShareLocksEndIfAnotherBrokerMayHaveLed(t *testing.T) {
	for _, seen := range []bool{true, false} {
		shareTest(t, 1, 3, func(r *shareRig, a, _ *shareMember) {
			r.expect(a.fetch(2, 0), "p0 0-1x1 [0 1]")
			if seen {
				r.replica(0).Follow(2, 5, 5)
			}
			r.store.change(func() { r.store.starts[0] = 1 })
			r.lead(6)
			r.expectError(a.acknowledge(0, 1, share.Accept), kerr.InvalidRecordState)
			r.expect(a.fetch(3), "p0 1-2x1 [1 2]")
		})
	}
}

package groupruntime

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/replication/isr"
)

// midStep runs f inside a step of partition 0, which then writes recs. It returns the outcome of that write.
func (r *rig) midStep(f func(), recs ...group.Record) error {
	r.Helper()
	done := make(chan error, 1)
	r.groups.rt.Submit(0, "test", func(*member, groupView) (groupResult, error) {
		f()
		return groupResult{Records: recs}, nil
	}, func(_ any, err error) { done <- err })
	synctest.Wait()
	return answered(r, "the write", done)
}

// overwrite makes the replica follow a leader that has committed n other records from offset 0 on.
func (r *rig) overwrite(n int64) {
	r.epoch++
	r.replica(0).Follow(2, r.epoch, r.epoch)
	if _, err := r.replica(0).Log().Truncate(0); err != nil {
		r.Error(err)
	}
	for i := range n {
		r.stored(batch.NewOptions(), offsetOf("other", "t", 0, i))
	}
	r.replica(0).Log().SetHighWatermark(n)
}

// reelect makes the replica lead a new epoch before the coordinator hears of it.
func (r *rig) reelect() {
	r.epoch++
	r.replica(0).Lead(isr.Assignment{Replicas: []int32{1, 2}, ISR: []int32{1}, LeaderEpoch: r.epoch, PartitionEpoch: r.epoch}, time.Now())
}

func TestDeposedCoordinatorDoesNotAcknowledgeTruncatedWrites(t *testing.T) {
	for name, change := range map[string]func(*rig){
		"follower":     func(r *rig) { r.overwrite(3); r.groups.LeadsNot(r.replica(0)) },
		"leader again": func(r *rig) { r.overwrite(3); r.reelect() },
	} {
		t.Run(name, func(t *testing.T) {
			inRig(t, func(r *rig) {
				r.lead(1, 2)
				commit := later(func() error { return r.commit(8) })
				marker := make(chan error, 1)
				r.groups.EndTxn(0, 7, 0, group.Marker{Commit: true}, func(err error) { marker <- err })
				unanswered(r, "the marker", marker)
				if err := r.midStep(func() { change(r) }); !errors.Is(err, coordinator.ErrNotCoordinator) {
					r.Errorf("a step that saw the truncated writes: %v", err)
				}
				if err := answered(r, "the commit", commit); !errors.Is(err, kerr.NotCoordinator) {
					r.Errorf("truncated commit: %v", err)
				}
				if err := answered(r, "the marker", marker); !errors.Is(err, coordinator.ErrNotCoordinator) {
					r.Errorf("truncated marker: %v", err)
				}
				r.lead(1)
				r.wantOffset(0, -1)
			})
		})
	}
}

// The log ends where the coordinator expects it to, but holds other records.
func TestDecisionOfAnOldEpochIsNotAppendedInANewOne(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1, 2)
		later(func() error { return r.commit(8) })
		stale := offsetOf("g", "t", 0, 9)
		stale.Producer = batch.NoProducerID
		if err := r.midStep(func() { r.overwrite(1); r.reelect() }, stale); !errors.Is(err, coordinator.ErrNotCoordinator) {
			r.Errorf("write of the old epoch: %v", err)
		}
		r.lead(1)
		r.wantOffset(0, -1)
	})
}

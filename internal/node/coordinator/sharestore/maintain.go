package sharestore

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/clock"
	"weir/internal/node/coordinator"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// jobs holds the timers of the periodic work.
type jobs struct {
	mu      sync.Mutex
	stopped bool
	timers  []clock.Timer
}

// startJobs starts the periodic work, unless it runs already.
func (c *Coordinator) startJobs() {
	c.jobs.mu.Lock()
	defer c.jobs.mu.Unlock()
	if !c.jobs.stopped && c.jobs.timers == nil {
		c.repeatLocked(c.o.Config.ColdSnapshotInterval, c.snapshotCold)
		c.repeatLocked(c.o.Config.PruneInterval, c.prune)
	}
}

// repeatLocked runs job on each active partition, with a pause of interval between the rounds.
func (c *Coordinator) repeatLocked(interval time.Duration, job func(id int32)) {
	i := len(c.jobs.timers)
	round := func() {
		if c.o.Image().Features().Level(image.FeatureShare) >= 1 {
			ids, _ := c.rt.Active()
			slices.Sort(ids) // for the simulation
			for _, id := range ids {
				job(id)
			}
		}
		c.jobs.mu.Lock()
		defer c.jobs.mu.Unlock()
		if !c.jobs.stopped {
			c.jobs.timers[i].Reset(interval)
		}
	}
	c.jobs.timers = append(c.jobs.timers, c.o.Clock.AfterFunc(interval, func() { clock.Go(c.o.Clock, round) }))
}

func (j *jobs) stop() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.stopped = true
	for _, t := range j.timers {
		t.Stop()
	}
}

func (c *Coordinator) snapshotCold(id int32) {
	c.rt.Submit(id, "snapshot cold share partitions", func(_ stateless, v view) (result, error) {
		return result{Records: c.step(v).SnapshotCold(c.o.Config.ColdSnapshotInterval)}, nil
	}, func(_ any, err error) { c.logJobFailure("cannot snapshot cold share partitions", id, err) })
}

// deleteOrphans catches up on topics that were deleted while the partition had no leader or too few replicas.
func (c *Coordinator) deleteOrphans(id int32) {
	c.rt.Submit(id, "delete orphaned share state", func(_ stateless, v view) (result, error) {
		if !c.appliedCovers(id) {
			return result{}, nil
		}
		return result{Records: c.step(v).DeleteOrphans()}, nil
	}, func(_ any, err error) { c.logJobFailure("cannot delete the share state of deleted topics", id, err) })
}

// appliedCovers reports whether the image of Apply includes this broker's election for a partition. It then includes the
// creation of every topic that an earlier leader stored state for, so a missing topic has been deleted.
func (c *Coordinator) appliedCovers(id int32) bool {
	img := c.applied.Load()
	epoch, err := c.rt.Epoch(id)
	if img == nil || err != nil {
		return false
	}
	t, ok := img.Topic(Topic)
	if !ok {
		return false
	}
	p, ok := t.Partition(id)
	return ok && p.LeaderEpoch >= epoch
}

func (c *Coordinator) prune(id int32) {
	c.deleteOrphans(id)
	c.logJobFailure("cannot delete redundant records", id, c.deleteRedundant(id))
}

// deleteRedundant raises the log start offset to the oldest record that the committed state needs.
func (c *Coordinator) deleteRedundant(id int32) error {
	epoch, epochErr := c.rt.Epoch(id)
	replica, replicaErr := c.rt.Replica(id)
	state, stateErr := c.rt.Committed(id)
	if err := errors.Join(epochErr, replicaErr, stateErr); err != nil {
		return err
	}
	below := state.RedundantBelow()
	if below <= replica.Log().LogStart() {
		return nil
	}
	// The new snapshots must reach the disk before the old ones leave it, or a power cut could lose both.
	if err := replica.Log().Flush(-1); err != nil {
		return err
	}
	if _, err := replica.HighWatermarkIn(epoch); err != nil {
		return coordinator.ErrNotCoordinator
	}
	_, err := replica.DeleteRecords(below)
	return err
}

// logJobFailure logs an error unless the partition has only moved. The next round retries.
func (c *Coordinator) logJobFailure(what string, id int32, err error) {
	_, moved := errors.AsType[*partition.NotLeaderError](err)
	if kind := coordinator.KindOf(err); kind != nil && !moved && kind != kerr.NotCoordinator && kind != kerr.CoordinatorLoadInProgress {
		c.o.Logger.Warn("share coordinator: "+what, "topic", Topic, "partition", id, "err", err)
	}
}

package replication

import (
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/common/config"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/checkpoint"
)

// Retention normally waits for its timer, which leaves an operator time to undo a mistake. It runs early only for a
// disk that is short of space. That may be a follower's disk, because a follower leaves retention.ms to its leader.

// earlyRetention is a disk's state for the runs of retention between those of the timer.
type earlyRetention struct {
	next    time.Time                 // only retainEarly uses it
	changed atomic.Pointer[time.Time] // when a topic's retention by age last changed; may be nil
}

// restPerReplica bounds the cost of frequent visits to all replicas of a disk.
const restPerReplica = 50 * time.Microsecond

// noteConfig is called before a replica gets a new configuration.
func (d *disk) noteConfig(before, after *config.Topic) {
	if before.RetentionMs != after.RetentionMs || before.CleanupDelete != after.CleanupDelete {
		d.early.changed.Store(new(d.o.Clock.Now()))
	}
}

// retainEarly runs retention for the whole disk if that is short of space, and otherwise for the partitions of
// followers that are. Like the timer, it waits for log.initial.task.delay.ms after a start.
func (d *disk) retainEarly(now time.Time, isShort bool) {
	// Followers are asked only until the timer has applied a change, so a quiet cluster sends no requests.
	changed := d.early.changed.Load()
	asksFollowers := changed != nil && now.Sub(*changed) < d.o.Intervals.Retention
	isDue := !now.Before(d.early.next) && now.Sub(d.m.began) >= d.o.Intervals.InitialDelay
	if !isDue || !isShort && !asksFollowers {
		return
	}
	replicas := d.listReplicas()
	d.early.next = now.Add(d.m.paced(time.Second + time.Duration(len(replicas))*restPerReplica))
	if !isShort {
		replicas = slices.DeleteFunc(replicas, func(r *partition.Replica) bool { return !d.hasShortFollower(r) })
	}
	d.retainReplicas(replicas, d.o.DeletionTime())
}

// hasShortFollower reports whether r leads a partition that another broker holds on a disk that is short of space.
func (d *disk) hasShortFollower(r *partition.Replica) bool {
	p := d.m.image.Load().Partition(replicaKey(r))
	if p == nil || !r.Status().Leading {
		return false
	}
	name := checkpoint.TopicPartition{Topic: r.Topic(), Partition: r.ID()}
	return slices.ContainsFunc(p.Replicas, func(broker int32) bool {
		return broker != d.o.NodeID && d.m.leaderSizes.findReport(broker, sizesRefresh).findDisk(name).isShort
	})
}

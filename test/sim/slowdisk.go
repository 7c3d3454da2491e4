package sim

import (
	"context"
	"path"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// A task must not wait while it holds a log's lock. So a slow disk delays only the watchdog's probes, and an operation
// that stands in for each write of a follower. The writes of leaders are left to the tests of real nodes.

// manyPartitions is the size of the first topic in some runs. With it a fetcher serves several directories, and a
// broker follows several leaders.
const manyPartitions = 6

func (s *Settings) hasManyPartitions() bool { return s.hasSlowDisks() || s.AutoDrain }

func (s *Settings) hasSlowDisks() bool {
	return s.Detection == detectSlowDisk || s.Detection == detectSickness
}

// delayFollower returns a function that makes that operation on a replica's disk.
func (n *node) delayFollower(disk vfs.FS) func(*partition.Replica) {
	return func(r *partition.Replica) { n.w.must(disk.MkdirAll(path.Dir(r.Log().Dir()), 0o755)) }
}

// slowDown delays the operations on a volume, until the returned function is called.
func (n *node) slowDown(v *volume, delay time.Duration) (restore func()) {
	ctx, cancel := context.WithCancel(context.Background())
	wait := func() { clock.Sleep(ctx, n.clock, delay) }
	n.logger.Info("- slow disk", "dir", v.path, "delay", delay)
	n.errfs.Set(
		errfs.Rule{Op: errfs.Mkdir, Path: v.path, Before: wait},
		errfs.Rule{Op: errfs.Sync, Path: path.Join(v.path, ".weir-probe"), Before: wait},
	)
	return func() {
		n.errfs.Set()
		cancel()
		n.w.touch(n)
	}
}

// injectSlowDisk requires that a slow or hung disk hands over its replicas and gets them back, while all other
// partitions keep their leaders and ISRs, and commit records.
func (w *World) injectSlowDisk() {
	w.awaitCalm()
	p := w.check.parts[0].newest
	victim := w.node(p.Replicas[(slices.Index(p.Replicas, p.Leader)+1)%len(p.Replicas)])
	dir := p.Directory(victim.id)
	slow := victim.volumes[slices.IndexFunc(victim.volumes, func(v *volume) bool { return v.id == dir })]
	var before []*image.Partition
	for _, t := range w.check.parts {
		before = append(before, t.newest)
	}

	restore := victim.slowDown(slow, oneOf(w.random(), 1500*time.Millisecond, time.Minute))
	w.pass(4 * time.Second)
	w.requireCommits(time.Second)
	for i, t := range w.check.parts {
		if before[i].Directory(victim.id) == dir && slices.Contains(t.newest.ISR, victim.id) {
			w.fail("%s: node %d stays in the ISR with a slow disk", t.name, victim.id)
		}
	}

	restore()
	w.awaitFullISRs()
	for i, t := range w.check.parts {
		if before[i].Directory(victim.id) != dir && t.newest.PartitionEpoch != before[i].PartitionEpoch {
			w.fail("%s is not on the slow disk, but has changed from %+v to %+v", t.name, before[i], t.newest)
		}
	}
}

package sim

import (
	"context"
	"fmt"
	"strings"
	"time"

	"weir/internal/base/clock"
	"weir/internal/replication"
	"weir/internal/replication/partition"
	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
	"weir/internal/storage/cleaner"
	"weir/internal/storage/dirs"
)

// speedup divides the pauses of repair and scrub.
const speedup = 20

// background is the cleaner, scrub, repair and moves of one process in a storage run.
type background struct {
	cleaner *cleaner.Cleaner
	cancel  context.CancelFunc
	running int
}

// checkedCheckpoints fails a run in which a cleaner skips records that it has never seen. Few runs last until a deleted key returns.
type checkedCheckpoints struct {
	*dirs.Set
	n *node
}

// SetCleaned implements cleaner.Checkpoints.
func (c checkedCheckpoints) SetCleaned(p checkpoint.TopicPartition, log *storage.Log, offset int64) error {
	if c.n.cleaned == nil {
		c.n.cleaned = checkpoint.Offsets{}
	}
	c.n.cleaned[p] = max(c.n.cleaned[p], offset)
	return c.Set.SetCleaned(p, log, offset)
}

// Cleaned implements cleaner.Checkpoints.
func (c checkedCheckpoints) Cleaned(p checkpoint.TopicPartition) (int64, bool) {
	offset, known := c.Set.Cleaned(p)
	if known && offset > c.n.cleaned[p] {
		c.n.w.fail("node %d: compaction of %s resumes at %d, but it has only reached %d", c.n.id, p, offset, c.n.cleaned[p])
	}
	return offset, known
}

// startBackground starts what package broker runs beside the requests.
func (n *node) startBackground(recovering bool) {
	s := n.w.set.Logs
	ctx, cancel := context.WithCancel(context.Background())
	b := &background{cancel: cancel}
	n.background = b
	threads := cleaner.ConfigOf(n.w.effective, n.w.set.Cores).Threads
	b.cleaner = cleaner.New(cleaner.Options{
		Clock: n.clock, Logger: n.logger, Checkpoints: checkedCheckpoints{n.dirs, n}, Paused: n.replicas.Moving,
		DeletionTime: n.guard.DeletionTime, StampTime: n.guard.StampTime,
		Config: func() cleaner.Config {
			if n.w.healed { // slow settings cannot keep up with the writers
				s.CleanerKeys, s.CleanerRate = 256, 0
			}
			return cleaner.Config{
				Threads: threads, DedupeBytes: int64(24 * s.CleanerKeys * threads), LoadFactor: 0.9, IOBufferBytes: 1024 * threads, MaxBytesPerSecond: float64(s.CleanerRate),
			}
		},
		Each: func(visit func(checkpoint.TopicPartition, *storage.Log)) {
			n.replicas.Each(func(r *partition.Replica) {
				visit(checkpoint.TopicPartition{Topic: r.Topic(), Partition: r.ID()}, r.Log())
			})
		},
		Failed: func(_ checkpoint.TopicPartition, _ *storage.Log, err error) { n.dirs.Report(err) },
	})
	start := func(task func(context.Context)) {
		b.running++
		n.tasks.Go(func() {
			task(ctx)
			b.running--
		})
	}
	for _, task := range n.replicas.Tasks() {
		start(task)
	}
	for range threads {
		start(func(ctx context.Context) { n.runCleaner(ctx, b.cleaner) })
	}
	start(func(ctx context.Context) {
		for ; ctx.Err() == nil; clock.Sleep(ctx, n.clock, heartbeatMs*time.Millisecond) {
			n.replicas.SendAssignments(ctx)
		}
	})
	if n.w.set.Tiered {
		start(n.runTiering)
	}
	if n.w.set.Mirrored {
		start(n.runMirroring)
	}
	if recovering {
		start(func(ctx context.Context) {
			clock.Sleep(ctx, n.clock, n.w.between(0, 150))
			if err := n.dirs.Load(ctx); err != nil && ctx.Err() == nil {
				n.failed = err
			}
			n.w.touch(n)
		})
	}
}

// runCleaner is one thread of the cleaner.
func (n *node) runCleaner(ctx context.Context, c *cleaner.Cleaner) {
	for ctx.Err() == nil {
		beside := c.Stats.Running.Load() > 0
		if !c.Step(ctx) {
			clock.Sleep(ctx, n.clock, n.w.set.Logs.CleanerBackoff)
		} else if beside {
			n.w.count.Overlapping++
		}
	}
}

// stopBackground waits for the tasks to end, as a clean shutdown does before it closes the logs.
func (n *node) stopBackground() {
	if b := n.background; b != nil {
		b.cancel()
		n.tasks.Until(func() bool { return b.running == 0 })
	}
}

// maintainLogs runs retention and writes checkpoints. The product only logs a failed write, and tries again.
func (n *node) maintainLogs() {
	n.checkStops()
	err := n.dirs.WriteHighWatermarks()
	if n.chores%2 == 0 {
		n.replicas.Retain(n.replicas.DeletionTime())
	}
	every := n.w.set.Logs.CheckpointEvery
	if n.w.set.Tiered && n.w.healed { // the start that turning tiering off gives a log counts once it is stored
		every = min(every, 12)
	}
	if err == nil && n.chores%every == 0 {
		err = n.dirs.WriteLogStarts()
	} else if err == nil && n.chores%every == 1 {
		err = n.dirs.WriteRecoveryPoints()
	}
	if err != nil && !n.diskTrouble() {
		n.w.fail("node %d: checkpoint: %v", n.id, err)
	}
}

// countBackgroundWork adds what the process has done to the run's counters.
func (n *node) countBackgroundWork() {
	if b := n.background; b != nil {
		c, repairs := &n.w.count, n.replicas.RepairCounts()
		c.Compactions += int(b.cleaner.Stats.Runs.Load())
		c.Repairs += int(repairs.Repaired)
		c.Reindexed += int(repairs.Reindexed)
		c.ScrubPasses += int(repairs.ScrubPasses)
		n.background = nil
	}
}

// needsRestart also covers a directory that stays offline, because its damaged identity could not be written on a full disk.
func (n *node) needsRestart() bool {
	return n.waitsToReplace() || n.up && n.identityFlipped && len(n.dirs.OfflineDirs()) > 0
}

// waitsToReplace reports whether the process has damage that it will repair by fetching the whole log, but not yet.
func (n *node) waitsToReplace() bool {
	if !n.up || n.replicas.RepairCounts().Repaired == 0 {
		return false
	}
	report, err := n.replicas.Damage()
	return err == nil && strings.Contains(fmt.Sprint(report), "is not tried again before")
}

// dirOffline handles a failed log directory as package broker does, and requires that its disk has failed.
func (n *node) dirOffline(d *dirs.Dir, logs []*storage.Log, err error) {
	if v := n.volumeOf(d.Path); !n.cut && n.w.set.Storage && (v == nil || !v.dead) {
		n.w.fail("node %d takes the healthy directory %s offline: %v", n.id, d.Path, err)
	}
	if len(n.dirs.Dirs()) == 0 || d.Path == logDir {
		n.failed = err
	} else if n.up {
		n.replicas.DirOffline(d, logs, err)
		n.member.Wake()
	}
}

// repairPeer is a connection on which a repair fetches.
type repairPeer struct{ link }

func (n *node) connectForRepair(to int32, _ string) replication.Peer {
	return repairPeer{link{n, to, "repair"}}
}

// Closed implements replication.Peer.
func (repairPeer) Closed() bool { return false }

package sim

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/node/api"
	"weir/internal/node/broker/observe"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/coordinator/txnruntime"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/quorum"
	"weir/internal/node/replication"
	"weir/internal/node/replication/watchdog"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/cleaner"
	"weir/internal/node/storage/dirs"
)

// addChecks places the simulation's checks and counters between the parts of a broker.
func (n *node) addChecks(options any) {
	switch o := options.(type) {
	case *dirs.Options:
		offline := o.Offline
		o.Offline = func(d *dirs.Dir, logs []*storage.Log, err error) {
			if n.takesFlipForLostWrite(err) { // the operator restarts the node
				n.cut = true
			}
			if v := n.volumeOf(d.Path); !n.cut && n.w.set.Storage && (v == nil || !v.dead) {
				n.w.fail("node %d takes the healthy directory %s offline: %v", n.id, d.Path, err)
			}
			if !n.w.set.Storage && n.up && n.replicas != nil { // they may have committed records since the last step
				n.w.check.node(n)
			}
			offline(d, logs, err)
		}
	case *quorum.Options:
		ask := o.AskBroker
		o.AskBroker = func(b *image.Broker, req kmsg.Request, done func(kmsg.Response, error)) {
			ask(b, req, n.w.node(b.ID).noteProbe(req, done))
		}
	case *replication.Options:
		o.Controller = checkedProposals{o.Controller, n}
	case *cleaner.Options:
		o.Checkpoints = checkedCheckpoints{o.Checkpoints, n}
	case *txnruntime.Options:
		o.Leaders, o.Clock = countedLeaders{o.Leaders, n.w}, stallingClock{n.clock, &n.w.states}
	case *groupruntime.Options:
		o.Clock = stallingClock{n.clock, &n.w.offsets}
	case *watchdog.Options:
		changed := o.OnChange
		o.OnChange = func() {
			if n.watchdog.State().HandedOver() {
				n.w.count.Handovers++
			}
			changed()
		}
	case *api.Node:
		n.checkMirrorReports(o.Reports)
	}
}

// inspect takes the parts of a new process, before any of them runs.
func (n *node) inspect(p *observe.Node) {
	n.dirs, n.log, n.q, n.replicas, n.cleaner = p.Dirs, p.Metalog, p.Quorum, p.Replicas, p.Cleaner
	n.member, n.watchdog, n.monitor, n.guard = p.Lifecycle, p.Watchdog, p.Silence.Monitor, p.ClockGuard
	n.meta, n.ended = &metaCheck{n: n}, p.Failed
	n.log.Register(n.meta)
	n.q.Subscribe(watcher{n})
}

// checkPeriodically runs the checks that are too expensive for every step.
func (n *node) checkPeriodically() {
	w := n.w
	for round := 1; n.isRunning(); round++ {
		if err := n.replicas.CheckIdle(); err != nil {
			w.fail("node %d: %v", n.id, err)
		}
		n.checkStops()
		// Turning tiering off takes effect with the next checkpoint, which in some runs lies beyond their end.
		if w.set.Tiered && w.healed && w.set.Logs.CheckpointEvery > 12 && round%12 == 0 {
			for _, dir := range n.dirs.Dirs() {
				n.checkCheckpoint(dir.WriteLogStarts())
			}
		}
		clock.Sleep(context.Background(), n.clock, upkeepMs*time.Millisecond)
	}
}

// checkCheckpoint requires that only a faulty disk keeps a checkpoint from being written.
func (n *node) checkCheckpoint(err error) {
	if err != nil && !n.faulty && !(n.w.set.Storage && n.diskTrouble()) {
		n.w.fail("node %d: checkpoint: %v", n.id, err)
	}
}

// noteProbe records whether a controller learns the node's log ends. It returns what to call in place of done.
func (n *node) noteProbe(req kmsg.Request, done func(kmsg.Response, error)) func(kmsg.Response, error) {
	if req.Key() == int16(kmsg.DescribeLogDirs) || req.Key() == int16(kmsg.AlterReplicaLogDirs) {
		return done
	}
	n.unprobed = true
	return func(res kmsg.Response, err error) {
		n.unprobed = err != nil || lacksMetadata(res)
		done(res, err)
	}
}

// lacksMetadata reports whether a broker cannot tell its log ends because it does not know the leader epoch yet.
func lacksMetadata(res kmsg.Response) bool {
	if r, ok := res.(*kmsg.ListOffsetsResponse); ok {
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == kerr.UnknownLeaderEpoch.Code {
					return true
				}
			}
		}
	}
	return false
}

// checkedProposals sees a broker's ISR changes, also those for its own controller.
type checkedProposals struct {
	replication.Controller
	n *node
}

// Do implements replication.Controller.
func (c checkedProposals) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	q, ok := req.(*kmsg.AlterPartitionRequest)
	if !ok {
		return c.Controller.Do(ctx, req)
	}
	n := c.n
	n.w.checkProposal(n, q)
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			n.altering = append(n.altering, image.PartitionID{Topic: t.TopicID, Partition: p.Partition})
		}
	}
	res, err := c.Controller.Do(ctx, req)
	if n.altering = nil; err == nil {
		n.w.check.altered(q, res.(*kmsg.AlterPartitionResponse))
	}
	return res, err
}

// checkedCheckpoints fails a run in which a cleaner skips records that it has never seen. Few runs last until a deleted key returns.
type checkedCheckpoints struct {
	cleaner.Checkpoints
	n *node
}

// SetCleaned implements cleaner.Checkpoints.
func (c checkedCheckpoints) SetCleaned(p checkpoint.TopicPartition, log *storage.Log, offset int64) error {
	if c.n.cleaned == nil {
		c.n.cleaned = checkpoint.Offsets{}
	}
	if c.n.cleaner != nil && c.n.cleaner.Stats.Running.Load() > 1 {
		c.n.w.count.Overlapping++
	}
	c.n.cleaned[p] = max(c.n.cleaned[p], offset)
	return c.Checkpoints.SetCleaned(p, log, offset)
}

// Cleaned implements cleaner.Checkpoints.
func (c checkedCheckpoints) Cleaned(p checkpoint.TopicPartition) (int64, bool) {
	offset, known := c.Checkpoints.Cleaned(p)
	if known && offset > c.n.cleaned[p] {
		c.n.w.fail("node %d: compaction of %s resumes at %d, but it has only reached %d", c.n.id, p, offset, c.n.cleaned[p])
	}
	return offset, known
}

// countBackgroundWork adds what the process has done to the run's counters.
func (n *node) countBackgroundWork() {
	if n.cleaner != nil {
		c, repairs := &n.w.count, n.replicas.RepairCounts()
		c.Compactions += int(n.cleaner.Stats.Runs.Load())
		c.Repairs += int(repairs.Repaired)
		c.Reindexed += int(repairs.Reindexed)
		c.ScrubPasses += int(repairs.ScrubPasses)
		n.cleaner = nil
	}
}

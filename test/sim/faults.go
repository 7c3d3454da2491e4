package sim

import (
	"slices"
	"syscall"
	"time"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/dirs"
)

func (w *World) startFaults() {
	w.healed = false
	w.after(w.gap(), w.fault)
	if w.set.Deletes {
		w.deleteSometimes()
	}
	length := int(w.set.Length.Milliseconds())
	for range w.set.Blackouts {
		w.after(w.between(100, max(length-150, 100)), w.planBlackout)
	}
	if w.set.DynamicQuorum {
		w.changeVoters()
	}
	if w.set.Drains > 0 {
		w.drainSometimes()
	}
	if w.set.AutoDrain {
		w.after(w.between(150, 400), w.sickenSometimes)
	}
	if w.set.Depose {
		w.after(w.between(0, length/2), func() { w.deposing = true })
	}
}

func (w *World) anyNode() *node { return w.nodes[w.dice.IntN(len(w.nodes))] }

func (w *World) gap() time.Duration {
	ms := int(w.set.FaultEvery.Milliseconds())
	return w.between(ms/4, ms*7/4)
}

// fault does one bad thing and plans the next.
func (w *World) fault() {
	if w.healed {
		return
	}
	w.after(w.gap(), w.fault)
	if w.stalled > 0 || w.siteFault() {
		return
	}
	n := w.anyNode()
	if w.dice.IntN(3) == 0 { // leaders are the best victims
		if l := w.newest(); l != nil && l.q.Leader().ID > 0 {
			n = w.node(l.q.Leader().ID)
		}
	}
	if w.dice.IntN(6) == 0 {
		w.stepClock(n)
	}
	if o := w.anyNode(); w.set.Damage && o.up && !o.faulty && w.dice.IntN(2) == 0 {
		o.backUp()
	}
	switch w.dice.IntN(14) {
	case 0, 1, 2:
		w.crash(n, w.mayLosePower(n))
	case 3, 4:
		w.crash(n, false)
	case 5, 6, 7:
		w.part(n)
	case 8:
		w.isolate(n, w.between(20, 600))
	case 9:
		n.pausedUntil = w.clock.Now().Add(w.between(10, 400))
	case 10:
		n.shutDown()
	case 11:
		w.failDisk(n)
	case 12:
		w.fillDisk(n)
	case 13:
		w.delay(n)
	}
}

// tempt kills a controller now and then that has just sent a part of a metadata
// transaction to a follower.
func (n *node) tempt(raw []byte) {
	w := n.w
	if w.healed || len(raw) == 0 || w.set.AtomicBytes >= int(w.set.BatchBytes) || !w.admin.ready || !endsInTransaction(raw) || w.dice.IntN(3) > 0 {
		return
	}
	run := n.run
	w.after(w.between(0, w.set.DelayMs+1), func() {
		if n.up && n.run == run && !w.healed {
			w.crash(n, false)
		}
	})
}

// provoke kills the leader of a coordinator's partition now and then, which is about to get a request that matters.
func (w *World) provoke(id image.PartitionID) {
	if w.healed || w.dice.IntN(15) > 0 {
		return
	}
	if to, _ := w.leaderOf(id); to > 0 {
		w.after(w.between(0, 2*w.set.DelayMs), func() {
			if n := w.node(to); !w.healed && n.up {
				w.crash(n, false)
			}
		})
	}
}

// hasten kills a leader of the quorum that is about to send the record with which its epoch begins, or has just sent it: that
// record may stand in a majority of the logs or in none, and before it may stand those of leaders that died like this.
func (n *node) hasten(raw []byte) {
	w := n.w
	if !w.set.Hasty || w.healed || !w.admin.ready || n.doomed == n.run || !beginsEpoch(raw, n.log.Leader().Epoch) || w.dice.IntN(4) == 0 {
		return
	}
	run, wait := n.run, w.between(0, w.set.DelayMs+1)
	if w.dice.IntN(3) > 0 {
		n.doomed, wait = n.run, 0
	}
	w.after(wait, func() {
		if n.up && n.run == run && !w.healed {
			w.crash(n, false)
		}
		if n.run == run {
			n.doomed = 0 // it was spared
		}
	})
}

// beginsEpoch tells whether batches of the metadata log hold the one that begins an epoch.
func beginsEpoch(raw []byte, epoch int32) bool {
	for len(raw) > 0 {
		b, rest, err := batch.Next(raw)
		if err != nil {
			return false
		}
		raw = rest
		if b.IsControl() && b.LeaderEpoch() == epoch {
			return true
		}
	}
	return false
}

// endsInTransaction tells whether a transaction begins in batches of the metadata log,
// and does not end there.
func endsInTransaction(raw []byte) (open bool) {
	for len(raw) > 0 {
		b, rest, err := batch.Next(raw)
		if err != nil {
			return open
		}
		raw = rest
		if b.IsControl() {
			continue
		}
		for r, err := range b.Records(nil) {
			if err != nil {
				return open
			}
			v, err := records.ParseMetadata(r.Value)
			if err != nil {
				return open
			}
			switch v.Record.(type) {
			case *records.BeginTransactionRecord:
				open = true
			case *records.EndTransactionRecord, *records.AbortTransactionRecord:
				open = false
			}
		}
	}
	return open
}

// crash ends a process; with power the machine goes with it, and what it did not sync.
func (w *World) crash(n *node, power bool) {
	if !n.up || w.stalled > 0 {
		return
	}
	n.kill(power)
	n.restartIn(n.downtime())
	if w.dice.IntN(12) == 0 { // all of them, as in a rack
		for _, o := range w.nodes {
			if o.up {
				o.kill(false)
				o.restartIn(o.downtime())
			}
		}
	}
}

func (n *node) downtime() time.Duration {
	if n.w.set.Quick || n.w.dice.IntN(3) == 0 {
		return n.w.between(0, 15)
	}
	return n.w.between(20, 700)
}

// mayLosePower reports whether the run permits a power cut of the node now. Most runs require another running in-sync replica.
func (w *World) mayLosePower(n *node) bool {
	if !n.up || n.w.newest() == nil {
		return false
	}
	if w.set.LastReplica || w.set.Nodes == 1 {
		return true
	}
	img := w.newest().q.Images().Image()
	for _, t := range w.check.parts {
		p := img.Partition(t.id)
		if t.wild || p == nil || !slices.Contains(p.Replicas, n.id) {
			continue
		}
		if !slices.ContainsFunc(p.ISR, func(id int32) bool {
			if id == n.id || !w.node(id).up {
				return false
			}
			r, err := w.node(id).replicas.Replica(t.id.Topic, t.id.Partition)
			return err == nil && r.Log().LogEnd() >= t.end()
		}) {
			return false
		}
	}
	return true
}

// kill ends the process of n.
func (n *node) kill(power bool) {
	w := n.w
	n.logger.Info("- killed", "power", power)
	n.cut = w.set.Storage // nothing that unwinds may touch the disk
	if !n.exited {
		n.observeLogs()
	}
	n.countBackgroundWork()
	n.up = false
	n.run++
	clear(n.lost)
	w.count.Crashes++
	if power {
		w.count.Cuts++
		w.check.notePowerCut(n)
	}
	if n.dirs != nil && !n.exited { // nil after an early end of the start
		if power {
			n.remember()
		}
		if err := n.dirs.Crash(); err != nil && !n.faulty && !n.hasDeadVolume() {
			w.fail("node %d: releasing its directories: %v", n.id, err)
		}
	}
	if power {
		n.disk = n.disk.Crash(w.dice)
	}
	n.mount(n.disk)
	n.faulty = false
	n.tasks.kill()
	w.disconnect(n.id)
}

// remember notes where the logs end, to see what a power cut takes.
func (n *node) remember() {
	n.dirs.Logs(func(p checkpoint.TopicPartition, l *storage.Log, _ *dirs.Dir, _ bool) bool {
		n.lost[p.String()] = l.LogEnd()
		return true
	})
}

func (n *node) compareLost() {
	some := false
	n.dirs.Logs(func(p checkpoint.TopicPartition, l *storage.Log, _ *dirs.Dir, _ bool) bool {
		some = some || l.LogEnd() < n.lost[p.String()]
		if l.SkippedBytes() > 0 {
			n.w.count.Resumed++
		}
		return true
	})
	if some {
		n.w.count.Lost++
	}
	clear(n.lost)
}

func (n *node) restartIn(d time.Duration) {
	n.starting = true
	planned := n.cancellations
	n.w.after(d, func() {
		if n.cancellations == planned {
			n.start()
		}
	})
}

// leave follows the exit of a process that was asked to stop.
func (n *node) leave() {
	n.logger.Info("- stopped", "err", n.exitErr)
	n.countBackgroundWork()
	n.up, n.cut = false, n.w.set.Storage
	n.run++
	n.w.count.Stopped++
	n.tasks.kill()
	n.w.disconnect(n.id)
	n.restartIn(n.downtime())
}

// part cuts a pair of nodes off each other for a while, in one direction or both.
func (w *World) part(n *node) {
	o := w.anyNode()
	if o == n {
		return
	}
	d, routes := w.between(20, 600), []route{{from: n.id, to: o.id}, {from: o.id, to: n.id}}
	w.count.Parted++
	if i := w.dice.IntN(4); i < len(routes) {
		w.count.OneWay++
		routes = routes[i : i+1]
	}
	for _, r := range routes {
		w.block(r, d)
	}
}

func (w *World) isolate(n *node, d time.Duration) {
	w.count.Parted++
	for _, o := range w.nodes {
		if o != n {
			w.block(route{from: n.id, to: o.id}, d)
			w.block(route{from: o.id, to: n.id}, d)
		}
	}
}

// delay slows the link from a node to another for a while.
func (w *World) delay(n *node) {
	r := route{from: n.id, to: w.anyNode().id}
	w.count.Delays++
	w.slow[r] = w.between(20, requestMs)
	w.logger.Info("- delayed", "route", r, "by", w.slow[r])
	w.after(w.between(100, 800), func() { delete(w.slow, r) })
}

// stepClock sets a machine's wall clock forward or back by up to five minutes.
func (w *World) stepClock(n *node) {
	d := time.Duration(w.dice.IntN(601)-300) * time.Second
	w.count.ClockSteps++
	n.logger.Info("- wall clock stepped", "by", d)
	n.wall.StepWall(d)
}

// failDisk lets the log directory of a node fail soon; its process stops then.
func (w *World) failDisk(n *node) {
	if !n.up || !w.mayLosePower(n) {
		return
	}
	n.faulty, n.dark = true, w.dice.IntN(2) == 0
	op := []errfs.Op{errfs.Write, errfs.Sync, errfs.Rename}[w.dice.IntN(3)] // not Read: the checkers read, too
	rule := errfs.Rule{Op: op, Skip: w.dice.IntN(20), Err: syscall.EIO}
	if disk := n.disk; op == errfs.Sync { // the next process can still read what the disk has refused
		rule.Before = func() { w.must(disk.FailWriteback("/")) }
	}
	n.errfs.Set(rule)
}

// well tells whether the cluster has recovered: everything is written, and every replica
// is in sync and holds the same.
func (w *World) well() bool {
	n := w.newest()
	if n == nil {
		return false
	}
	for _, p := range w.producers {
		if len(p.open) > 0 {
			return false
		}
	}
	for _, o := range w.nodes {
		if !o.serving() {
			return false
		}
	}
	img := n.q.Images().Image()
	for _, t := range w.check.parts {
		p := img.Partition(t.id)
		if p == nil || len(p.ISR) < len(p.Replicas) || p.Leader < 0 {
			return false
		}
		var end int64 = -1
		for _, id := range p.Replicas {
			r, err := w.node(id).replicas.Replica(t.id.Topic, t.id.Partition)
			if err != nil {
				return false
			}
			o := r.Log().Offsets()
			if end < 0 {
				end = o.LogEnd
			}
			if r.Status().LeaderEpoch != t.newest.LeaderEpoch {
				return false
			}
			if o.LogEnd != end || o.HighWatermark != end || o.LastStable != end {
				return false
			}
		}
	}
	return (!w.set.Workers || w.settled()) && (!w.set.Shares || w.check.shares.drained())
}

// awaitShareBacklog requires the share group to halve its backlog in time. With small fetches over a long link, it can
// need the wait that follows for the rest.
func (w *World) awaitShareBacklog() {
	half := w.check.shares.sumBacklog() / 2
	isHalved := func() bool { return w.check.shares.sumBacklog() <= half }
	w.await(isHalved, "the share group has not halved its backlog")
}

// finish compares all of every log once the cluster is well.
func (w *World) finish() {
	if w.set.Shares {
		w.awaitShareBacklog()
	}
	if !w.await(w.well, "the cluster has not recovered") {
		return
	}
	if w.set.Workers {
		w.check.outcomes.finish()
	}
	for _, t := range w.check.parts {
		for _, id := range t.newest.Replicas {
			r, err := w.node(id).replicas.Replica(t.id.Topic, t.id.Partition)
			if err != nil {
				w.fail("%v", err)
				return
			}
			t.views[id-1].compared = 0
			w.check.compare(w.node(id), t, r.Log(), r.Log().HighWatermark(), true)
		}
	}
}

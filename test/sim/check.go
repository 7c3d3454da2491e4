package sim

import (
	"fmt"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// checker holds what is true of the cluster as a whole, found out by looking at every
// node after every step, and complains when a node shows something else.
type checker struct {
	w     *World
	parts []*truth
	byID  map[image.PartitionID]*truth

	outcomes  *outcomes // of the workers' transactions
	offsets   offsets
	shares    *deliveries    // nil without a share group
	applied   moment         // see now
	harmed    map[int32]bool // the nodes whose disks may have lost acknowledged records
	lostPower map[int32]bool // those that may have lost the records of unflushed topics
	meta      metaTruth
	fork      *fork           // nil while there is one metadata history
	leaders   map[int32]int32 // of the quorum, by epoch
}

// truth is what is known of one partition.
type truth struct {
	part
	// committed are the batches below the highest high watermark ever seen, without holes.
	committed []entry
	leaders   map[int32]int32    // by leader epoch, as the images say
	sequences map[int64]sequence // of each idempotent producer: the next in committed
	newest    *image.Partition   // as the controller has it committed
	unclean   int32              // leader epoch of the last unclean election, -1
	cut       int32              // leader epoch whose leader's log committed was cut to, -1
	views     []view
	reached   []int64 // the highest log end that each node has ever had

	floor      int64   // where committed begins: above 0 if an uncleanly elected leader had deleted what is below
	rivals     []int32 // the replicas that the last unclean election had to consider
	uncleanRun int     // unclean elections since all checks last applied
	deleted    int64   // the highest offset of any DeleteRecords
	forgot     bool    // a leader did not know a producer, because all its batches were deleted
	pruned     bool    // its coordinator deletes records
	isrChanges int

	uncleanAt moment // of the last unclean election
	losses    []loss

	lineage lineage // only with Settings.Backups
}

// view is what of a node's log has been compared.
type view struct {
	run      int
	epoch    int32
	hw, end  int64
	stable   int64 // last stable offset
	compared int64
	log      *storage.Log
}

// entry is one committed batch.
type entry struct {
	base, last int64
	epoch      int32
	crc        uint32
	pid        int64
	pepoch     int16 // of the producer
	control    bool
	seq, count int32
}

// sequence is what a producer writes next, in an epoch.
type sequence struct {
	epoch  int16
	next   int32
	offset int64 // of its last batch
}

// after is what comes after a batch of the producer.
func (s sequence) after(e entry) sequence {
	if e.pepoch > s.epoch {
		s.next = 0
	}
	if e.control {
		return sequence{e.pepoch, s.next, e.base}
	}
	return sequence{e.pepoch, e.seq + e.count, e.base}
}

func entryOf(b batch.Batch) entry {
	return entry{base: b.BaseOffset(), last: b.LastOffset(), epoch: b.LeaderEpoch(), crc: b.CRC(), pid: b.ProducerID(), pepoch: b.ProducerEpoch(), control: b.IsControl(), seq: b.BaseSequence(), count: b.Count()}
}

func (e entry) String() string {
	return fmt.Sprintf("%d-%d of epoch %d, producer %d epoch %d sequence %d, CRC %08x", e.base, e.last, e.epoch, e.pid, e.pepoch, e.seq, e.crc)
}

func newChecker(w *World) *checker {
	return &checker{
		w: w, harmed: map[int32]bool{}, lostPower: map[int32]bool{},
		offsets: offsets{w: w, floors: map[offsetKey][]floor{}, commits: map[offsetKey][]*offsetCommit{}},
		byID:    map[image.PartitionID]*truth{}, leaders: map[int32]int32{}, meta: newMetaTruth(),
	}
}

// follow begins to look at partitions.
func (c *checker) follow(parts []part) {
	for _, p := range parts {
		t := &truth{part: p, leaders: map[int32]int32{}, sequences: map[int64]sequence{}, newest: c.meta.image.Partition(p.id), unclean: -1, cut: -1, views: make([]view, len(c.w.nodes))}
		t.reached = make([]int64, len(c.w.nodes))
		c.parts = append(c.parts, t)
		c.byID[p.id] = t
	}
}

// started forgets what was known of a node's memory.
func (c *checker) started(n *node) {
	for _, t := range c.parts {
		t.views[n.id-1] = view{run: n.run}
	}
}

// present tells whether a node leads a partition by the newest metadata; one that was replaced may not know it yet, and lacks what
// was written since.
func (c *checker) present(id image.PartitionID, leader int32) bool {
	return c.byID[id].newest.Leader == leader
}

func (t *truth) end() int64 {
	if n := len(t.committed); n > 0 {
		return t.committed[n-1].last + 1
	}
	return t.floor
}

// node looks at a node after it has been polled.
func (c *checker) node(n *node) {
	if c.fork != nil {
		return
	}
	if l := n.log.Leader(); l.ID == n.id {
		if old, ok := c.leaders[l.Epoch]; ok && old != n.id {
			c.w.fail("two leaders of the metadata quorum in epoch %d: %d and %d", l.Epoch, old, n.id)
		} else if !ok {
			c.leaders[l.Epoch] = n.id
			c.w.count.Elections++
		}
	}
	if c.w.set.Storage {
		n.observeLogs()
		return
	}
	for _, t := range c.parts {
		if r, err := n.replicas.Replica(t.id.Topic, t.id.Partition); err == nil {
			c.replica(n, t, r)
		}
	}
}

// replica compares what is new on one replica.
func (c *checker) replica(n *node, t *truth, r *partition.Replica) {
	v, s, o, log := &t.views[n.id-1], r.Status(), r.Log().Offsets(), r.Log()
	t.reached[n.id-1] = max(t.reached[n.id-1], o.LogEnd)
	if t.pruned && o.LogStart > t.deleted {
		c.w.count.SharePruned++
		if t.deleted = o.LogStart; t.deleted > t.end() && s.LeaderEpoch >= t.cut { // committed and deleted within one step, not in a lost tail
			t.committed, t.floor = nil, t.deleted
		}
	}
	if o.LogStart > t.deleted {
		c.w.fail("node %d: %s starts at %d, but only records below %d were to be deleted", n.id, t.name, o.LogStart, t.deleted)
	}
	if v.run == n.run && v.log == log && v.epoch == s.LeaderEpoch && v.hw == o.HighWatermark && v.end == o.LogEnd && v.stable == o.LastStable {
		return
	}
	if v.log != log && c.outcomes != nil && t.id == c.w.output {
		c.outcomes.noteLoadedCommits(n, log)
	}
	if s.Leading {
		c.leads(n, t, s.LeaderEpoch)
	}
	if o.LogEnd < v.end || o.HighWatermark < v.hw || v.log != log || v.run != n.run {
		v.compared = min(v.compared, o.HighWatermark, o.LogEnd)
		if v.run != n.run || v.log != log {
			v.compared = 0
		}
	}
	if !s.Leading && v.run == n.run && v.log == log && v.epoch == s.LeaderEpoch && v.end < o.LogEnd {
		c.follows(n, t, s, log, v.end)
	}
	// A follower that was stopped cleanly does not know that the end of a transaction is not committed yet, and may have to
	// truncate it; nor does Kafka's.
	if s.Leading && v.run == n.run && v.epoch == s.LeaderEpoch && o.LastStable < v.stable {
		c.w.fail("node %d: the last stable offset of %s went back from %d to %d", n.id, t.name, v.stable, o.LastStable)
	}
	if s.Leading && v.log == log && o.HighWatermark > max(v.hw, log.CommitLimit()) {
		c.w.fail("node %d: %s is committed up to %d, but flushed only up to %d", n.id, t.name, o.HighWatermark, log.CommitLimit())
	}
	if c.w.set.flushes(t.topic) && s.Leading && v.log == log && v.epoch == s.LeaderEpoch && o.HighWatermark > v.hw {
		c.checkFollowersSynced(t, r)
	}
	v.stable = o.LastStable
	begins := s.Leading && (v.epoch != s.LeaderEpoch || v.run != n.run)
	v.run, v.log, v.epoch, v.hw, v.end = n.run, log, s.LeaderEpoch, o.HighWatermark, o.LogEnd
	if begins {
		c.begins(n, t, log, s.LeaderEpoch)
	}
	// After an unclean election only in-sync replicas of that epoch or later are believed: others
	// may hold, for a while, what is not any more.
	if t.unclean >= 0 && (s.LeaderEpoch < t.unclean || !s.Leading && !slices.Contains(t.newest.ISR, n.id) || t.awaitsLeader()) {
		v.compared = min(v.compared, o.LogStart)
		return
	}
	c.compare(n, t, log, o.HighWatermark, true)
}

// checkFollowersSynced follows a rise of the high watermark. A blackout would not show this fault, since the longest log is elected.
func (c *checker) checkFollowersSynced(t *truth, leader *partition.Replica) {
	for _, id := range leader.ISR() {
		n := c.w.node(id)
		if !n.up || n.faulty {
			continue
		}
		r, err := n.replicas.Replica(t.id.Topic, t.id.Partition)
		if err != nil || r.Status().LeaderEpoch != leader.Status().LeaderEpoch {
			continue
		}
		if log, hw := r.Log(), leader.Log().HighWatermark(); log.AwaitsFlush() && log.CommitLimit() < hw {
			c.w.fail("node %d: %s is committed up to %d, but this follower has synced only up to %d", id, t.name, hw, log.CommitLimit())
		}
	}
}

// follows: what a follower appends in a leader epoch stands in the log of that epoch's leader, which only grows.
func (c *checker) follows(n *node, t *truth, s partition.Status, log *storage.Log, from int64) {
	if s.Leader <= 0 || n.faulty {
		return
	}
	l := c.w.node(s.Leader)
	if !l.up || l.faulty {
		return
	}
	r, err := l.replicas.Replica(t.id.Topic, t.id.Partition)
	if err != nil {
		return
	}
	if its := r.Status(); !its.Leading || its.LeaderEpoch != s.LeaderEpoch {
		return
	}
	end := log.LogEnd()
	if r.Log().LogEnd() < end {
		c.w.fail("node %d: %s ends at %d, and at %d at its leader %d of epoch %d", n.id, t.name, end, r.Log().LogEnd(), l.id, s.LeaderEpoch)
		return
	}
	from = max(from, log.LogStart(), r.Log().LogStart())
	theirs := map[int64]entry{}
	c.each(l, r.Log(), from, end, func(b batch.Batch) bool {
		theirs[b.BaseOffset()] = entryOf(b)
		return true
	})
	c.each(n, log, from, end, func(b batch.Batch) bool {
		if e := entryOf(b); theirs[e.base] != e {
			c.w.fail("node %d: %s has %s, which its leader %d of epoch %d has not", n.id, t.name, e, l.id, s.LeaderEpoch)
			return false
		}
		return true
	})
}

// leads: one leader in an epoch.
func (c *checker) leads(n *node, t *truth, epoch int32) {
	if old, ok := t.leaders[epoch]; ok && old != n.id {
		c.w.fail("two leaders of %s in epoch %d: %d and %d", t.name, epoch, old, n.id)
	}
	t.leaders[epoch] = n.id
}

// begins looks at a log whose replica has just become the leader: it has all that is
// committed, unless it was elected uncleanly; then that is what is left.
func (c *checker) begins(n *node, t *truth, log *storage.Log, epoch int32) {
	if t.newest.LeaderEpoch != epoch {
		return // history: this node does not know the present yet
	}
	if t.unclean >= 0 && t.cut < t.unclean {
		if epoch >= t.unclean {
			c.electedUncleanly(n, t, log, epoch)
		}
		return
	}
	if log.LogEnd() < t.end() {
		c.w.fail("node %d leads %s in epoch %d with a log that ends at %d: committed is all below %d",
			n.id, t.name, epoch, log.LogEnd(), t.end())
		return
	}
	c.compare(n, t, log, t.end(), false)
}

// compare compares a log with the truth, up to an offset; with learn, what is beyond the
// truth is committed from now on.
func (c *checker) compare(n *node, t *truth, log *storage.Log, upTo int64, learn bool) {
	v := &t.views[n.id-1]
	from := max(v.compared, log.LogStart(), t.floor)
	if from >= upTo {
		return
	}
	next := from
	c.each(n, log, from, upTo, func(b batch.Batch) bool {
		e := entryOf(b)
		if e.base > next {
			c.w.fail("node %d: %s has a hole from %d to %s", n.id, t.name, next, e)
			return false
		}
		next = e.last + 1
		if e.last >= upTo && upTo <= t.deleted {
			return false // a restarted replica's high watermark may be its log start
		}
		if e.last >= upTo && learn {
			c.w.fail("node %d: the high watermark %d of %s is within the batch %s", n.id, upTo, t.name, e)
			return false
		}
		if e.base >= t.end() {
			if learn {
				c.learn(n, t, e, b)
			}
			return learn && c.w.err == nil
		}
		i, ok := slices.BinarySearchFunc(t.committed, e.base, func(x entry, base int64) int { return int(x.base - base) })
		if !ok || t.committed[i] != e {
			c.w.fail("node %d: %s differs from what was committed: it has %s; committed is %v", n.id, t.name, e, t.at(e.base))
			return false
		}
		return true
	})
	if learn {
		v.compared = upTo
	}
}

func (t *truth) at(offset int64) any {
	for _, e := range t.committed {
		if e.base <= offset && offset <= e.last {
			return e
		}
	}
	return "nothing there"
}

// learn takes a batch that is committed now.
func (c *checker) learn(n *node, t *truth, e entry, b batch.Batch) {
	if e.base != t.end() {
		c.w.fail("node %d: %s has a hole: %s follows %d", n.id, t.name, e, t.end())
		return
	}
	if e.pid >= 0 && t.id != c.w.offsets {
		want, ok := t.sequences[e.pid]
		switch {
		case ok && e.pepoch < want.epoch:
			c.w.fail("node %d: %s: a zombie has written %s: its epoch was over with %d", n.id, t.name, e, want.epoch)
			return
		case e.pepoch > want.epoch:
			ok, want = false, sequence{epoch: e.pepoch}
		case ok && want.offset < t.deleted && want.next != e.seq: // as in Kafka, an unknown producer may begin anywhere
			t.forgot, want.next = true, e.seq
		case e.seq > want.next && t.everLost() && c.maySkipLost(b, want.next):
			want.next = e.seq
		}
		if !e.control && (ok && want.next != e.seq || !ok && e.seq != 0 && t.unclean < 0) {
			c.w.fail("node %d: %s: producer %d has sequence %d at offset %d, expected %d: something is lost, doubled or out of order", n.id, t.name, e.pid, e.seq, e.base, want.next)
			return
		}
		t.sequences[e.pid] = want.after(e)
	}
	c.checkSitesHold(n, t, e)
	t.committed = append(t.committed, e)
	c.w.noteCommitted(t, b)
	if c.w.set.DeadLetters {
		c.shares.learn(t.part, b)
	}
	if t.id == c.w.output && c.outcomes != nil {
		c.outcomes.learn(b)
	}
}

// each calls f for the batches of a log in a range, until it is false.
func (c *checker) each(n *node, log *storage.Log, from, upTo int64, f func(b batch.Batch) bool) {
	for from < upTo {
		res, err := log.Read(from, 1<<16, log.LogEnd(), true)
		if err != nil {
			if !n.faulty {
				c.w.fail("node %d: reading %s at %d: %v", n.id, log.Name(), from, err)
			}
			return
		}
		raw := n.bytesOf(res.Regions)
		start := from
		for len(raw) > 0 && from < upTo {
			b, rest, err := batch.Next(raw)
			if err != nil {
				break
			}
			raw = rest
			if b.LastOffset() < from {
				continue
			}
			from = b.NextOffset()
			if !f(b) {
				return
			}
		}
		if from == start {
			if !n.faulty {
				c.w.fail("node %d: %s has nothing at %d", n.id, log.Name(), from)
			}
			return
		}
	}
}

// acked: what is acked is committed, where the answer says.
func (c *checker) acked(p *producer, s *sending, first int64) {
	t := c.byID[p.part.id]
	if t.lostSince(s.at) || first < t.floor {
		return
	}
	for i := len(t.committed) - 1; i >= 0; i-- {
		if e := t.committed[i]; e.base == first {
			isSame := e.pid == p.pid && e.seq == s.seq && e.count == s.count
			if p.acks != partition.AcksAll { // the batch names no producer
				isSame = e.crc == s.crc
			}
			if !isSame {
				c.w.fail("%s: sequence %d of producer %d was acked at offset %d, where %s stands", t.name, s.seq, p.pid, first, e)
			}
			return
		}
	}
	c.w.fail("%s: sequence %d of producer %d was acked at offset %d, which is not committed: that ends at %d", t.name, s.seq, p.pid, first, t.end())
}

// consumed: what a consumer gets is committed, and nothing is left out.
func (c *checker) consumed(who *consumer, p part, b batch.Batch, want int64) {
	t := c.byID[p.id]
	e := entryOf(b)
	if e.base < t.floor && t.unclean >= 0 { // a rolled-back disk has brought deleted records back
		return
	}
	if e.base > want {
		c.w.fail("consumer %d: %s has a hole: %s instead of offset %d", who.index, t.name, e, want)
	}
	if at := t.at(e.base); at != any(e) {
		c.w.fail("consumer %d got of %s: %s; committed is %v", who.index, t.name, e, at)
	}
}

// bytesOf reads regions and lets go of them.
func (n *node) bytesOf(regions []vfs.Region) []byte {
	raw := n.readRegions(regions)
	for _, r := range regions {
		r.Release()
	}
	return raw
}

func (n *node) readRegions(regions []vfs.Region) (raw []byte) {
	for _, r := range regions {
		var err error
		if raw, err = r.AppendTo(raw); err != nil && !n.faulty && !n.metadataFlipped {
			n.w.fail("node %d: reading a region: %v", n.id, err)
		}
	}
	return raw
}

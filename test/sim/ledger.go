package sim

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// ledger keeps a partition's model up to date, and compares the replicas' offsets with it after every step.
type ledger struct {
	*model
	w     *World
	t     *truth
	kind  topicKind
	nodes []replicaNotes // by index of node

	remote  *remoteTier // nil unless the topic is tiered
	retired bool        // the topic is deleted

	// Of a run with two clusters.
	mirror    *mirrored // nil unless the partition is or was a mirror
	branches  branches  // nil without unclean elections
	discarded []discardedHistory
	closed    bool // producers leave it alone

	kept keptPrefix

	highestStart int64 // of any replica, in any history
	leaderStart  int64 // of the latest leader
	forkedAt     int64 // where the log of the last unclean leader ended

	assured   int64 // committed records below this offset must survive the next election
	lostTail  bool
	electedAt []int64         // the log ends of leaders from outside the ISR and ELR
	ended     map[int64]int16 // the epochs of the producers that have ended a transaction, and begun no other
}

// replicaNotes is what the ledger knows about one node's replica.
type replicaNotes struct {
	written        map[int64]writtenBatch // by base offset
	ledIn          int                    // the process that led at the last check, as node.run counts
	held           int64                  // it has the model's records below this offset, unless it is flipped
	flushed        int64                  // its recovery point
	inSync         bool                   // at the last check
	missedDeletion bool                   // it was fenced when a DeleteRecords was acknowledged, or is a backup from before
	overwritten    bool                   // a backup was copied over it, and it has not been in sync since
	awaitsRemoval  bool                   // of its oldest segment files, before the next start
	removedBelow   int64                  // where the last such removal ended
	flipped        bool                   // a file that the replica depends on is damaged
	corrupt        bool                   // that file holds records
	wrongAborts    bool                   // that file is a transaction index

	// Of a tiered topic.
	offsets storage.Tiers // at the last check
	seenIn  int           // the process of the last check
	read    readResult
}

// writtenBatch is what a node wrote last at an offset. The model learns from these, because a log may have been damaged
// or compacted by the time its high watermark is seen.
type writtenBatch struct {
	batch.Batch
	at  time.Time
	run int
}

func newLedger(w *World, t *truth, kind topicKind) *ledger {
	l := &ledger{model: newModel(w.set.policy(kind), 0), w: w, t: t, kind: kind, nodes: make([]replicaNotes, len(w.nodes))}
	l.assured, l.ended = allAssured, map[int64]int16{}
	for i := range l.nodes {
		l.nodes[i].written = map[int64]writtenBatch{}
	}
	if w.set.tiers(kind) {
		l.remote = &remoteTier{written: map[epochOffset]batch.Batch{}}
	}
	return l
}

func (l *ledger) notes(n *node) *replicaNotes { return &l.nodes[n.id-1] }

// noteWrite takes the bytes of a write to a segment.
func (l *ledger) noteWrite(n *node, raw []byte) {
	for b, rest, err := batch.Next(slices.Clone(raw)); err == nil && b.CheckCRC(); b, rest, err = batch.Next(rest) {
		l.notes(n).written[b.BaseOffset()] = writtenBatch{b, l.w.clock.Now(), n.run}
		l.noteArrival(n, b)
		if l.remote != nil {
			l.remote.noteWrite(b)
		}
	}
}

// replicaOn returns the node's replica if it is usable and belongs to the partition's present history.
func (l *ledger) replicaOn(n *node) *partition.Replica {
	if !n.up || l.retired {
		return nil
	}
	r, err := n.replicas.Replica(l.t.id.Topic, l.t.id.Partition)
	if err != nil || r.Status().LeaderEpoch < l.t.unclean || l.mirror.holdsDropped(r.Log()) {
		return nil
	}
	return r
}

// inSync returns the node's replica if the controller counts on it and it takes requests.
func (l *ledger) inSync(n *node) *partition.Replica {
	if n.cut || l.t.cut < l.t.unclean || !slices.Contains(l.t.newest.ISR, n.id) {
		return nil
	}
	r := l.replicaOn(n)
	if b, ok := l.w.check.meta.image.Broker(n.id); r == nil || !ok || b.Epoch != n.member.Epoch() {
		return nil
	}
	return r
}

// observe checks a node's replica.
func (l *ledger) observe(n *node) {
	w, notes, r := l.w, l.notes(n), l.replicaOn(n)
	l.releasePrefix()
	if log := n.logOf(l.t); log != nil { // also while the partition waits for an election
		notes.flushed = log.RecoveryPoint()
		if l.t.wild && log.Prefix().Tiers().Settled {
			// What retention deletes in a history that an unclean election discards stays deleted up to where the two diverge.
			l.highestStart = max(l.highestStart, log.LogStart())
			l.mayStart = max(l.mayStart, min(l.highestStart, l.forkedAt))
		}
		if l.remote != nil {
			l.allowDropping(n)
		}
	}
	if w.side != nil {
		l.observeMirroring(n)
	}
	if r == nil {
		notes.inSync = false
		return
	}
	s, log := r.Status(), r.Log()
	if s.Leading {
		w.check.leads(n, l.t, s.LeaderEpoch)
		if l.t.cut < l.t.unclean {
			l.electedUncleanly(n, log, s.LeaderEpoch)
		}
	}
	if l.t.cut < l.t.unclean {
		return
	}
	o := log.Prefix().Tiers()
	if s.Leading || notes.ledIn == n.run {
		l.learn(n, o.HighWatermark)
	}
	if l.isMirror() {
		l.mirror.allowStart(o.LogEnd)
	}
	if notes.ledIn = 0; s.Leading {
		notes.ledIn = n.run
	}
	if l.remote != nil {
		l.countTierChanges(n, o)
	}
	followsWithoutPrefix := !s.Leading && o.LogStart <= notes.removedBelow
	justified := !o.Settled || followsWithoutPrefix || l.justify(n, log)
	joined := !notes.inSync
	notes.inSync = l.inSync(n) != nil
	if l.noteHeld(n, log); !notes.inSync {
		return
	}
	notes.overwritten = false
	if notes.missedDeletion && s.Leading && o.Settled { // elected from outside the ISR
		l.mustStart = min(l.mustStart, o.LogStart)
	}
	if s.Leading && s.LeaderEpoch == l.t.newest.LeaderEpoch {
		l.leaderStart = o.LogStart
	}
	notes.missedDeletion = notes.missedDeletion && (!o.Settled || o.LogStart < l.mustStart)
	switch {
	case !justified:
		w.fail("node %d: %s starts at %d and ends at %d, but only records below %d were allowed to go", n.id, l.t.name, o.LogStart, o.LogEnd, l.mayStart)
	case o.LogEnd < l.end():
		w.fail("node %d is in sync, but %s ends at %d; committed is all below %d", n.id, l.t.name, o.LogEnd, l.end())
	case o.Settled && s.Leading && s.LeaderEpoch == l.t.newest.LeaderEpoch && o.LogStart < l.mustStart:
		w.fail("node %d leads %s from offset %d; deleting below %d was acknowledged", n.id, l.t.name, o.LogStart, l.mustStart)
	case joined:
		l.checkJoined(n)
	}
	if l.remote != nil && o.Settled {
		l.observeTiers(n, o)
	}
}

// justify reports whether a replica's log start is allowed, and notes it.
func (l *ledger) justify(n *node, log *storage.Log) bool {
	o := log.Offsets()
	if o.LogStart <= l.mayStart {
		return true
	}
	if l.mirror.followsOnlySource() {
		return false
	}
	if l.remote == nil {
		return l.allowStart(o.LogStart, l.notes(n).bytes(o.LogStart, o.LogEnd), l.w.clock.Now())
	}
	size := l.bytesInTiers(log, o.LogStart, o.LogEnd)
	if l.remote.overlaps(log.LocalStart()) { // the size of a part of a remote segment is estimated from its offsets
		size += int64(l.w.set.SegmentBytes / 4)
	}
	for offset := o.LogStart - 1; l.w.badClock != nil; offset-- { // a segment of markers that a slow clock has stamped goes by age
		r, ok := l.at(offset)
		if !ok || r.batch.visibility != marker {
			break
		}
		size += int64(l.remote.written[epochOffset{r.batch.leaderEpoch, offset}].Len())
	}
	return l.allowStart(o.LogStart, size, l.w.clock.Now())
}

// checkJoined reads a replica that has joined the ISR, and often makes it the next victim: what it has just done is least durable.
func (l *ledger) checkJoined(n *node) {
	w := l.w
	if w.set.Logs.ReadEvery > 0 || !l.notes(n).flipped {
		w.after(w.between(0, 40), func() { l.sample(n, true) })
	}
	if w.victim != nil && w.oneIn(3) {
		w.after(w.between(0, 150), func() { w.hit(n) })
	}
}

// bytes returns the size of the batches that the replica holds between two offsets.
func (r *replicaNotes) bytes(from, end int64) (size int64) {
	for b, ok := r.written[from]; ok && from < end; b, ok = r.written[from] {
		size, from = size+int64(b.Len()), b.NextOffset()
	}
	return size
}

// wrote reports whether the replica has written an offset in an epoch.
func (r *replicaNotes) wrote(offset int64, epoch int32) bool {
	for _, b := range r.written {
		if b.BaseOffset() <= offset && offset <= b.LastOffset() && b.LeaderEpoch() == epoch {
			return true
		}
	}
	return false
}

// outcomeAhead returns how a marker that a replica holds beyond the committed records ends a producer's transaction.
// A restart takes that for decided, and so it is: a coordinator stores the outcome before it sends markers.
func (l *ledger) outcomeAhead(n *node, pid, end int64) visibility {
	written := l.notes(n).written
	for b, ok := written[l.end()]; ok && b.BaseOffset() < end; b, ok = written[b.NextOffset()] {
		if b.IsControl() && b.ProducerID() == pid {
			return outcomeOf(b.Batch)
		}
	}
	return pending
}

// learn commits what a leader holds below its high watermark.
func (l *ledger) learn(n *node, highWatermark int64) {
	if l.isMirror() && !l.mirror.followRestart(n, highWatermark) {
		return
	}
	l.discountTails()
	for l.end() < highWatermark && l.w.err == nil {
		b, ok := l.notes(n).written[l.end()]
		if !ok {
			l.w.fail("node %d: %s has the high watermark %d, but no batch was written at %d", n.id, l.t.name, highWatermark, l.end())
		} else if b.LastOffset() >= highWatermark {
			break // a restarted replica's high watermark may be its log start
		} else if err := l.accept(b.Batch); err != nil {
			l.w.fail("node %d: %s: %v", n.id, l.t.name, err)
		}
	}
	l.t.floor = l.end()
}

// accept commits a batch, and follows the remote segments if it describes some.
func (l *ledger) accept(b batch.Batch) error {
	if l.mirror != nil {
		return l.mirror.accept(b)
	}
	l.w.noteCommitted(l.t, b)
	err := l.commit(b, l.w.clock.Now())
	switch {
	case err == nil && l.kind == copiesTopic:
		return l.w.copies.learn(b)
	case err == nil && l.kind == offsetsTopic:
		return l.w.side.learnOffsets(b)
	}
	return err
}

// electedUncleanly begins the model again with the winner's log if the topic allows losses. Other topics may lose
// only what a power cut has taken.
func (l *ledger) electedUncleanly(n *node, log *storage.Log, epoch int32) {
	l.t.cut, l.electedAt = epoch, append(l.electedAt, log.LogEnd())
	if l.mirror != nil && l.mirror.dropping {
		l.mirror.rewind(log)
		return
	}
	if !l.t.wild {
		l.checkWinner(n, log)
		return
	}
	o, first := log.Offsets(), log.LogStart()
	if l.remote != nil {
		first = l.adoptRemote(n, log)
	}
	if r, err := log.Read(log.LocalStart(), 1, o.LogEnd, true); err == nil && r.Size > 0 { // the log may start inside a batch
		first = min(first, r.FirstBatchOffset)
		r.Release()
	}
	mayStart := max(o.LogStart, min(max(l.mayStart, l.highestStart), o.LogEnd))
	l.model = newModel(l.policy, first)
	l.rewound, l.mayStart, l.forkedAt = true, mayStart, o.LogEnd
	for i := range l.nodes {
		l.nodes[i].ledIn = 0
	}
	n.logger.Info("- model rewound", "partition", l.t.name, "start", o.LogStart, "end", o.LogEnd)
}

// checkAck requires that a batch that is acknowledged to its producer is committed, and at the offset given.
func (l *ledger) checkAck(n *node, sent sentBatch, code int16, offset int64) {
	duplicate := code == kerr.DuplicateSequenceNumber.Code
	if code != 0 && !duplicate || n.cut || l.replicaOn(n) == nil || l.t.cut < l.t.unclean {
		return
	}
	l.observe(n)
	l.w.count.Acked++
	if duplicate {
		if _, ok := l.sent[sent]; !ok && !l.mayForget(sent.pid) {
			l.w.fail("node %d: %s: %+v is called a duplicate, but is not committed", n.id, l.t.name, sent)
		}
		return
	}
	if l.rewound && offset < l.first {
		return
	}
	if r, ok := l.at(offset); !ok || r.batch.sentBatch != sent || r.batch.base != offset {
		l.w.fail("node %d: %s: %+v was acknowledged at offset %d, where it is not committed; the end is %d", n.id, l.t.name, sent, offset, l.end())
	}
}

func (n *node) observeLogs() {
	for _, l := range n.w.ledgers {
		l.observe(n)
	}
}

package sim

import (
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/txn"
	"weir/internal/node/coordinator/txnruntime"
	"weir/internal/node/storage"
)

// outcomes checks the workers' transactions against the committed log of the output, and against what read_committed shows.
//
//   - A record is committed or shown only if its producer asked for the commit, and no marker has ever aborted it.
//   - An acknowledged commit has its records in the log and takes effect, unless a loss follows the request.
//   - Each record of the input comes through exactly once between two losses.
//
// A lost tail that no epoch and no sequence number reveals has the same price as in Apache Kafka: see mayCommitAnyway
// and checkEnd.
type outcomes struct {
	w    *World
	txns []*workerTxn // by the number in their records
	log  []*outputBatch

	// Of the consumer, which starts again after a loss of the output.
	read, stable int64
	next         []int64  // by partition of the input: how far its records have come through
	began        []moment // by partition of the input: of the transaction that got there
}

// workerTxn is one transaction. Only the sink's have several batches in the output.
type workerTxn struct {
	number       int
	ranges       []inputRange
	began, asked moment // asked: of the request to commit
	sent         moment // of its last batch
	offsetsSent  moment
	firstSeq     int32

	wantsCommit bool
	committed   bool // as acknowledged, or as shown to the consumer
	aborted     bool // as acknowledged, or by a marker
	loaded      bool // its commit marker was in a log when that was opened
}

// inputRange is what a transaction has read of one partition.
type inputRange struct {
	partition int32
	from, to  int64
}

type outputBatch struct {
	txn                *workerTxn
	pid, base, marker  int64
	fate               fate
	epoch, markerEpoch int16
}

type fate uint8

const (
	undecided fate = iota
	isCommitted
	isAborted
)

// sentBatch names a batch by what its producer knows.
type sentBatch struct {
	pid   int64
	epoch int16
	seq   int32
}

func (o *outcomes) begin(ranges []inputRange, at moment, firstSeq int32) *workerTxn {
	x := &workerTxn{number: len(o.txns), ranges: ranges, began: at, firstSeq: firstSeq}
	o.txns = append(o.txns, x)
	return x
}

// parse returns the transaction of a data batch, or the outcome of a marker.
func (o *outcomes) parse(b batch.Batch) (x *workerTxn, f fate) {
	for r, err := range b.Records(nil) {
		o.w.must(err)
		if !b.IsControl() {
			number, err := strconv.Atoi(string(r.Value))
			o.w.must(err)
			return o.txns[number], undecided
		}
		m, err := records.ParseControl(r.Key, r.Value)
		o.w.must(err)
		if end, ok := m.(records.EndTxn); ok && end.Commit {
			return nil, isCommitted
		}
	}
	return nil, isAborted
}

// apply adds a batch to a log, and calls ended for each batch whose transaction it ends.
func (o *outcomes) apply(log []*outputBatch, b batch.Batch, ended func(*outputBatch)) []*outputBatch {
	x, f := o.parse(b)
	if x != nil {
		return append(log, &outputBatch{txn: x, pid: b.ProducerID(), base: b.BaseOffset(), epoch: b.ProducerEpoch()})
	}
	for _, s := range log {
		if s.pid == b.ProducerID() && s.fate == undecided {
			s.fate, s.marker = f, b.BaseOffset()
			s.markerEpoch = b.ProducerEpoch()
			ended(s)
		}
	}
	return log
}

// learn takes a batch of the output that is committed now.
func (o *outcomes) learn(b batch.Batch) {
	o.w.logger.Info("- output", "batch", entryOf(b), "marker", b.IsControl())
	o.log = o.apply(o.log, b, o.checkFate)
}

// rewind forgets the output from an offset on.
func (o *outcomes) rewind(end int64) {
	o.log = slices.DeleteFunc(o.log, func(s *outputBatch) bool { return s.base >= end })
	for _, s := range o.log {
		if s.marker >= end {
			s.fate = undecided
		}
	}
	o.read, o.stable = 0, 0
	clear(o.next)
	clear(o.began)
}

func (o *outcomes) checkFate(s *outputBatch) {
	w, x := o.w, s.txn
	switch s.fate {
	case isCommitted:
		if (!x.wantsCommit || x.aborted) && !o.mayCommitAnyway(s) {
			w.fail("the marker at %d commits the output at %d, which was aborted or never to be committed: %+v", s.marker, s.base, *x)
		}
	case isAborted:
		x.aborted = true
		// A coordinator that has lost an abort, such as that of a timeout, accepts the commit.
		if x.committed && !w.check.lostIn(x.asked, w.output) && !w.check.lostIn(x.sent, w.states) {
			w.fail("the marker at %d aborts the output at %d, whose commit was acknowledged: %+v", s.marker, s.base, *x)
		}
	case undecided:
	}
}

// mayCommitAnyway reports whether a commit marker may cover a batch that was aborted or never to be committed. That
// takes a lost tail, and a marker whose epoch fits the batch.
func (o *outcomes) mayCommitAnyway(s *outputBatch) bool {
	w := o.w
	if !w.check.lostIn(s.txn.began, w.output, w.states) {
		return false
	}
	if w.set.TxnVersion < 2 {
		return s.markerEpoch == s.epoch
	}
	return s.txn.wantsCommit && s.markerEpoch-s.epoch <= 1
}

// checkEnd checks an acknowledged end of a transaction.
func (o *outcomes) checkEnd(x *workerTxn, commit bool) {
	// A coordinator that has lost a commit refuses its retry, although some markers may have survived.
	forgotten := x.wantsCommit && o.w.check.byID[o.w.states].lostSince(x.asked)
	x.committed, x.aborted = x.committed || commit, x.aborted || !commit && !forgotten
	if i := slices.IndexFunc(o.log, func(s *outputBatch) bool { return s.txn == x }); i >= 0 {
		o.checkFate(o.log[i])
	} else if commit && !o.w.check.byID[o.w.output].lostSince(x.sent) {
		o.w.fail("a commit is acknowledged whose records were gone before its last send: %+v", *x)
	}
}

// sendsMarker: a marker leaves its coordinator only when the outcome is committed, or the next coordinator could decide otherwise.
func (c *checker) sendsMarker(n *node, m kmsg.WriteTxnMarkersRequestMarker) {
	if !n.up || n.faulty {
		return
	}
	r, err := n.replicas.Replica(c.w.states.Topic, 0)
	if err != nil || !r.Status().Leading || r.Status().LeaderEpoch != m.CoordinatorEpoch {
		return
	}
	c.each(n, r.Log(), r.Log().HighWatermark(), r.Log().LogEnd(), func(b batch.Batch) bool {
		for rec, err := range b.Records(nil) {
			var stored txn.Record
			if err == nil {
				stored, _, err = txn.ParseRecord(rec.Key, rec.Value)
			}
			if err != nil {
				c.w.fail("%s cannot be read at %d: %v", txnruntime.Topic, b.BaseOffset(), err)
			} else if x := stored.Txn; x != nil && x.ProducerID == m.ProducerID && (x.Status == txn.PrepareCommit || x.Status == txn.PrepareAbort) {
				c.w.fail("node %d sends a marker of producer %d while its %s at %d is not committed", n.id, m.ProducerID, x.Status, rec.Offset)
			}
		}
		return true
	})
}

// noteLoadedCommits finds the commit markers in a newly opened log of the output. Kafka's producer snapshot lists only open
// transactions, so these no longer hold back the last stable offset, replicated or not. Their outcome is final: see sendsMarker.
func (o *outcomes) noteLoadedCommits(n *node, log *storage.Log) {
	var local []*outputBatch
	o.w.check.each(n, log, log.LogStart(), log.LogEnd(), func(b batch.Batch) bool {
		local = o.apply(local, b, func(s *outputBatch) { s.txn.loaded = s.txn.loaded || s.fate == isCommitted })
		return true
	})
}

// checkVisible checks a batch that a consumer with read_committed gets to see.
func (o *outcomes) checkVisible(b batch.Batch) {
	w := o.w
	x, _ := o.parse(b)
	committed := slices.ContainsFunc(o.log, func(s *outputBatch) bool {
		if s.base != b.BaseOffset() || s.txn != x || s.fate != isCommitted && !x.loaded {
			return false
		}
		return x.wantsCommit && !x.aborted || o.mayCommitAnyway(s)
	})
	if !committed {
		w.fail("read_committed shows %s, whose transaction is open or aborted: %+v", entryOf(b), *x)
	}
	x.committed = true
	for _, r := range x.ranges {
		p := r.partition
		deleted := r.from > o.next[p] && r.from <= w.check.byID[w.inputs[p].id].deleted
		if r.from != o.next[p] && !deleted && !w.check.lostIn(min(x.began, o.began[p]), w.inputs[p].id, w.output, w.offsets, w.states) {
			w.fail("exactly once: the output at %d has records %d to %d of the input's partition %d; the next should be %d",
				b.BaseOffset(), r.from, r.to-1, p, o.next[p])
		}
		o.next[p], o.began[p] = r.to, x.began
	}
}

// finish requires a marker for every batch.
func (o *outcomes) finish() {
	for _, s := range o.log {
		if s.fate == undecided {
			o.w.fail("the output at %d is below the last stable offset, but has no marker: %+v", s.base, *s.txn)
		}
	}
}

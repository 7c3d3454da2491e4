package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/coordinator/txn"
	"weir/internal/coordinator/txns"
	"weir/internal/protocol/batch"
	"weir/internal/protocol/records"
	"weir/internal/storage"
)

// outcomes is what is known of the transactions in the output's partition: what the
// markers say that stand in the committed log.
type outcomes struct {
	open  map[int64][]int64 // batches of the open transaction of a producer, by base offset
	fates map[int64]fate    // of each batch, by base offset
	sent  map[sentBatch]int64
	acked map[sentBatch]bool // how a producer was told that it has ended: with a commit or not
	next  []int64            // by partition of the input: how far its records have come through
	read  int64              // the output up to here has been read

	loaded []sentBatch // batches whose commit marker was in a log when it was opened
	early  []int64     // base offsets of those that were read before the marker was replicated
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

func newOutcomes(inputs int) *outcomes {
	return &outcomes{open: map[int64][]int64{}, fates: map[int64]fate{}, sent: map[sentBatch]int64{}, acked: map[sentBatch]bool{}, next: make([]int64, inputs)}
}

// learn takes a batch of the output that is committed now.
func (o *outcomes) learn(b batch.Batch) error {
	pid := b.ProducerID()
	if !b.IsControl() {
		o.open[pid] = append(o.open[pid], b.BaseOffset())
		o.fates[b.BaseOffset()] = undecided
		o.sent[sentBatch{pid, b.ProducerEpoch(), b.BaseSequence()}] = b.BaseOffset()
		return nil
	}
	for r, err := range b.Records(nil) {
		if err != nil {
			return err
		}
		m, err := records.ParseControl(r.Key, r.Value)
		if err != nil {
			return err
		}
		if end, ok := m.(records.EndTxn); ok {
			f := isAborted
			if end.Commit {
				f = isCommitted
			}
			for _, base := range o.open[pid] {
				o.fates[base] = f
			}
			delete(o.open, pid)
		}
	}
	return nil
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
				c.w.broken("%s cannot be read at %d: %v", txns.Topic, b.BaseOffset(), err)
			} else if x := stored.Txn; x != nil && x.ProducerID == m.ProducerID && (x.Status == txn.PrepareCommit || x.Status == txn.PrepareAbort) {
				c.w.broken("node %d sends a marker of producer %d while its %s at %d is not committed", n.id, m.ProducerID, x.Status, rec.Offset)
			}
		}
		return true
	})
}

// ended notes what a producer was told.
func (c *checker) ended(s sentBatch, commit bool) { c.outcomes.acked[s] = commit }

// noteLoadedCommits finds the commit markers in a newly opened log of the output. Kafka's producer snapshot lists only open
// transactions, so these no longer hold back the last stable offset, replicated or not. Their outcome is final: see sendsMarker.
func (c *checker) noteLoadedCommits(n *node, log *storage.Log) {
	local := newOutcomes(0)
	c.each(n, log, log.LogStart(), log.LogEnd(), func(b batch.Batch) bool {
		c.w.must(local.learn(b))
		return true
	})
	for s, base := range local.sent {
		if local.fates[base] == isCommitted {
			c.outcomes.loaded = append(c.outcomes.loaded, s)
		}
	}
}

// visible is a batch that a consumer with read_committed gets to see.
func (c *checker) visible(b batch.Batch) {
	o := c.outcomes
	f, replicated := o.fates[b.BaseOffset()]
	if replicated && f == undecided && slices.Contains(o.loaded, sentBatch{b.ProducerID(), b.ProducerEpoch(), b.BaseSequence()}) {
		o.early = append(o.early, b.BaseOffset())
	} else if f != isCommitted {
		c.w.broken("read_committed shows the batch at %d of producer %d epoch %d: %s", b.BaseOffset(), b.ProducerID(), b.ProducerEpoch(), [...]string{"its transaction has not ended", "", "its transaction was aborted"}[f])
		return
	}
	for r, err := range b.Records(nil) {
		var p int32
		var from, to int64
		if err == nil {
			_, err = fmt.Sscanf(string(r.Value), "%d %d %d", &p, &from, &to)
		}
		if err != nil {
			c.w.broken("the output at %d cannot be read: %v", b.BaseOffset(), err)
			return
		}
		if from != o.next[p] {
			c.w.broken("exactly once: the output at %d has records %d to %d of the input's partition %d; the next should be %d", r.Offset, from, to-1, p, o.next[p])
			return
		}
		o.next[p] = to
	}
}

// finish: what was acked has come about.
func (o *outcomes) finish(w *World) {
	for _, base := range o.early {
		if o.fates[base] != isCommitted {
			w.broken("read_committed showed the batch at %d, but its transaction was never committed", base)
		}
	}
	for s, commit := range o.acked {
		base, there := o.sent[s]
		if f := o.fates[base]; !there || commit != (f == isCommitted) {
			w.broken("producer %d epoch %d was told that the transaction with sequence %d has ended, commit %t: in the log %t, outcome %d", s.pid, s.epoch, s.seq, commit, there, f)
			return
		}
	}
}

// offsetKey is one committed offset: of a group and a partition of the input.
type offsetKey struct {
	group     string
	partition int32
}

// offsets is what clients were told of committed offsets. A coordinator that has been
// replaced and does not know it yet may tell what was true before (as in Kafka): an answer
// counts for those of the same leader epoch and later ones.
type offsets struct {
	w      *World
	floors map[offsetKey][]floor
}

type floor struct {
	offset int64
	epoch  int32
	since  time.Time
}

// committed: a commit was acked by the coordinator of an epoch.
func (o *offsets) committed(k offsetKey, offset int64, epoch int32, now time.Time) {
	o.floors[k] = append(o.floors[k], floor{offset, epoch, now})
}

// told: the coordinator of an epoch has told an offset to whoever asked at a time.
func (o *offsets) told(k offsetKey, offset int64, epoch int32, asked, now time.Time) {
	for _, f := range o.floors[k] {
		if f.epoch <= epoch && f.since.Before(asked) && offset < f.offset {
			o.w.broken("group %s, partition %d of the input: the committed offset went back from %d, in epoch %d of the coordinator, to %d in %d", k.group, k.partition, f.offset, f.epoch, offset, epoch)
		}
	}
	o.committed(k, offset, epoch, now)
}

package txn

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/base/notice"
	"weir/internal/metadata/image"
	"weir/internal/storage/checkpoint"
)

// A producer id that is older than a loss cannot commit in the partition that had it, or anywhere if the coordinator's own log had
// it. The transaction may lack records or partitions, or continue one whose abort marker is gone. The producer is fenced as by a
// timeout, which every application has to handle. Its successor gets a new id, which no partition knows with a higher epoch.

// Losses says which logs may have lost their tails. The zero value means none.
type Losses struct {
	Below int64      // the first producer id after all losses in the cluster
	Own   image.Loss // the last of the coordinator's partition
	Of    func(checkpoint.TopicPartition) image.Loss
}

// mayBeDamaged reports whether a loss may have affected the producer's current transaction.
func (l Losses) mayBeDamaged(t *Txn) bool {
	return t.ProducerID < l.Own.NextProducerID || t.ProducerID < l.Below &&
		slices.ContainsFunc(t.Partitions, func(p checkpoint.TopicPartition) bool { return t.ProducerID < l.Of(p).NextProducerID })
}

// fenceDamaged refuses to end a transaction that may be damaged. Without an open one, the request may be a retry or belong to a
// transaction that is forgotten, so it must not succeed either.
func fenceDamaged(s Step, t *Txn) (Result, Identity, *kerr.Error) {
	r := Result{Notices: []notice.Event{notice.New(notice.TransactionInterrupted, t.ID, "producer_id", t.ProducerID)}}
	if t.Status == Ongoing {
		n, ok := fence(s, t)
		if !ok || s.NewID < 0 {
			return Result{WantID: true}, NoIdentity(), nil
		}
		if n.Version >= 2 { // or its abort would pass as a retry, and it would fail at every commit
			n.Next = s.NewID
		}
		r.store(s, n)
	}
	return r, NoIdentity(), kerr.ProducerFenced
}

// MayCommitAnother reports whether e's commit marker could cover another transaction in p, and must therefore abort. Before
// version 2, a producer's transactions share an epoch. If the coordinator's log is short, the open one may be a later one. If p's
// is, it may be an earlier one, which matters only if that was aborted.
func (l Losses) MayCommitAnother(e Ended, p checkpoint.TopicPartition) bool {
	// The time protects what an Apache Kafka coordinator has let an old producer id commit since.
	precedes := func(loss image.Loss) bool { return e.ProducerID < loss.NextProducerID && e.startMs <= loss.TimeMs }
	return e.Commit && e.Version < 2 && e.ProducerID < l.Below && (precedes(l.Own) || e.followsAbort && precedes(l.Of(p)))
}

// inheritAbort returns t, marked if its producer has aborted a transaction in the same epoch. before may be nil.
func inheritAbort(before, t *Txn) *Txn {
	follows := before != nil && before.ProducerID == t.ProducerID && before.Epoch == t.Epoch && (before.followsAbort || before.Status == CompleteAbort)
	if follows == t.followsAbort {
		return t
	}
	marked := *t
	marked.followsAbort = follows
	return &marked
}

// NoteOvertaken records that a partition knows a higher epoch of e's producer. The coordinator's log has then lost its tail, even
// if the metadata does not show that. The producer id is replaced when the transaction completes.
func (c *Core) NoteOvertaken(e Ended) {
	if m := c.soft.marking[e.ID]; m != nil && m.producerID == e.ProducerID && m.epoch == e.Epoch {
		m.overtaken = true
	}
}

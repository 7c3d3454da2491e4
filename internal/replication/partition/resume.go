package partition

import (
	"errors"
	"math"
	"time"

	"weir/internal/protocol/batch"
)

// ErrGapUnconfirmed asks a producer to retry a batch that follows lost ones.
var ErrGapUnconfirmed = errors.New("the producer's earlier batches may have been lost; retry")

// FollowsLostBatches reports whether a refused batch comes from a producer whose latest batches may have
// been lost at the election of lossEpoch. Some clients never recover from the usual error.
func (r *Replica) FollowsLostBatches(b batch.Batch, lossEpoch int32) bool {
	p, _ := r.Log().Producers().Get(b.ProducerID())
	last, ok := p.Last()
	if written, known := r.Log().EpochAt(last.LastOffset); !ok || !known || written >= lossEpoch {
		return false
	}
	return b.ProducerEpoch() > p.Epoch || b.ProducerEpoch() == p.Epoch && isLater(b.BaseSequence(), last.LastSequence)
}

// NoteTransactionGap reports whether a transactional batch that follows lost ones begins a new transaction, after the
// producer has ended the one that was refused for that gap. Only then are the lost batches not part of its transaction.
func (r *Replica) NoteTransactionGap(b batch.Batch) (ended bool) {
	p, _ := r.Log().Producers().Get(b.ProducerID())
	r.mu.Lock()
	defer r.mu.Unlock()
	if beforeMs, seen := r.mu.txnGaps[p.ID]; seen {
		return p.TimestampMs != beforeMs && !p.InTxn() && p.Epoch == b.ProducerEpoch()
	}
	if r.mu.txnGaps == nil {
		r.mu.txnGaps = map[int64]int64{}
	}
	r.mu.txnGaps[p.ID] = p.TimestampMs // a marker changes it
	return false
}

// gapRetryTimeout is how long later batches wait for the retry of a refused one. It may never come: the batch may be a late copy
// of one that the former leader has acknowledged.
const gapRetryTimeout = 5 * time.Second

// refusedBatch is the earliest batch of a producer that was refused for a gap.
type refusedBatch struct {
	Write
	at time.Time
}

// NoteRefused reports whether b is the producer's earliest such batch, and has been refused before. Only then may it skip a gap.
// The first to arrive may have overtaken another, but a producer retries from its oldest unacknowledged batch on.
func (r *Replica) NoteRefused(b batch.Batch) (again bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	w := refusedBatch{describeWrite(b), r.clock.Now()}
	switch first, seen := r.mu.gaps[w.ProducerID]; {
	case seen && first.Write == w.Write:
		return true
	case r.mu.gaps == nil:
		r.mu.gaps = map[int64]refusedBatch{w.ProducerID: w}
	case !seen, w.at.Sub(first.at) > gapRetryTimeout, w.Epoch > first.Epoch, first.Follows(w.Write):
		r.mu.gaps[w.ProducerID] = w
	}
	return false
}

// Follows reports whether w comes after another batch of its producer, in the same epoch.
func (w Write) Follows(other Write) bool {
	return w.Epoch == other.Epoch && isLater(w.Sequence, other.Sequence)
}

// isLater compares sequence numbers, which wrap.
func isLater(a, b int32) bool { return a != b && (a-b)&math.MaxInt32 <= math.MaxInt32/2 }

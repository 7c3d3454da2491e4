package partition

import (
	"errors"
	"math"

	"weir/internal/protocol/batch"
)

// ErrGapUnconfirmed asks an idempotent producer to retry a batch that follows lost ones.
var ErrGapUnconfirmed = errors.New("the producer's earlier batches may have been lost; retry")

// FollowsLostBatches reports whether a refused batch comes from an idempotent producer whose latest batches may have
// been lost at the election of lossEpoch. Some clients never recover from the usual error.
func (r *Replica) FollowsLostBatches(b batch.Batch, lossEpoch int32) bool {
	p, _ := r.Log().Producers().Get(b.ProducerID())
	last, ok := p.Last()
	if written, known := r.Log().EpochAt(last.LastOffset); !ok || !known || written >= lossEpoch || b.IsTransactional() {
		return false
	}
	return b.ProducerEpoch() > p.Epoch || b.ProducerEpoch() == p.Epoch && isLater(b.BaseSequence(), last.LastSequence)
}

// NoteRefused reports whether b is the producer's earliest such batch, and has been refused before. Only then may it skip a gap.
// The first to arrive may have overtaken another, but a producer retries from its oldest unacknowledged batch on.
func (r *Replica) NoteRefused(b batch.Batch) (again bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	w := describeWrite(b)
	switch first, seen := r.mu.gaps[w.ProducerID]; {
	case seen && first == w:
		return true
	case r.mu.gaps == nil:
		r.mu.gaps = map[int64]Write{w.ProducerID: w}
	case !seen || w.Epoch > first.Epoch || w.Epoch == first.Epoch && isLater(first.Sequence, w.Sequence):
		r.mu.gaps[w.ProducerID] = w
	}
	return false
}

// isLater compares sequence numbers, which wrap.
func isLater(a, b int32) bool { return a != b && (a-b)&math.MaxInt32 <= math.MaxInt32/2 }

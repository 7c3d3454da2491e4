package partition

import "weir/internal/common/protocol/batch"

// FollowsLostBatches reports whether a refused batch comes from a producer whose latest batches may have
// been lost at the election of lossEpoch. Some clients never recover from the usual error.
func (r *Replica) FollowsLostBatches(b batch.Batch, lossEpoch int32) bool {
	p, _ := r.Log().Producers().Get(b.ProducerID())
	last, ok := p.Last()
	if written, known := r.Log().EpochAt(last.LastOffset); !ok || !known || written >= lossEpoch {
		return false
	}
	if b.ProducerEpoch() != p.Epoch {
		return b.ProducerEpoch() > p.Epoch
	}
	return batch.IsLaterSequence(b.BaseSequence(), last.LastSequence)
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

package producer

import (
	"math"
	"slices"

	"weir/internal/protocol/batch"
)

// ForgottenError refuses a batch that may repeat one which a snapshot has left out. Only the log can tell: a low sequence
// proves nothing, because a producer's first batch may have any. The caller passes the producer's batches below an offset
// to Recall, and checks again.
type ForgottenError struct {
	ProducerID int64
	Epoch      int16
	Below      int64

	refusal error // if the batch turns out to be no duplicate
}

func (e *ForgottenError) Error() string { return e.refusal.Error() }
func (e *ForgottenError) Unwrap() error { return e.refusal }

// mayHaveForgotten reports whether b lies before the recent batches, and the log may hold more of those.
func (p *Producer) mayHaveForgotten(b batch.Batch) bool {
	if p.unreadBelow == 0 || p.count == maxRecent || b.IsControl() || b.ProducerEpoch() != p.Epoch {
		return false
	}
	behind := (p.recent[p.count-1].FirstSequence() - b.LastSequence()) & math.MaxInt32 // sequences wrap
	return behind > 0 && behind <= math.MaxInt32/2
}

// Recollection collects a producer's last data batches from a part of the log that ends at ForgottenError.Below.
type Recollection struct {
	of      *ForgottenError
	batches []Written // oldest first
	begun   bool      // the producer's epoch has begun in that part
}

// NewRecollection returns an empty one.
func (e *ForgottenError) NewRecollection() *Recollection { return &Recollection{of: e} }

// Add takes the next batch, of any producer.
func (r *Recollection) Add(e batch.Entry) {
	b, ok := e.Batch()
	switch {
	case !ok || b.ProducerID() != r.of.ProducerID:
	case b.ProducerEpoch() != r.of.Epoch:
		r.batches, r.begun = nil, true
	case !b.IsControl():
		if len(r.batches) == maxRecent {
			r.batches = slices.Delete(r.batches, 0, 1)
		}
		r.batches = append(r.batches, written(b))
	}
}

// Recall adds what was collected to the producer's recent batches, unless the producer has changed meanwhile. from is where
// that part of the log begins, or 0 if the log has nothing before it.
func (s *State) Recall(r *Recollection, from int64) {
	n := s.producers.get(r.of.ProducerID)
	if n == nil || n.Epoch != r.of.Epoch || n.unreadBelow != r.of.Below {
		return
	}
	for _, w := range slices.Backward(r.batches) {
		if n.count < maxRecent {
			n.recent[n.count] = w
			n.count++
		}
	}
	if n.unreadBelow = from; r.begun {
		n.unreadBelow = 0
	}
}

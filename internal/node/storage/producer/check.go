package producer

import (
	"errors"
	"math"

	"weir/internal/common/protocol/batch"
)

// Origin is where an append comes from.
type Origin uint8

// Origins. A leader has already accepted the batches of the last two, so they get one check only.
const (
	OriginClient Origin = iota
	OriginCoordinator
	OriginReplication
	OriginRaftLeader
)

// Writer describes the sender of an append.
type Writer struct {
	Origin     Origin
	Guard      Guard
	Unverified bool  // transactional data needs no guard
	AfterGap   bool  // the batches before this one are lost
	TxnVersion int16 // of markers
}

// ErrSeveralBatches refuses an append of a client or coordinator that holds more than one batch with a producer id.
var ErrSeveralBatches = errors.New("more than one batch with a producer id in a leader's append")

// Check decides whether batches may be written, and changes nothing. For a duplicate it returns the original instead.
func (s *State) Check(records []byte, w Writer) (original Written, duplicate bool, err error) {
	if w.Origin != OriginClient && w.Origin != OriginCoordinator {
		return Written{}, false, s.checkReplicated(records)
	}
	var only batch.Batch
	for b := range batches(records) {
		if only != nil {
			return Written{}, false, ErrSeveralBatches
		}
		only = b
	}
	if only == nil {
		return Written{}, false, nil
	}
	if s.suspended != nil {
		return Written{}, false, s.suspended.cause
	}
	p, e := s.lookup(only.ProducerID()), s.classify(only)
	if w.Origin == OriginClient && !e.IsControl() {
		if original, ok := p.findRecent(only); ok {
			return original, true, nil
		}
	}
	if err = p.check(&e, w, s.pending[p.ID]); err != nil && w.Origin == OriginClient {
		err = p.suggestSearch(only, err)
	}
	return Written{}, false, err
}

// findRecent returns the oldest recent batch that b repeats.
func (p *Producer) findRecent(b batch.Batch) (Written, bool) {
	if b.ProducerEpoch() == p.Epoch {
		first, last := b.BaseSequence(), b.LastSequence()
		for i := int(p.count) - 1; i >= 0; i-- {
			if w := p.recent[i]; w.LastSequence == last && w.FirstSequence() == first {
				return w, true
			}
		}
	}
	return Written{}, false
}

// check decides on a batch of a client or coordinator. v is zero if no verification is pending.
func (p *Producer) check(e *event, w Writer, v verification) error {
	epoch := e.ProducerEpoch()
	coordinatorMarker := w.Origin == OriginCoordinator && e.kind == marker
	verified := w.Unverified || p.continuesTxn(epoch) || w.Guard != NoGuard && w.Guard == v.guard
	switch {
	case epoch < p.Epoch:
		return p.refuse(ErrInvalidEpoch, "epoch %d is below %d", epoch, p.Epoch)
	case coordinatorMarker && w.TxnVersion >= 2 && p.continuesTxn(epoch) && epoch != math.MaxInt16:
		return p.refuse(ErrInvalidEpoch, "a marker of transaction version %d must raise epoch %d", w.TxnVersion, epoch)
	case coordinatorMarker && e.coordinatorEpoch < p.CoordinatorEpoch:
		return p.refuse(ErrCoordinatorFenced, "coordinator epoch %d is below %d", e.coordinatorEpoch, p.CoordinatorEpoch)
	case coordinatorMarker && w.Guard != NoGuard && (!p.InTxn() || w.Guard != p.Guard()):
		return p.refuse(ErrInvalidTxnState, "the transaction has changed since its outcome was looked up")
	case e.kind == txnData && !verified:
		return p.refuse(ErrInvalidTxnState, "the transaction of epoch %d is neither open nor verified", epoch)
	}
	if w.Origin == OriginClient && !e.IsControl() && !w.AfterGap {
		if err := p.checkSequence(epoch, e.BaseSequence(), v); err != nil {
			return err
		}
	}
	if e.kind == plainData && p.InTxn() {
		return p.refusePlainData()
	}
	return nil
}

func (p *Producer) checkSequence(epoch int16, sequence int32, v verification) error {
	last, hasRecent := p.Last()
	want := int32(0)
	switch {
	case epoch == p.Epoch && hasRecent: // a pending verification may be that of a late retry, and says nothing more
		want = batch.AddSequence(last.LastSequence, 1)
	case v.guard != NoGuard && sequence > v.maxSequence:
		return p.refuse(ErrOutOfOrderSequence, "sequence %d overtakes %d, which is being verified", sequence, v.maxSequence)
	case v.version2 && !hasRecent: // such a transaction has an epoch of its own, so it starts at 0
	case p.Epoch == none: // its earlier records may have been deleted
		return nil
	}
	if sequence != want {
		return p.refuse(ErrOutOfOrderSequence, "sequence %d in epoch %d, expected %d", sequence, epoch, want)
	}
	return nil
}

// checkReplicated refuses non-transactional data inside a transaction, which earlier batches of records may have opened or ended.
func (s *State) checkReplicated(records []byte) error {
	if s.suspended != nil || !hasPlainData(records) {
		return nil
	}
	open := map[int64]bool{} // overrides the state
	for b := range batches(records) {
		switch id := b.ProducerID(); s.classify(b).kind {
		case txnData:
			open[id] = true
		case marker:
			open[id] = false
		case plainData:
			p := s.lookup(id)
			if inTxn, changed := open[id]; inTxn || !changed && p.InTxn() {
				return p.refusePlainData()
			}
		case otherControl:
		}
	}
	return nil
}

func hasPlainData(records []byte) bool {
	for b := range batches(records) {
		if !b.IsControl() && !b.IsTransactional() {
			return true
		}
	}
	return false
}

func (p *Producer) refusePlainData() error {
	return p.refuse(ErrInvalidTxnState, "non-transactional batch during a transaction")
}

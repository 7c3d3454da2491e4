package producer

import "weir/internal/common/protocol/batch"

// Guard identifies one verification. An append presents it to show that no marker has arrived since the verification began.
type Guard uint64

// NoGuard matches no verification.
const NoGuard Guard = 0

// Guard returns what a marker presents to show that the producer has written nothing since this call.
func (p *Producer) Guard() Guard {
	last, _ := p.Last()
	return Guard(max(p.TxnStart, last.LastOffset) + 1)
}

// verification is a pending question to the coordinator: does the producer's transaction include this partition?
type verification struct {
	guard       Guard
	startMs     int64
	maxSequence int32 // the smallest requested in epoch: a later batch must not overtake that one
	epoch       int16 // the highest requested
	version2    bool
}

// Verify starts or joins the verification of a producer and returns its guard, or NoGuard if the transaction is already open.
// version2 means that the producer uses transaction version 2, in which every marker raises the epoch.
func (s *State) Verify(id int64, sequence int32, epoch int16, version2 bool, nowMs int64) (Guard, error) {
	p := s.lookup(id)
	v, pending := s.pending[id]
	switch {
	case epoch < p.Epoch:
		return NoGuard, p.refuse(ErrInvalidEpoch, "epoch %d is below %d", epoch, p.Epoch)
	case p.continuesTxn(epoch):
		return NoGuard, nil
	case !pending:
		// Starting from the time keeps guards apart when a partition's log is replaced while a request holds one.
		s.lastGuard = max(s.lastGuard+1, Guard(nowMs)<<20)
		v = verification{guard: s.lastGuard, startMs: nowMs, maxSequence: sequence, epoch: epoch, version2: version2}
	case epoch > v.epoch:
		v.epoch, v.maxSequence = epoch, sequence
	case epoch == v.epoch:
		v.maxSequence = min(v.maxSequence, sequence)
	}
	if s.pending == nil {
		s.pending = map[int64]verification{}
	}
	s.pending[id] = v
	s.count()
	return v.guard, nil
}

// endVerification ends the verification, if any, that a written batch completes or invalidates.
func (s *State) endVerification(b batch.Batch) {
	if !b.IsTransactional() {
		return
	}
	v, pending := s.pending[b.ProducerID()]
	endsPreviousTxn := v.version2 && b.IsControl() && b.ProducerEpoch() == v.epoch
	if pending && !endsPreviousTxn {
		delete(s.pending, b.ProducerID())
	}
}

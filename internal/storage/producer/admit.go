package producer

import (
	"weir/internal/base/limit"
	"weir/internal/protocol/batch"
)

// entryBytes is about the memory that one producer takes on one partition.
const entryBytes = 256

// usage is a state's part of the node's limit on producer ids.
type usage struct {
	counted int64
	loans   map[int64]*limit.Loan // by producer id; nil until the first
	refused *[refusalSlots]refusal
}

// refusalSlots bounds the refusals that a log remembers. Producer ids are given out in order, so those of one time rarely collide.
const refusalSlots = 64

// refusal is the earliest refused batch of an unknown producer.
type refusal struct {
	id       int64
	sequence int32
	epoch    int16
	set      bool
}

// Admit decides whether a client's batch or verification may add its producer to the log. A known producer is always
// admitted, without a call of client. A request without a batch has no sequence. The error is a *limit.FullError.
func (s *State) Admit(client func() limit.Client, id int64, epoch int16, sequence int32) error {
	if s.cfg.Pool == nil || s.holds(id) {
		return nil
	}
	// An unknown producer may start at any sequence, so a pipelined batch would overtake the refused one when room appears.
	if r := s.usage.refusalOf(id); r != nil && r.epoch == epoch && r.sequence < sequence {
		return s.cfg.Pool.Refusal()
	}
	if s.usage.loans[id] != nil {
		return nil // its earlier append failed
	}
	loan, err := s.cfg.Pool.Admit(client(), 1)
	switch {
	case err != nil && sequence != batch.NoSequence:
		if s.usage.refused == nil {
			s.usage.refused = new([refusalSlots]refusal)
		}
		s.usage.refused[uint64(id)%refusalSlots] = refusal{id, sequence, epoch, true}
	case loan != nil:
		if s.usage.loans == nil {
			s.usage.loans = map[int64]*limit.Loan{}
		}
		s.usage.loans[id] = loan
	}
	return err
}

func (s *State) holds(id int64) bool {
	_, pending := s.pending[id]
	return pending || s.producers.get(id) != nil
}

func (u *usage) refusalOf(id int64) *refusal {
	if u.refused == nil {
		return nil
	}
	if r := &u.refused[uint64(id)%refusalSlots]; r.set && r.id == id {
		return r
	}
	return nil
}

// forgetRefusal follows a producer's first batch. After it has expired, it may go on with any sequence.
func (u *usage) forgetRefusal(id int64) {
	if r := u.refusalOf(id); r != nil {
		*r = refusal{}
	}
}

// count brings the pool up to date. Whatever changes the producers or verifications ends with it.
func (s *State) count() {
	if n := int64(s.producers.len() + len(s.pending)); n != s.usage.counted {
		s.cfg.Pool.Add(n - s.usage.counted)
		s.usage.counted = n
	}
}

// returnLoans ends the loans of producers that are gone. Load must not, because a replay brings most of them back.
func (s *State) returnLoans() {
	for id, loan := range s.usage.loans {
		if !s.holds(id) {
			loan.Return()
			delete(s.usage.loans, id)
		}
	}
	if len(s.usage.loans) == 0 {
		s.usage.loans = nil
	}
}

// Close takes the state out of the pool, when its log is closed.
func (s *State) Close() {
	for _, loan := range s.usage.loans {
		loan.Return()
	}
	s.cfg.Pool.Add(-s.usage.counted)
	s.cfg.Pool, s.usage = nil, usage{}
}

// SwapPools follows an exchange of states between two logs, of which one may be closed: each log stays in its pool, or out of it.
func (s *State) SwapPools(other *State) {
	s.cfg.Pool, other.cfg.Pool = other.cfg.Pool, s.cfg.Pool
	s.usage.counted, other.usage.counted = other.usage.counted, s.usage.counted
	s.count()
	other.count()
}

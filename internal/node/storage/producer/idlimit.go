package producer

import "weir/internal/common/base/limit"

// entryBytes is about the memory that one producer takes on one partition.
const entryBytes = 256

// usage is a state's part of the node's limit on producer ids.
type usage struct {
	counted int64
	loans   map[int64]*limit.Loan // by producer id; nil until the first
}

// ReserveID takes a place for a producer within the node's limit on producer ids, or returns a *limit.FullError. A
// producer that the log knows has its place already, and client is then not called.
func (s *State) ReserveID(client func() limit.Client, id int64) error {
	if s.cfg.Pool == nil || s.holds(id) {
		return nil
	}
	if s.usage.loans[id] != nil {
		return nil // its earlier append failed
	}
	loan, err := s.cfg.Pool.Admit(client(), 1)
	if loan != nil {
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

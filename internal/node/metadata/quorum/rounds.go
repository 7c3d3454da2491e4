package quorum

import (
	"sync"

	"weir/internal/common/base/wake"
)

// round is one poll of the voters. Its result is set before done is closed.
type round struct {
	done chan struct{}
	poll poll
	err  error
}

// rounds collects the callers of CatchUp. Each joins the next round, because the running one may have asked before
// a commit that the caller must see.
type rounds struct {
	wanted chan struct{} // holds a signal while next waits to begin

	mu    sync.Mutex
	next  *round                  // nil if no caller has joined it
	turns map[int32]chan struct{} // by voter; holds a signal while no request is under way
}

func newRounds() *rounds {
	return &rounds{wanted: make(chan struct{}, 1), turns: map[int32]chan struct{}{}}
}

func (s *rounds) join() *round {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		s.next = &round{done: make(chan struct{})}
		wake.Signal(s.wanted)
	}
	return s.next
}

// begin returns the next round, which no caller can join any more. Call it once for each signal of wanted.
func (s *rounds) begin() *round {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.next
	s.next = nil
	return r
}

func (s *rounds) getTurn(voter int32) chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.turns[voter] == nil {
		s.turns[voter] = make(chan struct{}, 1)
		wake.Signal(s.turns[voter])
	}
	return s.turns[voter]
}

package kraft

import (
	"slices"
	"testing"
)

// script steps one core that has no QuorumState, and plays its peers and its disk. The core is node 0, so a node id
// that is left at its zero value shows.
type script struct {
	*Core
	t     *testing.T
	nowMs int64
	open  []Send       // requests without a response
	saved *QuorumState // on the disk
}

func replicaOf(id int32) Replica { return Replica{ID: id, Dir: dirOf(id)} }

func newSet(t *testing.T, ids ...int32) *VoterSet {
	t.Helper()
	var voters []Voter
	for _, id := range ids {
		voters = append(voters, Voter{Replica: replicaOf(id), MaxVersion: 1})
	}
	set, err := NewVoterSet(voters)
	if err != nil {
		t.Fatal(err)
	}
	return &set
}

func newStatic(t *testing.T, ids ...int32) Members { return Members{Static: *newSet(t, ids...)} }

// newDynamic returns the members of a 0-0.checkpoint.
func newDynamic(t *testing.T, ids ...int32) Members {
	return Members{Log: []Control{{Offset: -1, Version: new(int16(1))}, {Offset: -1, Voters: newSet(t, ids...)}}}
}

func logTo(end int64, epoch int32) Position { return Position{Offset: end, Epoch: epoch} }

// newOutline returns a flushed log whose records have one epoch.
func newOutline(last Position) Outline {
	if last.Offset == 0 {
		return Outline{}
	}
	return Outline{End: last.Offset, Flushed: last.Offset, Epochs: []EpochStart{{Epoch: last.Epoch}}}
}

// newScript starts a controller, unless o has an empty list of endpoints.
func newScript(t *testing.T, o Options) *script {
	h := newHarness(1)
	o.Self, o.Timeouts, o.Rand, o.NowMs = replicaOf(0), h.t, dice{h.rnd}, 1_000_000
	if o.Endpoints == nil {
		o.Endpoints = []Endpoint{{Name: "CONTROLLER", Host: "node0", Port: 9093}}
	}
	s := &script{Core: New(o), t: t, nowMs: o.NowMs}
	s.step(Tick{})
	return s
}

func (s *script) step(ev Event) Ready {
	s.t.Helper()
	r := s.Step(s.nowMs, ev)
	s.open = append(s.open, r.Send...)
	if r.QuorumState != nil {
		if s.saved != nil && *s.saved == *r.QuorumState {
			s.t.Errorf("it stores %+v again", s.saved)
		}
		s.saved = r.QuorumState
	}
	if r.Control != nil && (s.saved == nil || *s.saved != s.State()) {
		s.t.Errorf("it writes records with the state %+v on its disk", s.saved)
	}
	return r
}

// wait lets time pass, with a tick only where the core has asked for one.
func (s *script) wait(ms int64) {
	s.t.Helper()
	end := s.nowMs + ms
	for s.nowMs < end && s.Deadline() <= end {
		s.nowMs = max(s.nowMs+1, s.Deadline())
		s.step(Tick{})
	}
	s.nowMs = end
}

// standsWithin reports whether the core asks for pre-votes in that time, and stops the clock there.
func (s *script) standsWithin(ms int64) bool {
	for end := s.nowMs + ms; s.nowMs < end && s.Role() != Prospective; {
		s.wait(1)
	}
	return s.Role() == Prospective
}

// listAsked returns the receiver of each open vote request.
func (s *script) listAsked() (ids []int32) {
	for _, q := range s.open {
		if _, isVote := q.Body.(VoteRequest); isVote {
			ids = append(ids, q.To)
		}
	}
	return ids
}

func (s *script) wantAsked(ids ...int32) {
	s.t.Helper()
	if got := s.listAsked(); !slices.Equal(got, ids) {
		s.t.Fatalf("it asks %v, want %v", got, ids)
	}
}

func (s *script) wantAwaited(ids ...int32) {
	s.t.Helper()
	if got := s.Awaited(); !slices.Equal(got, ids) {
		s.t.Errorf("it waits for %v, want %v", got, ids)
	}
}

func (s *script) wantJoined(want bool) {
	s.t.Helper()
	if got := s.saved != nil; got != want || got && *s.saved != s.State() {
		s.t.Errorf("it has stored %+v and is in %+v; want it to have joined: %t", s.saved, s.State(), want)
	}
}

// findOpen returns the index of the latest open request that matches.
func (s *script) findOpen(matches func(Send) bool) int {
	s.t.Helper()
	for i, q := range slices.Backward(s.open) {
		if matches(q) {
			return i
		}
	}
	s.t.Fatalf("the request is not among %+v", s.open)
	return -1
}

func (s *script) respond(matches func(Send) bool, body ResponseBody) Ready {
	s.t.Helper()
	i := s.findOpen(matches)
	q := s.open[i]
	s.open = slices.Delete(s.open, i, i+1)
	return s.step(Response{From: q.To, ID: q.ID, Body: body})
}

func isFetch(q Send) bool {
	_, ok := q.Body.(FetchRequest)
	return ok
}

func isVoteTo(id int32) func(Send) bool {
	return func(q Send) bool { return q.To == id && !isFetch(q) }
}

// hear lets voters without a leader respond with their epoch.
func (s *script) hear(epoch int32, ids ...int32) {
	s.t.Helper()
	for _, id := range ids {
		s.respond(isVoteTo(id), VoteResponse{Head: Head{Leader: LeaderAndEpoch{ID: None, Epoch: epoch}}})
	}
}

func (s *script) isGranted(q VoteRequest) bool {
	s.t.Helper()
	q.Voter = replicaOf(0)
	return s.step(Request{From: q.Candidate.ID, Body: q}).Reply[0].Body.(VoteResponse).Granted
}

// tell lets a voter show its log with a pre-vote.
func (s *script) tell(id, epoch int32, last Position) {
	s.t.Helper()
	s.isGranted(VoteRequest{Epoch: epoch, Candidate: replicaOf(id), Last: last, PreVote: true})
}

// follow lets a leader announce itself.
func (s *script) follow(id, epoch int32) {
	s.t.Helper()
	leader := LeaderAndEpoch{ID: id, Epoch: epoch}
	s.step(Request{From: id, Body: BeginRequest{Leader: leader, Voter: Replica{ID: None}}})
}

func (s *script) lastFetch() FetchRequest {
	s.t.Helper()
	return s.open[s.findOpen(isFetch)].Body.(FetchRequest)
}

// deliver responds to the fetch with the leader's high watermark and its records up to last. It flushes nothing.
func (s *script) deliver(hw int64, last Position, control ...Control) {
	s.t.Helper()
	r := FetchResponse{Head: s.head(OK), HighWatermark: hw}
	base := s.Log().End
	if last.Offset > base {
		r.Records = []byte{0}
	}
	if ready := s.respond(isFetch, r); ready.Append != nil {
		s.step(Appended{Base: base, Entries: []Entry{{Next: last.Offset, Epoch: last.Epoch}}, Control: control})
	}
}

// copyLog delivers and flushes.
func (s *script) copyLog(hw int64, last Position, control ...Control) {
	s.t.Helper()
	s.deliver(hw, last, control...)
	s.step(Flushed{Offset: last.Offset})
}

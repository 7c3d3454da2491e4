package kraft

import (
	"math"
	"testing"
)

func TestImpossibleVoteRequestChangesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*VoteRequest)
		want Code
	}{
		"valid":                           {func(*VoteRequest) {}, OK},
		"node 0":                          {func(q *VoteRequest) { q.Candidate.ID = 0 }, OK},
		"empty log":                       {func(q *VoteRequest) { q.Last = Position{} }, OK},
		"pre-vote, record of its epoch":   {func(q *VoteRequest) { q.PreVote, q.Last.Epoch = true, 5 }, OK},
		"no candidate":                    {func(q *VoteRequest) { q.Candidate.ID = None }, InvalidRequest},
		"negative offset":                 {func(q *VoteRequest) { q.Last.Offset = -1 }, InvalidRequest},
		"negative epoch of the log":       {func(q *VoteRequest) { q.Last.Epoch = -1 }, InvalidRequest},
		"negative epoch":                  {func(q *VoteRequest) { q.Epoch = -1 }, InvalidRequest},
		"last epoch":                      {func(q *VoteRequest) { q.Epoch = math.MaxInt32 }, InvalidRequest},
		"record of its epoch":             {func(q *VoteRequest) { q.Last.Epoch = 5 }, InvalidRequest},
		"pre-vote, record of a later one": {func(q *VoteRequest) { q.PreVote, q.Last.Epoch = true, 6 }, InvalidRequest},
	} {
		before := QuorumState{Epoch: 1, Leader: None, Voted: Replica{ID: None}}
		s := newScript(t, Options{Members: newStatic(t, 0, 1, 2), State: &before})
		q := VoteRequest{Epoch: 5, Candidate: replicaOf(1), Voter: replicaOf(0), Last: logTo(9, 4)}
		c.edit(&q)
		replies := s.step(Request{From: 1, Body: q}).Reply
		if len(replies) != 1 {
			t.Fatalf("%s: the responses are %+v", name, replies)
		}
		r, isValid := replies[0].Body.(VoteResponse), c.want == OK
		if r.Code != c.want || r.Granted != isValid || (s.State() != before) != isValid {
			t.Errorf("%s: it responds with %+v, and is in %+v", name, r, s.State())
		}
	}
}

func TestVoterThatHasLostCommittedRecordsVotesOnlyForALogWithThem(t *testing.T) {
	for last, want := range map[Position]bool{logTo(8, 4): false, logTo(9, 4): true, logTo(1, 5): true} {
		for _, isPreVote := range []bool{false, true} {
			state := QuorumState{Epoch: 4, Leader: None, Voted: Replica{ID: None}}
			s := newScript(t, Options{Members: newStatic(t, 0, 1, 2), State: &state, Committed: logTo(9, 4)})
			q := VoteRequest{Epoch: 6, Candidate: replicaOf(1), Last: last, PreVote: isPreVote}
			if got := s.isGranted(q); got != want {
				t.Errorf("%+v is granted: %t", q, got)
			}
		}
	}
}

// The leader steps down only when its own removal is committed, which takes this voter's fetch.
func TestLastVoterFetchesFromALeaderThatRemovesItself(t *testing.T) {
	state := QuorumState{Epoch: 5, Leader: 1, Voted: Replica{ID: None}}
	s := newScript(t, Options{Members: newDynamic(t, 0, 1), State: &state})
	s.copyLog(0, logTo(1, 5), Control{Voters: newSet(t, 0)})
	if q := s.lastFetch(); q.Offset != 1 || q.Replica != replicaOf(0) {
		t.Errorf("it sends %+v", q)
	}
}

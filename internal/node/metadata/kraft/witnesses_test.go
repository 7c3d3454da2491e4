package kraft

import (
	"fmt"
	"slices"
	"testing"
)

func TestJoiningVoterGrantsOnlyWhatNoForgottenPromiseForbids(t *testing.T) {
	respond := func(epoch int32) func(*script, int32) {
		return func(s *script, witness int32) { s.hear(epoch, witness) }
	}
	tell := func(epoch int32, last Position) func(*script, int32) {
		return func(s *script, witness int32) { s.tell(witness, epoch, last) }
	}
	tellFromOtherDisk := func(s *script, witness int32) {
		s.isGranted(VoteRequest{Epoch: 5, Candidate: Replica{ID: witness, Dir: dirOf(9)}, PreVote: true})
	}
	leaveEpoch := func(s *script, _ int32) { s.tell(1, 6, Position{}) }
	vote := func(epoch int32, last Position) VoteRequest { return VoteRequest{Epoch: epoch, Last: last} }
	preVote := func(epoch int32, last Position) VoteRequest {
		return VoteRequest{Epoch: epoch, Last: last, PreVote: true}
	}
	type history []func(*script, int32)
	fenced := history{respond(5), leaveEpoch, tell(5, Position{})}
	known := history{respond(5), tell(5, logTo(9, 4))}
	for name, c := range map[string]struct {
		witness history
		request VoteRequest
		want    bool
	}{
		"silent witness":             {nil, vote(9, logTo(99, 8)), false},
		"silent witness, pre-vote":   {nil, preVote(9, logTo(99, 8)), false},
		"new witness":                {history{respond(0)}, vote(1, Position{}), true},
		"new witness that only asks": {history{tell(0, Position{})}, vote(1, Position{}), true},
		"old witness that only asks": {history{tell(1, Position{})}, vote(9, logTo(99, 8)), false},

		"unknown log of the same epoch":   {history{respond(1)}, vote(3, logTo(1<<62, 1)), false},
		"unknown log of an earlier epoch": {history{respond(1)}, vote(3, logTo(1, 2)), true},

		"the witness's epoch":         {known, vote(5, logTo(9, 4)), false},
		"pre-vote for the next epoch": {known, preVote(5, logTo(9, 4)), true},
		"the same log":                {known, vote(6, logTo(9, 4)), true},
		"a shorter log":               {known, vote(6, logTo(8, 4)), false},
		"a shorter log, pre-vote":     {known, preVote(5, logTo(8, 4)), false},
		"a longer but older log":      {known, vote(6, logTo(99, 3)), false},
		"a shorter but newer log":     {known, vote(6, logTo(1, 5)), true},

		"the witness's log has grown":  {append(known, tell(6, logTo(12, 5))), vote(7, logTo(9, 4)), true},
		"the witness's log has shrunk": {append(known, tell(6, logTo(7, 4))), vote(7, logTo(7, 4)), true},
		"the witness has moved on":     {append(known, tell(6, logTo(9, 4))), vote(6, logTo(9, 4)), true},
		"its request is fenced":        {fenced, vote(7, Position{}), true},

		"request from before the response": {history{tell(5, Position{}), respond(5)}, vote(6, logTo(9, 4)), false},
		"request from an earlier epoch":    {append(known, tell(4, Position{})), vote(6, logTo(8, 4)), false},
		"request from epoch 0":             {append(known, tell(0, Position{})), vote(6, logTo(8, 4)), false},
		"request from another disk":        {append(known, tellFromOtherDisk), vote(6, logTo(8, 4)), false},
		"invalid request":                  {append(known, tell(5, logTo(-1, 4))), vote(6, logTo(8, 4)), false},
	} {
		// The candidate, node 1, never responds: its request is its account.
		for witness := int32(2); witness <= 4; witness++ {
			t.Run(fmt.Sprint(name, "/", witness), func(t *testing.T) {
				s := newScript(t, Options{Members: newDynamic(t, 0, 1, 2, 3, 4)})
				s.hear(0, slices.DeleteFunc([]int32{2, 3, 4}, func(id int32) bool { return id == witness })...)
				for _, act := range c.witness {
					act(s, witness)
				}
				c.request.Candidate = replicaOf(1)
				if got := s.isGranted(c.request); got != c.want {
					t.Errorf("%+v is granted: %t", c.request, got)
				}
				s.wantJoined(false)
			})
		}
	}
}

func TestJoiningVoterStandsOnlyWithTheBestLog(t *testing.T) {
	own := logTo(9, 4)
	for name, c := range map[string]struct {
		isSilent bool
		told     *Position
		want     bool
	}{
		"silent witness": {isSilent: true},
		"unknown log":    {},
		"longer log":     {told: new(logTo(10, 4))},
		"newer log":      {told: new(logTo(1, 5))},
		"same log":       {told: &own, want: true},
		"older log":      {told: new(logTo(99, 3)), want: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript(t, Options{Members: newStatic(t, 0, 1, 2), Log: newOutline(own)})
			s.hear(5, 1)
			s.tell(1, 5, own)
			if !c.isSilent {
				s.hear(5, 2)
			}
			if c.told != nil {
				s.tell(2, 5, *c.told)
			}
			if !s.standsWithin(5000) {
				t.Fatal("it asks for no pre-votes")
			}
			s.respond(isVoteTo(1), VoteResponse{Head: s.head(OK), Granted: true})
			if got := s.Role() == Candidate; got != c.want {
				t.Errorf("with a majority of the pre-votes it is %s", s.Role())
			}
			s.wantJoined(c.want)
		})
	}
}

func TestVoterJoinsOnceItsLogAndEpochKeepEveryPromise(t *testing.T) {
	own := logTo(9, 4)
	for name, c := range map[string]struct {
		epoch, reached      int32 // of the witness, and later of this voter
		told                *Position
		isAwaited, isJoined bool
	}{
		"new witness":                   {isJoined: true},
		"earlier epoch":                 {epoch: 3, isJoined: true},
		"same epoch, unknown log":       {epoch: 4, isAwaited: true},
		"same epoch, same log":          {epoch: 4, told: &own, isJoined: true},
		"same epoch, longer log":        {epoch: 4, told: new(logTo(10, 4)), isAwaited: true},
		"epoch of a forgotten vote":     {epoch: 5, told: &own},
		"after that epoch":              {epoch: 5, reached: 6, told: &own, isJoined: true},
		"after that epoch, longer log":  {epoch: 5, reached: 6, told: new(logTo(10, 4)), isAwaited: true},
		"after that epoch, unknown log": {epoch: 5, reached: 6, isAwaited: true},
	} {
		for witness := int32(1); witness <= 2; witness++ {
			t.Run(fmt.Sprint(name, "/", witness), func(t *testing.T) {
				s := newScript(t, Options{Members: newStatic(t, 0, 1, 2), Log: newOutline(own)})
				s.hear(c.epoch, witness)
				if c.told != nil {
					s.tell(witness, c.epoch, *c.told)
				}
				if c.reached > 0 {
					s.tell(3-witness, c.reached, own)
				}
				s.wantAwaited(3 - witness)
				s.wantJoined(false)
				s.hear(0, 3-witness)
				if c.isAwaited {
					s.wantAwaited(witness)
				} else {
					s.wantAwaited()
				}
				s.wantJoined(c.isJoined)
			})
		}
	}
}

func TestJoiningVoterAsksEachOtherUntilItResponds(t *testing.T) {
	s := newScript(t, Options{Members: newDynamic(t, 0, 1, 2, 3), Log: newOutline(logTo(9, 4))})
	want := VoteRequest{Epoch: 4, Candidate: replicaOf(0), Voter: replicaOf(2), Last: logTo(9, 4), PreVote: true}
	if got := s.open[s.findOpen(isVoteTo(2))].Body; got != want {
		t.Errorf("it sends %+v, want %+v", got, want)
	}
	s.wait(100)
	s.wantAsked(1, 2, 3)

	s.respond(isFetch, nil) // of another request
	s.hear(4, 1)
	later := LeaderAndEpoch{ID: None, Epoch: 5}
	for _, failure := range []ResponseBody{nil, VoteResponse{Head: Head{Code: InvalidRequest, Leader: later}}} {
		s.respond(isVoteTo(3), failure)
		s.wait(s.Core.t.RetryMs - 1)
		s.step(Tick{})
		s.wantAsked(2)
		s.wait(1)
		s.wantAsked(2, 3)
		s.wantAwaited(2, 3)
	}

	leader := LeaderAndEpoch{ID: 1, Epoch: 6}
	s.respond(isVoteTo(3), VoteResponse{Head: Head{Code: FencedLeaderEpoch, Leader: leader}})
	if s.Role() != Follower || s.head(OK).Leader != leader {
		t.Errorf("it is %s in %+v", s.Role(), s.State())
	}
	s.wantAsked(2)
	if s.Deadline() <= s.nowMs {
		t.Error("it wants a tick with nothing to do")
	}
	s.hear(4, 2) // the request is from another role and epoch
	s.wait(100)
	s.wantAsked()
	s.wantAwaited(1, 2, 3)
}

func TestWitnessesFollowTheVotersInTheLog(t *testing.T) {
	s := newScript(t, Options{})
	s.follow(1, 5)
	s.copyLog(9, logTo(2, 4), Control{Version: new(int16(1))}, Control{Offset: 1, Voters: newSet(t, 1, 2)})
	s.wantAsked()
	s.wantAwaited()

	s.copyLog(9, logTo(3, 4), Control{Offset: 2, Voters: newSet(t, 0, 1, 2)})
	s.wantAsked(1, 2)
	s.hear(0, 1)
	s.hear(5, 2)
	s.wantAwaited(2)

	s.copyLog(9, logTo(4, 4), Control{Offset: 3, Voters: newSet(t, 0, 1, 2, 3)})
	s.wantAwaited(3)
	s.hear(0, 3)

	s.copyLog(9, logTo(5, 4), Control{Offset: 4, Voters: newSet(t, 0, 1, 3)})
	s.wantAwaited()
	s.wantJoined(false)
	s.copyLog(9, logTo(9, 5))
	s.wantJoined(true)
}

func TestRemovedVoterIsAWitnessAgainWhenItsRemovalIsTruncated(t *testing.T) {
	s := newScript(t, Options{Members: newDynamic(t, 0, 1, 2), Log: newOutline(logTo(3, 4))})
	s.hear(5, 2)
	s.follow(1, 5)
	s.copyLog(0, logTo(4, 4), Control{Offset: 3, Voters: newSet(t, 0, 1)})
	s.respond(isFetch, FetchResponse{Head: s.head(OK), Diverging: new(logTo(3, 4))})
	s.wantAsked(1)
	s.hear(0, 1)
	s.wantAwaited(2)
}

func TestNewVoterHurriesOnlyAnOverdueFirstElection(t *testing.T) {
	for _, isOverdue := range []bool{false, true} {
		s := newScript(t, Options{Members: newStatic(t, 0, 1, 2)})
		s.hear(0, 1)
		if isOverdue && !s.standsWithin(5000) {
			t.Fatal("it asks for no pre-votes")
		}
		s.tell(2, 0, Position{})
		s.wantJoined(true)
		s.open = nil
		s.wait(2 * quickMs)
		if got := s.listAsked(); len(got) > 0 != isOverdue {
			t.Errorf("overdue: %t; it asks %v for pre-votes", isOverdue, got)
		}
	}
}

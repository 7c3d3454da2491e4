package kraft

import (
	"fmt"
	"testing"
)

func (s *script) wantFetch(id int32, maxWaitMs int64) {
	s.t.Helper()
	want := Replica{ID: None}
	if id != None {
		want = replicaOf(id)
	}
	if q := s.lastFetch(); q.Replica != want || q.MaxWaitMs != maxWaitMs {
		s.t.Errorf("it fetches as %s and waits %d ms, want %s and %d ms", q.Replica, q.MaxWaitMs, want, maxWaitMs)
	}
}

func TestJoiningVoterCatchesUpWithABusyLeader(t *testing.T) {
	s := newScript(t, Options{Members: newStatic(t, 0, 1, 2)})
	s.hear(5, 1)
	s.follow(1, 5)
	s.wantFetch(None, 500)
	s.copyLog(1, logTo(1, 5))
	s.wantFetch(None, 500)

	s.hear(5, 2)
	s.copyLog(2, logTo(2, 5)) // the leader may still count the offset from before the loss
	s.wantAwaited(1, 2)
	s.wantFetch(0, 0)

	s.copyLog(5, logTo(3, 5))
	s.wantFetch(0, 500)
	s.copyLog(7, logTo(4, 5))
	s.wantAwaited(1, 2)
	s.wantJoined(false)
	s.copyLog(9, logTo(5, 5))
	s.wantJoined(true)
	s.wantFetch(0, 500)
}

func TestJoiningVoterNeedsARecordOfTheLeadersEpoch(t *testing.T) {
	for _, hw := range []int64{-1, 0, 1} {
		s := newScript(t, Options{Members: newStatic(t, 0, 1, 2)})
		s.hear(5, 1, 2)
		s.follow(1, 6)
		s.copyLog(hw, logTo(2, 5))
		s.wantAwaited(1, 2)
		s.wantJoined(false)
		s.copyLog(hw, logTo(3, 6))
		s.wantJoined(true)
	}
}

func TestJoiningVoterStandsOnlyIfItKnowsTheVoters(t *testing.T) {
	type fetch struct {
		leader, epoch int32
		hw            int64
		last          Position
	}
	// Node 3 is no voter in the part of the log that is copied.
	for name, c := range map[string]struct {
		isStatic bool
		fetches  []fetch
		want     bool
	}{
		"no leader yet":            {want: true},
		"listed leader":            {fetches: []fetch{{1, 5, 3, logTo(2, 5)}}, want: true},
		"unlisted leader":          {fetches: []fetch{{3, 5, 3, logTo(2, 5)}}},
		"static voters":            {fetches: []fetch{{3, 5, 3, logTo(2, 5)}}, isStatic: true, want: true},
		"all committed records":    {fetches: []fetch{{3, 5, 3, logTo(3, 5)}}, want: true},
		"no high watermark":        {fetches: []fetch{{3, 5, -1, logTo(3, 4)}}},
		"a record of its epoch":    {fetches: []fetch{{3, 5, -1, logTo(1, 5)}}, want: true},
		"high watermark has risen": {fetches: []fetch{{3, 5, 2, logTo(1, 5)}, {3, 5, 3, logTo(2, 5)}}},
		"high watermark is lower":  {fetches: []fetch{{3, 5, 3, logTo(1, 5)}, {3, 5, 1, logTo(2, 5)}}},
		"unlisted successor":       {fetches: []fetch{{1, 5, 3, logTo(1, 5)}, {3, 6, 1, logTo(3, 5)}}},
		"listed successor":         {fetches: []fetch{{3, 5, 3, logTo(1, 5)}, {1, 6, 1, logTo(3, 5)}}, want: true},
	} {
		t.Run(name, func(t *testing.T) {
			members := newDynamic(t, 0, 1, 2)
			if c.isStatic {
				members = newStatic(t, 0, 1, 2)
			}
			s := newScript(t, Options{Members: members, Seeds: 2})
			s.hear(0, 2)
			for _, f := range c.fetches {
				s.follow(f.leader, f.epoch)
				s.copyLog(f.hw, f.last)
			}
			if s.AwaitsLeader() {
				t.Error("it claims to wait for a leader")
			}
			if got := s.standsWithin(5000); got != c.want || s.AwaitsLeader() == c.want {
				t.Errorf("without its leader it is %s, and waits for another: %t", s.Role(), s.AwaitsLeader())
			}
			if got := s.isGranted(VoteRequest{Epoch: 9, Candidate: replicaOf(1), Last: logTo(99, 8)}); got != c.want {
				t.Errorf("it votes: %t", got)
			}
		})
	}
}

func TestObserverJoinsOnceItsDiskShowsThatItIsNoVoter(t *testing.T) {
	const never = -1
	for name, c := range map[string]struct {
		votersAt, hw, flushed int64 // of three records
		epoch                 int32
		want, wantIfAlone     bool
	}{
		"voters are flushed":         {1, 3, 2, 5, true, true},
		"voters are not flushed":     {1, 3, 1, 5, false, false},
		"voters come first":          {0, 1, 1, 5, true, true},
		"committed records are left": {1, 4, 3, 5, false, false},
		"no high watermark":          {1, -1, 3, 5, false, false},
		"nothing is committed":       {1, 0, 3, 5, false, false},
		"stale high watermark":       {1, 3, 3, 4, false, false},
		"static voters":              {never, 3, 1, 5, true, false},
		"static voters, no flush":    {never, 3, 0, 5, false, false},
	} {
		for _, isAlone := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/alone=%t", name, isAlone), func(t *testing.T) {
				o, want := Options{Seeds: 2}, c.want
				if isAlone {
					o.Members, want = newDynamic(t, 0), c.wantIfAlone
				}
				var control []Control
				if c.votersAt != never {
					control = []Control{{Offset: c.votersAt, Voters: newSet(t, 1, 2)}}
				}
				s := newScript(t, o)
				s.follow(1, 5)
				s.deliver(c.hw, logTo(3, c.epoch), control...)
				s.wantFetch(None, 500)
				if !s.MustFlush() {
					t.Error("it asks for no flush")
				}
				s.step(Flushed{Offset: c.flushed})
				s.wantJoined(want)
				if got := s.MustFlush(); got != (!want && c.flushed < 3) {
					t.Errorf("it asks for a flush: %t", got)
				}
				if got := s.isGranted(VoteRequest{Epoch: 9, Candidate: replicaOf(1), Last: logTo(9, 8)}); got != want {
					t.Errorf("it votes: %t", got)
				}
			})
		}
	}
}

func TestOnlyAPossibleVoterHasToJoin(t *testing.T) {
	broker := newScript(t, Options{Members: newStatic(t, 1, 2), Endpoints: []Endpoint{}})
	broker.follow(1, 5)
	broker.wantJoined(true)
	broker.wantFetch(0, 500)

	voter := newScript(t, Options{Members: newStatic(t, 0, 1, 2), Endpoints: []Endpoint{}})
	voter.follow(1, 5)
	voter.wantJoined(false)
	voter.wantFetch(None, 500)

	state := QuorumState{Leader: None, Voted: Replica{ID: None}}
	restarted := newScript(t, Options{Members: newStatic(t, 0, 1, 2), State: &state})
	restarted.wantAsked()
	restarted.wantFetch(0, 500)

	// Nobody relies on a broker's disk.
	for s, want := range map[*script]bool{broker: false, voter: true, restarted: true} {
		s.follow(1, 5)
		s.deliver(1, logTo(1, 5))
		if s.MustFlush() != want {
			t.Errorf("with the voters %s it asks for a flush: %t", s.set, !want)
		}
	}
}

func TestSoleVoterFoundsAClusterAfterOneFetchForEachBootstrapServer(t *testing.T) {
	noLeader := FetchResponse{Head: Head{Code: NotLeader, Leader: LeaderAndEpoch{ID: None}}}
	for seeds := range 4 {
		for _, body := range []ResponseBody{nil, noLeader} {
			s := newScript(t, Options{Members: newDynamic(t, 0), Seeds: seeds})
			for i := range seeds {
				s.wait(10_000) // a slow server is not passed over
				if s.Role() != Unattached || s.IsSoleVoter() || s.AwaitsLeader() {
					t.Fatalf("after %d of %d servers it is %s", i, seeds, s.Role())
				}
				s.wantJoined(false)
				s.wantFetch(None, 500)
				s.respond(isFetch, body)
			}
			if s.Role() != Leader || !s.IsSoleVoter() {
				t.Errorf("after all %d servers it is %s", seeds, s.Role())
			}
		}
	}
}

func TestSoleVoterFoundsNoClusterAgainstEvidenceOfAnother(t *testing.T) {
	snapshot := logTo(7, 3)
	fromSnapshot := Outline{Start: snapshot, End: 7, Flushed: 7, Snapshot: &snapshot}
	for name, c := range map[string]struct {
		members Members
		log     Outline
		epoch   int32 // of the first bootstrap server
		want    bool
	}{
		"later epoch":           {members: newDynamic(t, 0), epoch: 1},
		"a record":              {members: newDynamic(t, 0), log: newOutline(logTo(1, 1))},
		"snapshot":              {members: newDynamic(t, 0), log: fromSnapshot, epoch: 3, want: true},
		"snapshot, later epoch": {members: newDynamic(t, 0), log: fromSnapshot, epoch: 4},
		"static voter":          {members: newStatic(t, 0), log: newOutline(logTo(1, 1)), want: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript(t, Options{Members: c.members, Log: c.log, Seeds: 2})
			var body ResponseBody = FetchResponse{
				Head: Head{Code: NotLeader, Leader: LeaderAndEpoch{ID: None, Epoch: c.epoch}},
			}
			for i := 0; i < 5 && s.Role() != Leader; i++ {
				s.wait(5000)
				s.respond(isFetch, body)
				body = nil
			}
			if got := s.Role() == Leader; got != c.want || s.AwaitsLeader() == c.want {
				t.Errorf("it is %s, and waits for a leader: %t", s.Role(), s.AwaitsLeader())
			}
			s.wantJoined(c.want)
		})
	}
}

func TestLeaderVoidsOnlyTheFirstVotersOfASoleVoter(t *testing.T) {
	logged := Members{Log: []Control{{Version: new(int16(1))}, {Voters: newSet(t, 0)}}}
	for name, c := range map[string]struct {
		o           Options
		wantVoters  int
		wantVersion int16
	}{
		"sole voter":        {Options{Members: newDynamic(t, 0)}, 0, 0},
		"one of several":    {Options{Members: newDynamic(t, 0, 1, 2)}, 3, 1},
		"another is alone":  {Options{Members: newDynamic(t, 1)}, 1, 1},
		"voters in the log": {Options{Members: logged, Log: newOutline(logTo(1, 1))}, 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			c.o.Seeds = 1
			s := newScript(t, c.o)
			s.follow(1, 5)
			s.deliver(9, Position{})
			if set, version := s.Voters(); set.Len() != c.wantVoters || version != c.wantVersion {
				t.Errorf("the voters are %s at version %d", set, version)
			}
			s.wantJoined(false)
		})
	}
}

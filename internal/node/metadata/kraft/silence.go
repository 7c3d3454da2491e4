package kraft

import "slices"

// Silence is a failure detector's verdict on a leader. It is repeated while the leader stays silent, and sent once
// without Silent when that ends. It is no proof: a majority of pre-votes still has to agree.
type Silence struct {
	Leader    LeaderAndEpoch
	Silent    bool
	TimeoutMs int64 // how long a live node may take to respond
}

func (Silence) event() {}

func (c *Core) noteSilence(s Silence) {
	current := s.Leader == LeaderAndEpoch{ID: c.state.Leader, Epoch: c.state.Epoch}
	switch {
	case !s.Silent:
		if current && c.silence.Silent && c.role == Prospective {
			c.enterFollower(s.Leader.Epoch, s.Leader.ID)
		}
		c.silence = s
	case c.isVoter():
		if current {
			c.silence = s
			c.refused(s.Leader.ID)
		}
	case current || c.state.Leader == None:
		// An observer hears of an election only by fetching, so it abandons a fetch that is stuck.
		c.silence = s
		if c.sent[c.fetch.inflight].to == s.Leader.ID || c.now-c.fetch.sentAt >= s.TimeoutMs {
			delete(c.sent, c.fetch.inflight)
			c.fetch.inflight = 0
		}
	}
}

// alternateVoter picks a voter that may know the successor of a silent leader, or None if no voter is known.
func (c *Core) alternateVoter() int32 {
	ids := slices.DeleteFunc(c.others(), func(id int32) bool { return id == c.silence.Leader.ID })
	if len(ids) == 0 {
		return None
	}
	return ids[c.nextID%uint64(len(ids))]
}

// maxSlowRounds caps the doubling of quickWait.
const maxSlowRounds = 4

// quickWait is the length of a hurried election round: a random time between two multiples of quickMs.
func (c *Core) quickWait(low, high int) int64 {
	return int64(low*quickMs+c.rand.IntN((high-low)*quickMs+1)) << c.slowRounds
}

// noteSlowRound doubles quickWait when a round ends while responses that a majority needs are still on their way.
// Otherwise no round would ever finish over slow links or disks.
func (c *Core) noteSlowRound() {
	responded, pending := 0, 0
	for _, b := range c.ballots {
		if b.answer != unknown {
			responded++
		} else if b.askedID != 0 {
			pending++
		}
	}
	if need := c.set.majority(); c.quick && responded < need && responded+pending >= need {
		c.slowRounds = min(c.slowRounds+1, maxSlowRounds)
	}
}

// maxYields keeps a rival that cannot win from blocking an election.
const maxYields = 3

// yieldTo gives up a hurried round of pre-votes in favor of a rival with a longer log or a lower id. Voters lose their
// leader at the same moment, so otherwise both often become candidates and split the vote.
func (c *Core) yieldTo(rival VoteRequest) {
	better := rival.Last.Compare(c.log.last()) > 0 || rival.Candidate.ID < c.self.ID
	if !c.quick || c.role != Prospective || !better || c.yields == maxYields {
		return
	}
	c.yields++
	for i := range c.ballots {
		c.ballots[i].answer, c.ballots[i].askedID = rejected, 0
	}
}

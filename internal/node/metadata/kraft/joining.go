package kraft

import (
	"math"
	"slices"
)

// A controller without a stored QuorumState is new or has lost its disk, and cannot tell which. It may have voted, left
// an epoch and acknowledged records. Each of those promises has left a trace on another voter, so it asks them all:
//
//   - Until all have responded, it fetches without its id, so that no deposed leader can count it toward a commit.
//   - It supports a candidate, itself included, only in an epoch that no other voter had reached, and only with a log
//     that is at least as good as each of theirs.
//   - It has joined when its own log and epoch imply all that. Only then does it store a QuorumState, so a restart with
//     a part of the log begins anew.
//
// A part of the log may name the voters of long ago, even this one alone; see needsLeader and search.

// joining is what such a controller has learned since it started.
type joining struct {
	witnesses []witness
	retryAt   int64 // when to ask again those that have not responded
	hasStood  bool  // its election timeout has passed at least once

	leader    int32    // the last one that has responded to a fetch
	committed Position // the highest high watermark heard, with its leader's epoch

	search   *search // nil once it has ended
	wasAlone bool    // it has started as the only voter, and then found a leader
}

// beginJoining is called at a start without a QuorumState.
func (c *Core) beginJoining(seeds int) {
	c.joining = &joining{retryAt: c.now, leader: None}
	c.addWitnesses()
	c.beginSearch(seeds)
}

// noteLeader takes the high watermark of a successful fetch. That of a new leader is stale, so the epoch counts too.
func (c *Core) noteLeader(hw int64) {
	j := c.joining
	if j == nil {
		return
	}
	j.leader = c.state.Leader
	if heard := (Position{Offset: max(hw, 0), Epoch: c.state.Epoch}); heard.Compare(j.committed) > 0 {
		j.committed = heard
	}
	c.abandonOwnCluster()
}

// mayLackVoters reports whether records that this replica has yet to copy may name other voters.
func (c *Core) mayLackVoters() bool {
	j := c.joining
	return j != nil && (j.search != nil || c.version > 0 && c.log.last().Compare(j.committed) < 0)
}

// needsLeader reports whether this replica must stay out of elections, because the voters that it knows may be a former
// quorum. If they include the leader, that witness rules out an outdated candidate.
func (c *Core) needsLeader() bool {
	if !c.mayLackVoters() {
		return false
	}
	_, isListed := c.set.Get(c.joining.leader)
	return !isListed
}

// AwaitsLeader reports whether this replica has no leader, and can do nothing until the other voters have one.
func (c *Core) AwaitsLeader() bool { return c.needsLeader() && !c.fetch.once && !c.mayFoundCluster() }

// witness is another voter's account of what the joining one may have promised.
type witness struct {
	id      int32
	askedID uint64 // request in flight, 0: none
	isHeard bool
	epoch   int32    // its epoch when it was first heard
	bound   Position // a log that ends here or later has every record that the two of them have committed
}

// anyOffset is the offset of a bound of which only the epoch is known.
const anyOffset = math.MaxInt64

// hear records the voter's epoch, which also bounds its log. Epoch 0 has no leader, and so no records.
func (w *witness) hear(epoch int32) {
	if w.isHeard {
		return
	}
	w.isHeard, w.epoch = true, epoch
	if epoch > 0 {
		w.bound = Position{Offset: anyOffset, Epoch: epoch}
	}
}

func (w *witness) tightenBound(to Position) {
	if to.Compare(w.bound) < 0 {
		w.bound = to
	}
}

// addWitnesses gives each new voter a witness. A removed voter keeps its own, as the removal may be truncated.
func (c *Core) addWitnesses() {
	j := c.joining
	if j == nil {
		return
	}
	for _, id := range c.others() {
		if !slices.ContainsFunc(j.witnesses, func(w witness) bool { return w.id == id }) {
			j.witnesses = append(j.witnesses, witness{id: id})
		}
	}
}

// listWitnesses returns the witness of each other voter.
func (c *Core) listWitnesses() []*witness {
	j, ids := c.joining, c.others()
	var current []*witness
	for i := range j.witnesses {
		if slices.Contains(ids, j.witnesses[i].id) {
			current = append(current, &j.witnesses[i])
		}
	}
	return current
}

// Awaited returns the voters for which this one waits before it takes a full part in elections: those that have not
// responded or, once all have, those whose logs may be better than its own.
func (c *Core) Awaited() []int32 {
	if c.joining == nil || !c.isVoter() {
		return nil
	}
	var silent, ahead []int32
	for _, w := range c.listWitnesses() {
		if !w.isHeard {
			silent = append(silent, w.id)
		} else if c.log.last().Compare(w.bound) < 0 {
			ahead = append(ahead, w.id)
		}
	}
	if len(silent) > 0 {
		return silent
	}
	return ahead
}

// askWitnesses sends a pre-vote to each voter that has not responded. It binds nobody, and tells both sides' epochs.
func (c *Core) askWitnesses() {
	if c.now < c.nextInquiry() {
		return
	}
	for _, w := range c.listWitnesses() {
		if w.isHeard || w.askedID != 0 {
			continue
		}
		voter, _ := c.set.Get(w.id)
		w.askedID = c.send(w.id, 'j', VoteRequest{
			Epoch: c.state.Epoch, Candidate: c.self, Voter: voter.Replica, Last: c.log.last(), PreVote: true,
		})
	}
}

// nextInquiry is when askWitnesses has something to send.
func (c *Core) nextInquiry() int64 {
	isDue := func(w *witness) bool { return !w.isHeard && w.askedID == 0 }
	if c.joining == nil || !c.isVoter() || !slices.ContainsFunc(c.listWitnesses(), isDue) {
		return math.MaxInt64
	}
	return c.joining.retryAt
}

// noteWitnessResponse takes the response to askWitnesses, which stays valid across roles and epochs.
func (c *Core) noteWitnessResponse(ev Response) {
	if c.joining == nil {
		return
	}
	i := slices.IndexFunc(c.joining.witnesses, func(w witness) bool { return w.askedID == ev.ID })
	if i < 0 {
		return
	}
	w := &c.joining.witnesses[i]
	w.askedID = 0
	r, answered := ev.Body.(VoteResponse)
	if !answered || r.Code != OK && r.Code != FencedLeaderEpoch && r.Code != UnsupportedVersion {
		c.joining.retryAt = c.now + c.t.RetryMs
		return
	}
	w.hear(r.Leader.Epoch)
	c.learn(r.Head)
}

// noteCandidate takes the end of a voter's log from its request. A request may be older than this process, so it counts
// only from the epoch of the voter's response on. Epoch 0 needs no response: the voters of a new cluster then hear each
// other at the same moment, and any of them may fail right after the first election.
func (c *Core) noteCandidate(q VoteRequest) {
	if c.joining == nil || !c.set.Has(q.Candidate) {
		return
	}
	for _, w := range c.listWitnesses() {
		if w.id != q.Candidate.ID {
			continue
		}
		if q.Epoch == 0 {
			w.hear(0)
		}
		if w.isHeard && q.Epoch >= w.epoch {
			w.tightenBound(q.Last)
		}
	}
}

// noteCommitted takes the high watermark with which the leader has responded to a fetch that had our id. That fetch has
// replaced our earlier acknowledgements, and no voter knew a later epoch, so nothing beyond it was committed with them.
func (c *Core) noteCommitted(hw int64) {
	if c.joining == nil {
		return
	}
	for _, w := range c.listWitnesses() {
		w.tightenBound(Position{Offset: max(hw, 0), Epoch: c.state.Epoch})
	}
}

// awaitsHighWatermark reports whether noteCommitted has yet to bound a voter's log.
func (c *Core) awaitsHighWatermark() bool {
	isOpen := func(w *witness) bool { return w.bound.Offset == anyOffset }
	return c.joining != nil && slices.ContainsFunc(c.listWitnesses(), isOpen)
}

// mayAcknowledge reports whether a leader may count this replica's fetches.
func (c *Core) mayAcknowledge() bool {
	if c.joining == nil {
		return true
	}
	if !c.isVoter() || c.mayLackVoters() {
		return false
	}
	return !slices.ContainsFunc(c.listWitnesses(), func(w *witness) bool { return !w.isHeard })
}

// maySupport reports whether no forgotten promise can forbid a vote in epoch for a candidate whose log ends at last.
func (c *Core) maySupport(candidate int32, epoch int32, last Position) bool {
	if c.joining == nil {
		return true
	}
	objects := func(w *witness) bool {
		return w.id != candidate && (!w.isHeard || epoch <= w.epoch || last.Compare(w.bound) < 0)
	}
	return c.isVoter() && !c.needsLeader() && !slices.ContainsFunc(c.listWitnesses(), objects)
}

// hasJoined reports whether Raft's own rules now keep every promise that this replica may have forgotten.
func (c *Core) hasJoined() bool {
	if !c.isVoter() { // it has promised nothing if the current voters do not include it
		_, _, votersAt := c.members.current()
		if c.joining.wasAlone && votersAt < 0 { // a restart would find the voters of 0-0.checkpoint again
			return false
		}
		isDurable := c.log.Flushed > max(votersAt, 0)
		return isDurable && c.fetch.hw > 0 && c.log.End >= c.fetch.hw && c.log.lastEpoch() == c.state.Epoch
	}
	last := c.log.last()
	isAhead := func(w *witness) bool {
		// A record of an epoch rules out a second vote in it, because no candidate of that epoch has one.
		mayVoteTwice := c.state.Epoch <= w.epoch && last.Epoch < w.epoch
		return mayVoteTwice || last.Compare(w.bound) < 0
	}
	return c.mayAcknowledge() && c.log.Flushed == c.log.End && !slices.ContainsFunc(c.listWitnesses(), isAhead)
}

// finishJoining makes this replica an ordinary one as soon as that is safe.
func (c *Core) finishJoining() {
	if c.joining == nil || !c.hasJoined() {
		return
	}
	isOverdue := c.joining.hasStood && c.state.Epoch == 0
	c.joining = nil
	c.stored = QuorumState{Epoch: -1} // so that even the state of epoch 0 is stored
	if isOverdue {                    // a new cluster's last voter has arrived
		c.enterUnattached(0)
		c.electionAt = min(c.electionAt, c.now+c.quickWait(0, 2))
	}
}

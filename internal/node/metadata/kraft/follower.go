package kraft

import "math"

func (c *Core) pollFollower() {
	switch {
	case c.now < c.fetch.timeoutAt:
		c.pollFetch()
	case c.isElectable():
		c.enterProspective()
	default: // an observer looks for the leader elsewhere
		c.enterUnattached(c.state.Epoch)
	}
}

// mayFetch: one fetch at a time, and a voter's next one acknowledges what it has
// written so far, so that must be flushed.
func (c *Core) mayFetch() bool {
	return c.fetch.inflight == 0 && !c.fetch.appending && !c.fetch.installing &&
		(!c.isVoter() || c.log.Flushed == c.log.End)
}

func (c *Core) nextFetch() int64 {
	if !c.mayFetch() || c.alone() {
		return math.MaxInt64
	}
	return c.fetch.at
}

// alone reports that there is nobody to fetch from.
func (c *Core) alone() bool { return c.state.Leader == None && c.IsSoleVoter() }

// pollFetch sends the next fetch: to the leader, or to anybody who may know it.
func (c *Core) pollFetch() {
	if !c.mayFetch() || c.now < c.fetch.at || c.alone() {
		return
	}
	to := None
	if c.role == Follower && (c.isVoter() || !c.fetch.missed) {
		to = c.state.Leader // an observer whom the leader did not answer asks anybody in between: there may be another one
	}
	if c.silence.Silent && !c.isVoter() {
		to = c.alternateVoter()
	}
	c.fetch.sentAt = c.now
	last := c.log.last()
	q := FetchRequest{Replica: c.self, Epoch: c.state.Epoch, Offset: last.Offset,
		LastEpoch: last.Epoch, HighWatermark: c.hw, MaxWaitMs: c.t.MaxWaitMs, MaxBytes: c.t.MaxFetch}
	c.fetch.isCounted = c.mayAcknowledge()
	if !c.fetch.isCounted {
		q.Replica = Replica{ID: None}
	} else if c.awaitsHighWatermark() {
		q.MaxWaitMs = 0
	}
	c.fetch.inflight = c.send(to, 'f', q)
}

func (c *Core) fetchResponse(id uint64, body ResponseBody) {
	if c.fetch.inflight != id {
		return
	}
	c.fetch.inflight = 0
	c.noteSeedAsked()
	r, answered := body.(FetchResponse)
	c.fetch.missed = !answered && !c.fetch.missed
	if !answered {
		c.fetch.at = c.now + c.t.RetryMs
		return
	}
	if c.learn(r.Head) {
		return
	}
	if r.Code != OK || c.role != Follower {
		c.fetch.at = c.now + c.t.RetryMs
		return
	}
	c.fetch.timeoutAt, c.fetch.once = c.now+c.t.FetchMs, true
	c.quick = false // or the next refusal would not shorten the new timeout
	c.fetch.hw = max(c.fetch.hw, r.HighWatermark)
	c.noteLeader(r.HighWatermark)
	if c.fetch.isCounted && r.Diverging == nil && r.Snapshot == nil {
		c.noteCommitted(r.HighWatermark)
	}
	switch {
	case r.Diverging != nil:
		c.diverge(*r.Diverging)
	case r.Snapshot != nil:
		id := *r.Snapshot
		if id.Offset <= c.hw || id.Epoch < c.log.Start.Epoch { // we are past it: the answer makes no sense
			c.fetch.at = c.now + c.t.RetryMs
			return
		}
		c.fetch.installing, c.ready.Install = true, &id
	case len(r.Records) > 0:
		c.fetch.appending, c.ready.Append = true, r.Records
	default:
		c.followHighWatermark()
	}
}

// diverge cuts the log to where it agrees with the leader's. A leader that
// disagrees about something committed is not believed.
func (c *Core) diverge(d Position) {
	to := c.log.agree(d)
	if d.Epoch < 0 || d.Offset < 0 || to < max(c.hw, c.log.Start.Offset) || to >= c.log.End {
		c.fetch.at = c.now + c.t.RetryMs
		return
	}
	c.cut(to)
}

// followHighWatermark takes over the leader's high watermark as far as our log
// reaches. It never goes back.
func (c *Core) followHighWatermark() {
	c.hw = max(c.hw, min(c.fetch.hw, c.log.End))
	if c.Incomplete() && c.log.lastEpoch() == c.state.Epoch && c.hw > 0 && c.hw == c.fetch.hw {
		c.committed = Position{} // it was of a history that the operator has removed
	}
}

func (c *Core) installing(failed bool) {
	if !c.fetch.installing {
		return
	}
	if failed {
		c.fetch.installing, c.fetch.at = false, c.now+c.t.RetryMs
		return
	}
	if c.role == Follower {
		c.fetch.timeoutAt = c.now + c.t.FetchMs
	}
}

package share

// Suspend takes the records of a claim from its member, who has not been told of them yet. They stay locked, and neither expiry nor
// the end of a session counts a delivery, until Resume or Withdraw is called.
func (p *Partition) Suspend(c *Claim) {
	p.changeClaimed(c, c.Member, func(s *status) { s.member, s.deadline = "", Never })
}

// Resume gives the member the records of a suspended claim, with a whole lock duration.
func (p *Partition) Resume(c *Claim, l Limits, now int64) {
	p.changeClaimed(c, "", func(s *status) { s.member, s.deadline = c.Member, now+l.LockMs })
	p.expiry = min(p.expiry, now+l.LockMs)
}

// Withdraw makes the records of a suspended claim available, as if they had not been acquired.
func (p *Partition) Withdraw(c *Claim) {
	p.changeClaimed(c, "", func(s *status) {
		*s = status{state: available, count: s.count, unit: s.unit}
		if s.count < maxCount { // a count that has stopped rising would fall below the stored one
			s.count--
		}
	})
}

// changeClaimed changes the records that are still in the delivery that a claim began, and locked for holder.
func (p *Partition) changeClaimed(c *Claim, holder string, change func(*status)) {
	changes := p.changes
	for _, a := range c.Acquired {
		for i := p.find(a.First); i < len(p.spans) && p.spans[i].first <= a.Last; i++ {
			if s := p.spans[i].within(a.First, a.Last); s.state == acquired && s.member == holder && s.count == a.Count {
				change(&s.status)
				changes = join(changes, s)
			}
		}
	}
	p.overlay(changes)
}

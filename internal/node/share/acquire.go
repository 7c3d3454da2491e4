package share

import (
	"cmp"
	"math"

	"weir/internal/node/coordinator/sharestate"
)

// maxInFlight bounds how far taking a batch to its end may exceed Limits.Locks. Each record, and a gap after each, can become a
// stored range, and a state that cannot be stored would stop the partition.
const maxInFlight = sharestate.MaxBatches/2 - 1

// Claim is one fetch's progress through a partition. It only moves to higher offsets, so no batch is sent twice in a response.
type Claim struct {
	Member    string
	Records   int64 // how many more are wanted; Acquire lowers it
	Exact     bool  // never exceed Records (KIP-1206); otherwise a batch is taken to its end
	RangeSize int64 // new records are reported in ranges of about this size; 0: any size
	Acquired  []Acquired

	next     int64 // lower offsets have been considered
	finished bool
	// While suspect records are redelivered, the response takes only quota more, all of one unit.
	suspect unit
	quota   int64
}

// Acquired is a range of records that a member has got.
type Acquired struct {
	First int64
	Last  int64
	Count int16 // deliveries, including this one
}

// Batch is a record batch of the log.
type Batch struct {
	First int64
	Last  int64
	Skip  bool // it is not for delivery: a control batch, an empty one, or an aborted one under read_committed
	Taken bool // set by Acquire if the member got any of its records
}

// Satisfied reports whether waiting could not add to the claim.
func (c *Claim) Satisfied() bool { return c.Records <= 0 || c.finished }

// SkipTo keeps the claim from the offsets below the log's start offset.
func (c *Claim) SkipTo(logStart int64) { c.next = max(c.next, logStart) }

// Next returns the offsets that should be read for a claim, or false if there are none for now.
func (p *Partition) Next(c *Claim, l Limits) (first, last int64, ok bool) {
	// The start offset is stored first. Otherwise the next leader would choose another, and could pass undelivered records.
	if c.Satisfied() || p.storedStart < 0 {
		return 0, 0, false
	}
	i := p.find(c.next)
	for i < len(p.spans) && !p.spans[i].deliverable() {
		i++
	}
	end := p.end()
	if first = max(end, c.next); i < len(p.spans) {
		first = max(p.spans[i].first, c.next)
	}
	for i < len(p.spans) && p.spans[i].deliverable() {
		i++
	}
	runEnd := end + min(p.room(l), math.MaxInt64-end)
	if i < len(p.spans) {
		runEnd = p.spans[i].first
	}
	if first >= runEnd {
		return 0, 0, false
	}
	return first, first + min(c.wanted(), runEnd-first) - 1, true
}

func (c *Claim) wanted() int64 {
	if c.quota > 0 {
		return min(c.Records, c.quota)
	}
	return c.Records
}

// room returns how many more offsets may be put in flight.
func (p *Partition) room(l Limits) int64 { return max(l.Locks-(p.end()-p.start), 0) }

// acquisition is one call of Acquire.
type acquisition struct {
	*Claim
	p       *Partition
	limits  Limits
	now     int64
	room    int64 // for new records
	excess  int64 // by which the end of a batch may exceed room
	changes []span
}

// Acquire locks records for a claim. batches are all that the log has from offset first up to the end of the last of them, so
// offsets between them do not exist.
func (p *Partition) Acquire(c *Claim, first int64, batches []Batch, l Limits, now int64) {
	a := acquisition{Claim: c, p: p, limits: l, now: now, room: p.room(l), changes: p.changes}
	if !c.Exact {
		a.excess = max(maxInFlight-(p.end()-p.start)-a.room, 0)
	}
	c.next = max(c.next, first, p.start)
	for i := range batches {
		b := &batches[i]
		if a.next > b.Last {
			continue
		}
		if c.Satisfied() || a.room <= 0 && a.next >= p.end() {
			break
		}
		a.visit(b.First-1, a.skip)
		if b.Skip {
			a.visit(b.Last, a.skip)
			continue
		}
		before, boundary := c.Records, true
		a.visit(b.Last, func(s span) {
			a.take(s, boundary)
			boundary = false
		})
		b.Taken = c.Records < before
	}
	for i := range a.changes {
		if s := &a.changes[i]; s.state == acquired && s.count == 1 {
			s.unit.size = s.size()
		}
	}
	p.overlay(a.changes)
}

// visit calls f for what is deliverable between the claim's position and last, and moves the position past last.
func (a *acquisition) visit(last int64, f func(span)) {
	if a.next > last {
		return
	}
	p := a.p
	for i := p.find(a.next); i < len(p.spans) && p.spans[i].first <= last; i++ {
		if p.spans[i].deliverable() {
			f(p.spans[i].within(a.next, last))
		}
	}
	if first := max(a.next, p.end()); first <= last {
		f(span{first: first, last: last})
	}
	a.next = last + 1
}

func (a *acquisition) skip(s span) {
	s.status = status{state: skipped, count: s.count, pending: a.p.markDirty()}
	a.changes = join(a.changes, s)
}

// take locks as much of s as the claim may have. boundary says that s is the first part of its batch.
func (a *acquisition) take(s span, boundary bool) {
	n := a.allowed(&s)
	if a.finished = a.finished || n < s.size(); n <= 0 {
		return
	}
	if s.last = s.first + n - 1; s.first >= a.p.end() {
		a.room -= n
	}
	a.Records -= n
	s.state, s.member, s.deadline = acquired, a.Member, a.now+a.limits.LockMs
	if s.count < maxCount {
		s.count++
	}
	a.p.expiry = min(a.p.expiry, s.deadline)

	var previous *Acquired
	if len(a.Acquired) > 0 {
		previous = &a.Acquired[len(a.Acquired)-1]
	}
	continues := previous != nil && previous.Last+1 == s.first && previous.Count == s.count
	if continues && boundary && s.count == 1 && !a.Exact && a.RangeSize > 0 {
		continues = s.first-previous.First < a.RangeSize
	}
	if continues {
		previous.Last = s.last
	} else {
		a.Acquired = append(a.Acquired, Acquired{s.first, s.last, s.count})
	}
	if s.count == 1 {
		s.unit = unit{first: a.Acquired[len(a.Acquired)-1].First}
	}
	a.changes = join(a.changes, s)
}

// allowed returns how many records from the beginning of s the claim may have.
//
// A record that crashes its consumer would take all that are delivered with it to their limit. So from half the limit on
// every further delivery is half as large, and the last one is of a single record. Without a limit, the
// others would never be finished, so the record is singled out as under the usual one.
func (a *acquisition) allowed(s *span) int64 {
	if a.finished {
		return 0
	}
	n := s.size()
	if a.Exact {
		n = min(n, a.Records)
	}
	if s.first >= a.p.end() {
		n = min(n, a.room+a.excess)
	}
	limit := cmp.Or(a.limits.Deliveries, UsualDeliveries)
	threshold := max(2, (limit+1)/2)
	lastChance := limit > 2 && s.count >= limit-1
	suspect := lastChance || s.count >= threshold
	switch {
	case n <= 0, a.quota == 0 && !suspect:
		return n
	case len(a.Acquired) == 0 && lastChance:
		a.quota = 1
	case len(a.Acquired) == 0:
		a.suspect, a.quota = s.unit, max(1, s.unit.size>>(s.count-threshold+1))
	case a.quota == 0, lastChance, s.unit != a.suspect:
		a.finished = true
		return 0
	}
	n = min(n, a.quota)
	a.quota -= n
	a.finished = a.quota == 0
	return n
}

package share

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// The types of acknowledgement, numbered as in the protocol.
const (
	Gap int8 = iota
	Accept
	Release
	Reject
	Renew // KIP-1222
)

// Ack acknowledges a range of offsets. Types has one element for the whole range, or one for each offset.
type Ack struct {
	First int64
	Last  int64
	Types []int8
}

// Error is a refusal with the text that the client sees.
type Error struct {
	Kind *kerr.Error
	Text string
}

func (e *Error) Error() string { return e.Text }

// Unwrap returns the protocol's error.
func (e *Error) Unwrap() error { return e.Kind }

func invalidState(text string) error { return &Error{kerr.InvalidRecordState, text} }

// ErrNotInFlight refuses an acknowledgement for a partition that has no records in flight.
var ErrNotInFlight = invalidState("Batch record not found. The request batch offsets are not found in the cache.")

var (
	errPastEnd     = &Error{kerr.InvalidRequest, "Batch record not found. The last offset in request is past acquired records."}
	errNotAcquired = invalidState("The offset cannot be acknowledged. The offset is not acquired.")
	errNotOwner    = invalidState("Member is not the owner of batch record")
	errNoRenewal   = invalidState("Renewing acquisition locks is not enabled for the group.")
)

// Validate checks the form of a partition's acknowledgements. renewal says whether the request may contain Renew.
func Validate(acks []Ack, renewal bool) error {
	highest, previous := Reject, int64(-1)
	if renewal {
		highest = Renew
	}
	for _, a := range acks {
		if a.First > a.Last || a.First < previous || len(a.Types) == 0 || len(a.Types) > 1 && a.Last-a.First != int64(len(a.Types)-1) {
			return kerr.InvalidRequest
		}
		for _, t := range a.Types {
			if t < Gap || t > highest {
				return kerr.InvalidRequest
			}
		}
		previous = a.Last
	}
	return nil
}

// Acknowledge applies all of a member's acknowledgements, which have passed Validate, or none. With wait, they must not be
// confirmed to the member before a write that begins after this call is. Offsets below the start offset are ignored.
func (p *Partition) Acknowledge(member string, acks []Ack, l Limits, now int64) (wait bool, err error) {
	changes, previous, exhausted := p.changes, int64(math.MinInt64), p.exhausted
	for _, a := range acks {
		switch {
		case a.Last < p.start:
		case len(p.spans) == 0:
			return false, ErrNotInFlight
		case a.Last >= p.end():
			return false, errPastEnd
		case a.First == previous && a.First >= p.start:
			return false, errNotAcquired
		}
		previous = a.Last
		for i := 0; i < len(a.Types); {
			kind, first, last := a.Types[i], a.First+int64(i), a.Last
			for i < len(a.Types) && a.Types[i] == kind {
				i++
			}
			if i < len(a.Types) {
				last = a.First + int64(i) - 1
			}
			for k := p.find(first); k < len(p.spans) && p.spans[k].first <= last; k++ {
				s := p.spans[k].within(first, last)
				if s.status, err = p.acknowledged(s.status, member, kind, l, now); err != nil {
					return false, err
				}
				if kind == Release && p.spans[k].state == acquired {
					exhausted.note(s)
				}
				changes = join(changes, s)
			}
			wait = wait || kind != Renew
		}
	}
	for i := range changes {
		if changes[i].deadline != 0 {
			p.expiry = min(p.expiry, changes[i].deadline) // a pause, or a lock whose duration may have been lowered
		}
	}
	p.overlay(changes)
	p.dirty, p.exhausted = p.dirty || wait, exhausted
	return wait, nil
}

// acknowledged returns the status that an acknowledgement leads to.
func (p *Partition) acknowledged(s status, member string, kind int8, l Limits, now int64) (status, error) {
	next := status{state: archived, count: s.count}
	switch kind {
	case Accept:
		next.state = accepted
	case Release:
		next = released(s, l, now)
	case Reject:
		next = givenUp(s, CauseRejected, l)
	}
	switch {
	case s.pending != 0 && s.member == member && s.state == next.state && kind != Renew:
		return s, nil // the member retries after a write has failed
	case s.state != acquired || s.deadline <= now:
		return s, errNotAcquired
	case s.member != member:
		return s, errNotOwner
	case kind == Renew && !l.Renew:
		return s, errNoRenewal
	case kind == Renew:
		s.deadline = now + l.LockMs
		return s, nil
	}
	next.member, next.pending = member, p.sent+1
	return next, nil
}

// The pause before the third delivery, which doubles with each further one.
const (
	firstPauseMs = 500
	maxPauseMs   = 30_000
)

// released returns the status of a record whose delivery has failed. The first redelivery is immediate, because one
// failure is ordinary. So is one after an expired lock, which was a pause itself.
func released(s status, l Limits, now int64) status {
	if l.Deliveries > 0 && s.count >= l.Deliveries {
		return givenUp(s, CauseExhausted, l)
	}
	next := status{state: available, count: s.count, unit: s.unit}
	if s.count > 1 && now < s.deadline {
		const maxDoublings = 16
		next.deadline = now + min(firstPauseMs<<min(s.count-2, maxDoublings), int64(maxPauseMs))
	}
	return next
}

// Failing is a record that is delivered again and again.
type Failing struct {
	Offset int64
	Count  int16 // deliveries
}

// FindFailing returns the record that holds the start offset back, if it keeps failing and no limit will end that.
// Otherwise it returns the zero value.
func (p *Partition) FindFailing(l Limits) Failing {
	i := slices.IndexFunc(p.spans, func(s span) bool { return !s.state.final() })
	if l.Deliveries > 0 || i < 0 {
		return Failing{}
	}
	s := &p.spans[i]
	if s.state == available && s.count >= UsualDeliveries || s.state == acquired && s.count > UsualDeliveries {
		return Failing{s.first, s.count}
	}
	return Failing{}
}

// Exhausted describes records that were given up at the delivery limit.
type Exhausted struct {
	Records int64
	First   int64 // the offset of the first one that was given up
}

// note counts a span that has just been released, if that was its last delivery.
func (e *Exhausted) note(s span) {
	if s.state == available {
		return
	}
	if e.Records == 0 {
		e.First = s.first
	}
	e.Records += s.size()
}

// TakeExhausted returns the records that were given up since the previous call.
func (p *Partition) TakeExhausted() (e Exhausted) {
	e, p.exhausted = p.exhausted, Exhausted{}
	return e
}

// ReleaseMember releases all records that a member holds.
func (p *Partition) ReleaseMember(member string, l Limits, now int64) {
	p.releaseWhere(l, now, func(s *span) bool { return s.member == member })
}

// Expire releases the records whose locks have ended, and returns their number. It also ends the pauses that
// are over.
func (p *Partition) Expire(l Limits, now int64) int64 {
	if now < p.expiry {
		return 0
	}
	return p.releaseWhere(l, now, func(s *span) bool { return s.deadline <= now })
}

// Expiry returns when Expire should be called next, or Never.
func (p *Partition) Expiry() int64 { return p.expiry }

func (p *Partition) releaseWhere(l Limits, now int64, ended func(*span) bool) (records int64) {
	changes := p.changes
	p.expiry = Never
	for i := range p.spans {
		s := &p.spans[i]
		next := *s
		switch {
		case s.state == acquired && ended(s):
			next.status = released(s.status, l, now)
			next.pending = p.markDirty()
			p.exhausted.note(next)
			changes, records = append(changes, next), records+s.size()
		case s.state == available && s.deadline != 0 && s.deadline <= now:
			next.deadline = 0
			changes = append(changes, next)
		}
		if next.deadline != 0 {
			p.expiry = min(p.expiry, next.deadline)
		}
	}
	p.overlay(changes)
	return records
}

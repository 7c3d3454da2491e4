package share

import (
	"math"
	"slices"
)

// Cause is why a record goes to the dead-letter queue. It is not stored.
type Cause uint8

// The causes.
const (
	CauseUnknown Cause = iota // the record was loaded as archiving
	CauseRejected
	CauseExhausted
)

// Letter is a record that is due in the dead-letter queue.
type Letter struct {
	Offset int64
	Count  int16 // deliveries
	Cause  Cause
}

// givenUp returns the status of a record that is rejected or exhausted.
func givenUp(s status, cause Cause, l Limits) status {
	if l.DeadLetters {
		return status{state: archiving, cause: cause, count: s.count}
	}
	return status{state: archived, count: s.count}
}

func (s *span) due() bool { return s.state == archiving && s.pending == 0 }

// HasLetters reports whether Letters would return any.
func (p *Partition) HasLetters() bool {
	return slices.ContainsFunc(p.spans, func(s span) bool { return s.due() })
}

// Letters returns the first records that are stored as archiving, at most limit of them.
func (p *Partition) Letters(limit int) (letters []Letter) {
	for i := range p.spans {
		s := &p.spans[i]
		for offset := s.first; s.due() && offset <= s.last && len(letters) < limit; offset++ {
			letters = append(letters, Letter{offset, s.count, s.cause})
		}
	}
	return letters
}

// Archive finishes records that Letters has returned, in that order, once the queue has them.
func (p *Partition) Archive(letters []Letter) {
	changes := p.changes
	for _, l := range letters {
		if i := p.find(l.Offset); l.Offset >= p.start && i < len(p.spans) && p.spans[i].due() {
			changes = join(changes, span{l.Offset, l.Offset, status{state: archived, count: l.Count, pending: p.markDirty()}})
		}
	}
	p.overlay(changes)
}

// Waiting returns the number of records that are archiving, and the offset of the first.
func (p *Partition) Waiting() (records, first int64) {
	for _, s := range slices.Backward(p.spans) {
		if s.state == archiving {
			records, first = records+s.size(), s.first
		}
	}
	return records, first
}

// FirstOwed returns the first offset that SkipTo must not pass, because its record is a dead letter or its member can make it one.
func (p *Partition) FirstOwed(l Limits) int64 {
	for i := range p.spans {
		if s := &p.spans[i]; s.state == archiving || s.state == acquired && l.DeadLetters {
			return s.first
		}
	}
	return math.MaxInt64
}

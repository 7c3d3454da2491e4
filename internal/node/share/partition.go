package share

import (
	"math"
	"slices"
	"sort"
)

// Limits are the settings of a group that bound delivery. They may differ from call to call.
type Limits struct {
	LockMs     int64
	Deliveries int16 // 0: a record is never given up
	Locks      int64 // offsets between the start offset and the highest one delivered
	Renew      bool
	// DeadLetters says that rejected and exhausted records go to a dead-letter queue.
	DeadLetters bool
}

// UsualDeliveries is the limit of a group that has a dead-letter queue and has set none. Without any limit, a record
// counts as failing after as many deliveries.
const UsualDeliveries = 5

// maxCount is where the delivery count stops rising. It leaves Apache Kafka, which may load the state, room to count
// one more delivery in 16 bits.
const maxCount = math.MaxInt16 - 1

type state uint8

const (
	available state = iota
	acquired
	archiving
	accepted
	archived
	// skipped offsets hold nothing to deliver. The log says so, and so they need not be stored before the start offset passes them.
	skipped
)

func (s state) final() bool { return s >= accepted }

// span is a range of offsets that have the same status.
type span struct {
	first int64
	last  int64
	status
}

type status struct {
	state    state
	cause    Cause  // while it is archiving
	count    int16  // deliveries
	member   string // who holds the lock, or made the pending acknowledgement
	deadline int64  // of the lock, or of an available record's pause
	pending  uint64 // the first write that contains this status; 0 once one is confirmed
	unit     unit
}

// unit is the range in which a record was first delivered. Redeliveries shrink relative to it.
type unit struct {
	first int64
	size  int64
}

func (s *span) size() int64 { return s.last - s.first + 1 }

func (s *span) deliverable() bool { return s.state == available && s.pending == 0 && s.deadline == 0 }

// within returns the part of s between two offsets.
func (s *span) within(first, last int64) span {
	return span{max(s.first, first), min(s.last, last), s.status}
}

// Never is the expiry time of a partition without locks and pauses.
const Never = math.MaxInt64

// Partition is the delivery state of one share partition. Times are monotonic milliseconds.
type Partition struct {
	start  int64
	spans  []span // contiguous from start on; later offsets have never been delivered
	expiry int64  // no lock or pause ends earlier

	stateEpoch  int32
	storedStart int64  // as last read or confirmed
	sentStart   int64  // in the latest write
	sent        uint64 // the number of writes begun
	dirty       bool   // something has changed since the latest write began
	unconfirmed bool   // the latest write has not been confirmed

	exhausted Exhausted

	changes []span // scratch
	merged  []span // scratch
}

// Start returns the start offset: every record below it is finished.
func (p *Partition) Start() int64 { return p.start }

// end returns the offset after the last one in flight.
func (p *Partition) end() int64 {
	if len(p.spans) == 0 {
		return p.start
	}
	return p.spans[len(p.spans)-1].last + 1
}

// InFlight returns the number of offsets in flight, and of the ranges that they form.
func (p *Partition) InFlight() (offsets int64, ranges int) { return p.end() - p.start, len(p.spans) }

// Idle reports whether the partition has no lock, no dead letter and nothing to store, so that it need not stay loaded.
func (p *Partition) Idle() bool {
	return !p.NeedsWrite() && !slices.ContainsFunc(p.spans, func(s span) bool { return s.state == acquired || s.state == archiving })
}

// find returns the index of the first span that ends at offset or later.
func (p *Partition) find(offset int64) int {
	return sort.Search(len(p.spans), func(i int) bool { return p.spans[i].last >= offset })
}

// overlay replaces the status of some offsets. changes are sorted, disjoint and not below the start offset.
// Offsets that are passed over beyond the end become available.
func (p *Partition) overlay(changes []span) {
	if len(changes) == 0 {
		return
	}
	// A neighbour on each side is included, so that equal spans are joined.
	from := max(p.find(changes[0].first)-1, 0)
	to := min(p.find(changes[len(changes)-1].last)+2, len(p.spans))
	old, out, next := p.spans[from:to], p.merged[:0], p.start
	if len(old) > 0 {
		next = old[0].first
	}
	keepThrough := func(last int64) {
		for ; len(old) > 0 && old[0].first <= last; old = old[1:] {
			if kept := old[0].within(next, last); kept.first <= kept.last {
				out, next = join(out, kept), kept.last+1
			}
			if old[0].last > last {
				return
			}
		}
	}
	for _, c := range changes {
		if keepThrough(c.first - 1); next < c.first {
			out = join(out, span{first: next, last: c.first - 1})
		}
		out, next = join(out, c), c.last+1
	}
	keepThrough(math.MaxInt64)
	p.spans, p.merged = slices.Replace(p.spans, from, to, out...), out[:0]
	p.changes = changes[:0]
	p.advance()
}

// join appends s to list, or extends the last span if that continues in s.
func join(list []span, s span) []span {
	if n := len(list); n > 0 && list[n-1].last+1 == s.first && list[n-1].status == s.status {
		list[n-1].last = s.last
		return list
	}
	return append(list, s)
}

// advance moves the start offset past the records that are finished.
func (p *Partition) advance() {
	n := 0
	for ; n < len(p.spans); n++ {
		s := &p.spans[n]
		if s.state != skipped && (!s.state.final() || s.pending != 0) {
			break
		}
		p.start = s.last + 1
	}
	p.spans = slices.Delete(p.spans, 0, n)
}

// SkipTo gives up the records below the log's start offset, also those that a member holds.
func (p *Partition) SkipTo(logStart int64) {
	if logStart <= p.start {
		return
	}
	p.spans = slices.Delete(p.spans, 0, p.find(logStart))
	if len(p.spans) > 0 {
		p.spans[0].first = logStart
	}
	p.start, p.dirty = logStart, true
	p.advance()
}

package track

import (
	"fmt"
	"time"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/mirror"
)

// Log is the destination's log at one moment.
type Log struct {
	Start      int64
	LocalStart int64 // records below it are only in remote storage
	Committed  int64
	End        int64
	// DeleteRetention is the topic's delete.retention.ms, which the link copies from the source.
	DeleteRetention time.Duration
	RetentionMs     int64 // the topic's retention.ms
	// Open lists the transactions that have no marker in the log, the oldest first.
	Open []mirror.Transaction
}

func (l Log) isEmpty() bool { return l.Start >= l.End }

// Kind is what a Query wants.
type Kind uint8

// The kinds of Query, with the methods that take their results.
const (
	Nothing   Kind = iota // the partition has stopped
	Fetch                 // from the source at Offset: Receive or ReceiveOutOfRange
	Locate                // the source's log start: ReceiveLogStart
	ReadLocal             // the destination's log from Offset to its end: a Tail for Compare
)

// Query is a partition's next step.
type Query struct {
	Kind   Kind
	Offset int64
	// Peek says that the records will not be appended, so that the fetch should return as few as possible.
	Peek bool
}

// Response is the source's response to a Fetch without an error.
type Response struct {
	Query         Query
	Records       []byte
	HighWatermark int64
	LogStart      int64 // -1 if the source does not say
	// Fenced is set if the request named a topic id and a leader epoch, so that any change of history is an error.
	Fenced  bool
	AskedAt time.Time
}

// Step is what to do with the log. If it is not zero, NoteAppend or Fail follows.
type Step struct {
	SkipTo int64  // the source has deleted what lies between the log's end and this offset
	Missed bool   // it has done so after the copy began
	Append []byte // whole entries, of which the first may begin below the log's end
}

// Settings is what the operator has decided for a partition.
type Settings struct {
	// Accepted is the offset below which missing tombstones are accepted.
	Accepted int64
	// HasTopicID is set if the driver stops the partition when the source's topic has another id.
	HasTopicID bool
	// Draining asks for proof that the source has no more records.
	Draining bool
	// Since is when the copy began with an empty log; zero if it did not, or that is unknown.
	Since time.Time
	// Immutable is set if the source is a backup, which removes no tombstone or marker however long the copy takes.
	Immutable bool
}

type phase uint8

const (
	unverified phase = iota
	reading          // the log's tail, to compare it
	comparing
	anchoring
	following
	waiting   // for the source's high watermark to reach the log's end
	locating  // for an empty log, or after an offset was out of range
	probing   // beyond the log's end, where the source must have nothing
	searching // for the records of the open transactions; see markers.go
)

// never is an offset at which no log ends.
const never int64 = -1

// Partition is the state of one partition in one leader epoch of the destination. It is not safe for concurrent use.
type Partition struct {
	grace    time.Duration
	settings Settings

	phase        phase
	verified     bool  // the last response continued the log
	fenced       bool  // as in the last response
	floor        int64 // the source's log start, if ReceiveLogStart has given it since the last Reset
	located      bool  // it has
	refused      int64 // the offset that was out of range
	probeRefused bool  // it was beyond the log's end
	span         int64 // offsets in the tail to compare
	remote       bool  // the tail may reach into remote storage
	differed     int64 // where a comparison found another record, until one finds the same there or later
	compare      *comparison
	search       *markerSearch

	anchor        fingerprint
	anchorAt      int64       // the log's end that anchor belongs to
	anchorChanged bool        // the source has something else there, so that the tail has to be compared
	appending     fingerprint // the anchor after the Step
	// peeked is the source's batch at the log's end. It is proven once the anchor was seen afterwards, which helps where no
	// response can hold both, as at the end of a segment.
	peeked fingerprint
	proven bool

	probedAt  int64 // the source had no record beyond this log end, not even an uncommitted one
	drainedAt int64 // and continued the log afterwards

	followed               bool // the source had the offset at the log's end
	sourceStart, sourceEnd int64
	deleteBefore           int64
	contact                time.Time
	history                history
	copies                 []mark // when this leader fetched the offsets from each end on, at the earliest

	suspectSince time.Time
	stop, retry  mirror.Problem
}

// New returns a partition that has verified nothing. What stale metadata could explain must last for grace before it stops.
func New(grace time.Duration) *Partition {
	return &Partition{grace: grace, differed: never, anchorAt: never, probedAt: never, drainedAt: never, sourceStart: -1, sourceEnd: -1}
}

// Configure takes new settings, and checks a stopped partition again.
func (p *Partition) Configure(s Settings) {
	p.settings, p.drainedAt = s, never
	p.stop, p.retry = mirror.Problem{}, mirror.Problem{}
	p.Reset()
}

// Reset notes that the source may have changed. Results of earlier queries must not be handed in afterwards.
func (p *Partition) Reset() {
	p.floor, p.located, p.probedAt, p.peeked, p.search = 0, false, never, fingerprint{}, nil
	p.unverify()
}

func (p *Partition) unverify() {
	p.phase, p.verified, p.proven, p.compare = unverified, false, false, nil
}

// Fail is Reset for a failure that the driver will retry.
func (p *Partition) Fail(problem mirror.Problem) {
	p.retry = problem
	p.Reset()
}

// ClearRetry forgets the last failure, but not a stop.
func (p *Partition) ClearRetry() { p.retry = mirror.Problem{} }

// Suspect is Fail for evidence that also stale metadata or a deposed leader could give. If it lasts, the partition stops.
func (p *Partition) Suspect(now time.Time, problem mirror.Problem) {
	if p.suspectSince.IsZero() {
		p.suspectSince = now
	}
	p.Fail(problem)
	if now.Sub(p.suspectSince) >= p.grace {
		p.Stop(problem)
	}
}

// Stop halts the partition until the next Configure.
func (p *Partition) Stop(problem mirror.Problem) {
	p.stop, p.retry, p.drainedAt = problem, mirror.Problem{}, never
	p.Reset()
}

// StopReason returns why the partition has stopped; the cause is empty if it has not.
func (p *Partition) StopReason() mirror.Problem { return p.stop }

// Verified reports whether the last response continued the log.
func (p *Partition) Verified() bool { return p.verified }

// DeleteBefore returns the log start of the source when it last continued the log.
func (p *Partition) DeleteBefore() int64 { return p.deleteBefore }

// sourceLacksHistory reports whether the source has nothing below the log's end, so that there is no history to check.
func (p *Partition) sourceLacksHistory(log Log) bool { return p.floor >= log.End }

// Next returns what the partition needs now.
func (p *Partition) Next(log Log) Query {
	if p.stop.Cause != "" {
		return Query{}
	}
	switch {
	case p.phase == unverified && p.sourceLacksHistory(log):
		p.phase = following
	case p.phase == unverified && log.isEmpty() && !p.located: // a fetch would mostly be out of range, which sources report
		p.phase, p.refused, p.probeRefused = locating, never, false
	case p.phase == unverified && (log.isEmpty() || p.anchorAt == log.End && !p.anchorChanged):
		p.phase = anchoring
	case p.phase == unverified:
		p.phase, p.span, p.remote = reading, firstSpan, false
	case p.phase == following && p.settings.Draining && p.verified && p.sourceEnd == log.End && p.probedAt != log.End:
		p.phase = probing
	}
	switch p.phase {
	case reading:
		return Query{Kind: ReadLocal, Offset: p.tailStart(log)}
	case comparing:
		return Query{Kind: Fetch, Offset: p.compare.cursor}
	case searching:
		return Query{Kind: Fetch, Offset: p.search.cursor}
	case anchoring:
		return Query{Kind: Fetch, Offset: log.End - 1}
	case waiting:
		return Query{Kind: Fetch, Offset: log.End, Peek: true}
	case locating:
		return Query{Kind: Locate}
	case probing:
		return Query{Kind: Fetch, Offset: log.End + 1, Peek: true}
	}
	return Query{Kind: Fetch, Offset: max(log.End, p.floor), Peek: !p.fenced && !p.sourceLacksHistory(log) && p.sourceEnd <= log.End}
}

// ReceiveOutOfRange takes the source's refusal of a Fetch.
func (p *Partition) ReceiveOutOfRange(query Query) {
	p.probeRefused = p.phase == probing
	p.unverify()
	p.phase, p.refused = locating, query.Offset
}

// ReceiveLogStart takes the source's log start. It returns false if the driver should find the leader again and retry after a pause.
func (p *Partition) ReceiveLogStart(now time.Time, log Log, start int64) bool {
	p.sourceStart, p.contact, p.located = start, now, true
	switch {
	case p.probeRefused && start <= log.End: // only a leader says where its log begins, but a follower may refuse a fetch too
		p.probedAt, p.floor, p.phase = log.End, start, unverified
	case !p.probeRefused && start <= p.refused:
		p.Suspect(now, mirror.Problem{Cause: mirror.Diverged, Message: fmt.Sprintf(
			"the source's log ends before offset %d, where the mirror's does: it has lost records, or the topic was created again", log.End)})
		return false
	default:
		p.floor, p.phase = start, unverified
	}
	return true
}

// Receive takes the response to a Fetch. An error means that the response is invalid.
func (p *Partition) Receive(now time.Time, log Log, r Response, buf *batch.Buffers) (Step, error) {
	if r.HighWatermark < 0 || r.HighWatermark > maxOffset || r.LogStart > r.HighWatermark {
		return Step{}, fmt.Errorf("its log start is %d, and its high watermark %d", r.LogStart, r.HighWatermark)
	}
	got, err := cutEntries(r.Records, r.Query.Offset, r.HighWatermark)
	if err != nil {
		return Step{}, err
	}
	p.fenced, p.contact, p.sourceEnd = r.Fenced, now, r.HighWatermark
	if !r.Fenced && r.LogStart >= 0 && r.LogStart < p.floor { // it may be another topic by now
		p.Reset()
	}
	p.sourceStart = max(r.LogStart, p.floor)
	if r.HighWatermark < log.End {
		p.unverify()
		p.phase, p.retry = waiting, mirror.Problem{Cause: mirror.Failed, Message: fmt.Sprintf(
			"the source's high watermark is %d, below the mirror's end at %d", r.HighWatermark, log.End)}
		return Step{}, nil
	}
	p.history.note(r.HighWatermark, r.AskedAt, log.Committed)
	switch p.phase {
	case waiting:
		p.unverify()
	case probing: // the source has more, which may not be committed yet
		if r.HighWatermark > log.End {
			p.phase = following
		}
	case comparing:
		return Step{}, p.compareWith(now, log, got, buf)
	case searching:
		p.continueSearch(log, got)
	case anchoring:
		// The response is empty if other partitions have filled it.
		if len(got.bytes) > 0 && p.checkAnchor(now, log, r, got) {
			p.proven = true
			return p.accept(now, log, r, got.from(log.End), buf)
		}
	case following:
		if r.Fenced || p.sourceLacksHistory(log) || r.HighWatermark == log.End || len(got.bytes) > 0 && p.proven && got.first == p.peeked {
			return p.accept(now, log, r, got, buf)
		}
		if len(got.bytes) > 0 || r.Query.Peek {
			p.peeked = got.first
			p.unverify()
		}
	}
	return Step{}, nil
}

// checkAnchor reports whether the first entry shows that the source continues the log.
func (p *Partition) checkAnchor(now time.Time, log Log, r Response, got entries) bool {
	switch {
	case p.anchorAt == log.End && got.first == p.anchor:
		return true
	case !log.isEmpty():
		p.anchorChanged = true
		p.unverify()
		return false
	}
	if problem := p.checkEmptyLog(now, log, r, got); problem.Cause != "" {
		p.Stop(problem)
		return false
	}
	p.setAnchor(got.first, log.End)
	return true
}

func (p *Partition) setAnchor(f fingerprint, end int64) {
	p.anchor, p.anchorAt, p.anchorChanged = f, end, false
}

// accept takes entries that are known to continue the log.
func (p *Partition) accept(now time.Time, log Log, r Response, got entries, buf *batch.Buffers) (Step, error) {
	// Skipping to the source's log start empties a log that has open transactions.
	inTransaction := len(log.Open) > 0 && min(p.floor, got.base()) <= log.End
	if len(got.bytes) > 0 && inTransaction && p.hasOldTransaction(now, log) {
		safe := p.beforeLostMarker(now, log, got)
		if len(safe.bytes) == 0 {
			p.beginSearch(log, got)
			return Step{}, nil
		}
		got = safe
	}
	if !p.sourceLacksHistory(log) && !log.isEmpty() {
		if at, err := p.findLateHole(now, log, got.bytes, buf); err != nil {
			return Step{}, err
		} else if at != never {
			p.Stop(p.missedDeletions(at))
			return Step{}, nil
		}
	} else if !inTransaction { // the log keeps nothing that a missed deletion could affect
		p.history.markCaughtUp(r.AskedAt)
	}
	p.differed = never
	missed := log.End > 0 || p.followed
	p.phase, p.verified, p.followed, p.deleteBefore = following, true, true, p.sourceStart
	p.retry, p.suspectSince = mirror.Problem{}, time.Time{}
	switch {
	case len(got.bytes) > 0:
		p.appending = got.last
		p.noteCopy(r.AskedAt, log)
		return Step{SkipTo: min(p.floor, got.base()), Missed: missed, Append: got.bytes}, nil
	case p.floor > log.End && r.HighWatermark == p.floor:
		p.appending = fingerprint{}
		return Step{SkipTo: p.floor, Missed: missed}, nil
	case r.HighWatermark == log.End && p.probedAt == log.End:
		p.drainedAt = log.End
	}
	return Step{}, nil
}

// NoteAppend records that a Step has succeeded, and the log now ends at end. It may follow a Reset.
func (p *Partition) NoteAppend(end int64) {
	p.anchorAt, p.peeked, p.proven, p.search = never, fingerprint{}, false, nil
	if p.appending.size > 0 {
		p.setAnchor(p.appending, end)
		p.history.setLastStamp(p.appending.stampMs, p.contact)
	}
	if !p.fenced && p.phase == following {
		p.phase = unverified
	}
}

// NoteUnchanged records that a request sent at askedAt found the source unchanged since the last response.
func (p *Partition) NoteUnchanged(askedAt, at time.Time, log Log) {
	if at.After(p.contact) {
		p.contact = at
		if p.sourceEnd >= log.End {
			p.history.note(p.sourceEnd, askedAt, log.Committed)
		}
	}
}

// Drained reports whether the source, asked after Configure, had exactly the log's records.
func (p *Partition) Drained(log Log) bool { return p.drainedAt == log.End && p.sourceEnd <= log.End }

// Describe fills in what the partition knows of its source. If it was caught up less than slack ago, it has no lag.
func (p *Partition) Describe(now time.Time, log Log, slack time.Duration, s *mirror.Status) {
	s.SourceStart, s.SourceEnd, s.Stop, s.Retry, s.ContactAgeMs = p.sourceStart, p.sourceEnd, p.stop, p.retry, -1
	if !p.contact.IsZero() {
		s.ContactAgeMs = now.Sub(p.contact).Milliseconds()
	}
	if p.sourceEnd == log.Committed && now.Sub(p.contact) < slack {
		return
	}
	if age, known := p.age(now, log.Committed, p.history.lastStampMs); known {
		s.LagMs = max(age.Milliseconds(), 0)
	}
}

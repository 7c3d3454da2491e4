// Package isr holds the rules by which the leader of one partition decides what
// is committed.
//
// The leader of a partition keeps, for each follower, how far it has copied the
// log. From that follow three decisions, and nothing else in Weir takes them:
//
//   - the high watermark: the offset below which every member of the maximal
//     ISR holds every record. Consumers see only records below it.
//   - who should leave the in-sync replicas (ISR) because it has not caught up
//     within replica.lag.time.max.ms or is silent, and who may join them.
//   - whether the ISR is large enough to accept a write with acks=all.
//
// Under weir.min.insync.racks the last two obey package racks. A drained follower
// stays out of the ISR unless it is needed there (drain.go).
//
// The ISR itself is owned by the controller. The leader proposes a change
// (AlterPartition) and, while the proposal is in flight, assumes the worst of
// both outcomes: the maximal ISR is the committed ISR together with the
// replicas that a pending proposal would add. A change comes back by two roads,
// the answer to the proposal and the cluster image; both carry a partition
// epoch, and only a higher one is taken.
//
// Under steady writes a follower is always one round trip behind, so it would
// never reach a high watermark that ignores it. The high watermark therefore also
// waits for candidates: followers outside the ISR that keep up and may join it.
//
// A Leader is a plain value that is stepped: time is an argument, proposals are
// return values. It has no lock; its owner (package partition) guards it.
package isr

import (
	"cmp"
	"math"
	"slices"
	"time"

	"weir/internal/common/base/invariant"
	"weir/internal/node/metadata/racks"
)

// Assignment is what the controller has decided about a partition, as far as
// its leader needs it. Slices are shared with the cluster image and read-only.
type Assignment struct {
	Replicas       []int32
	ISR            []int32
	LeaderEpoch    int32
	PartitionEpoch int32
	// Joining has the replicas that a reassignment adds, and that are in neither the ISR nor the ELR.
	Joining []int32
	// Recovering is set after an unclean election (leaderRecoveryState 1) until
	// the leader proposes an ISR in the state RECOVERED.
	Recovering bool
	// Racks is the rule with which a leader epoch begins. SetRacks changes it.
	Racks racks.Rule
	// Drained has the replicas that are to stay out of the ISR, as a leader epoch begins. SetDrained changes them.
	Drained []int32
}

// Broker tells what the image knows of a broker that wants to join an ISR.
type Broker struct {
	Epoch        int64
	Fenced       bool
	ShuttingDown bool
	Contact      Contact
	Offline      bool // its replica of this partition
}

// Brokers looks a broker up in the leader's image; ok is false for an unknown
// one.
type Brokers func(id int32) (b Broker, ok bool)

// Member is one replica named in a proposal, with the broker epoch under which
// it was seen in sync (KIP-903); -1 when unknown.
type Member struct {
	ID    int32
	Epoch int64
}

// Proposal is an ISR the leader asks the controller to commit.
type Proposal struct {
	ISR            []Member
	LeaderEpoch    int32
	PartitionEpoch int32
	Recovered      bool
	// Changes says who joins and who leaves, for people.
	Changes []Change
}

// Change is one replica that joins the ISR, or leaves it because it has lacked
// records for so long.
type Change struct {
	ID      int32
	Joins   bool
	LogEnd  int64 // the follower's, -1 when it has not fetched from this leader
	Lacking time.Duration
	Silent  bool // it leaves early, because it does not fetch at all
	Drained bool // it leaves because its broker is drained
}

// progress is how far one follower has come.
//
// Invariant: start <= end <= the leader's log end at the time of the last fetch,
// or both are -1 when the follower has not fetched in this leader epoch.
type progress struct {
	id    int32
	start int64 // the follower's log start offset
	end   int64 // the follower's log end offset
	epoch int64 // broker epoch of the last fetch, -1 for fetches that carry none

	// caughtUp is the last time at which the follower held everything that the
	// leader held.
	caughtUp time.Time
	// lastFetch and leaderEndAtLastFetch serve the rule that a follower whose
	// fetch reaches what was the end at its previous fetch was caught up then.
	lastFetch            time.Time
	leaderEndAtLastFetch int64

	// removed is set from the follower's removal from the ISR until its next fetch.
	removed bool
	// keepsUp is set when the follower last advanced by all that the leader had for it.
	keepsUp bool

	timed timedAppend
}

// Leader is the leader's view of one partition in one leader epoch.
//
// Invariants: highWatermark <= logEnd; committed ISR ⊆ maximal ISR ⊆ replicas;
// the partition epoch never goes back.
type Leader struct {
	self int32
	a    Assignment

	// pending is the proposal in flight, nil when there is none.
	pending *Proposal
	maximal []int32 // committed ISR ∪ additions of pending
	// candidates are the followers outside the ISR that the high watermark waits for.
	candidates []*progress

	followers     []*progress
	logStart      int64
	logEnd        int64
	commitLimit   int64 // see SetCommitLimit
	epochStart    int64 // log end when this leader epoch began
	highWatermark int64
	minISR        int32
	racks         racks.Rule
	tooFewRacks   bool // the rule does not accept the committed ISR
	drained       []int32
	appends       int64 // in this leader epoch
}

// Start is the state in which a replica takes over leadership.
type Start struct {
	Self          int32
	Assignment    Assignment
	LogStart      int64
	LogEnd        int64
	HighWatermark int64
	MinISR        int32 // min.insync.replicas
	Now           time.Time
	CommitLimit   *int64 // see SetCommitLimit; nil: none
}

// NewLeader begins a leader epoch: the followers' positions are unknown, and
// each is given a full replica.lag.time.max.ms to show that it is in sync.
func NewLeader(s Start) *Leader {
	l := &Leader{
		self: s.Self, a: s.Assignment,
		followers: make([]*progress, 0, len(s.Assignment.Replicas)),
		logStart:  s.LogStart, logEnd: s.LogEnd, epochStart: s.LogEnd, commitLimit: math.MaxInt64,
		highWatermark: min(s.HighWatermark, s.LogEnd), minISR: s.MinISR, racks: s.Assignment.Racks,
		drained: s.Assignment.Drained,
	}
	if s.CommitLimit != nil {
		l.commitLimit = *s.CommitLimit
	}
	l.trackFollowers(s.Now)
	l.recomputeMaximal()
	l.advance()
	return l
}

// trackFollowers makes the followers agree with the replica list.
func (l *Leader) trackFollowers(now time.Time) {
	for _, id := range l.a.Replicas {
		if id != l.self && l.follower(id) == nil {
			p := &progress{id: id, start: -1, end: -1, epoch: -1}
			if slices.Contains(l.a.ISR, id) {
				p.caughtUp = now
			}
			l.followers = append(l.followers, p)
		}
	}
	l.followers = slices.DeleteFunc(l.followers, func(p *progress) bool { return !slices.Contains(l.a.Replicas, p.id) })
}

// follower returns nil for the leader itself, and for a broker without a replica.
func (l *Leader) follower(id int32) *progress {
	for _, p := range l.followers {
		if p.id == id {
			return p
		}
	}
	return nil
}

func (l *Leader) recomputeMaximal() {
	l.tooFewRacks = !l.racks.Accepts(l.a.ISR)
	l.maximal = append(l.maximal[:0], l.a.ISR...)
	if l.pending != nil {
		for _, m := range l.pending.ISR {
			if !slices.Contains(l.maximal, m.ID) {
				l.maximal = append(l.maximal, m.ID)
			}
		}
	}
}

// HighWatermark is the offset below which records are committed.
func (l *Leader) HighWatermark() int64 { return l.highWatermark }

// ISR is the committed ISR; shared and read-only.
func (l *Leader) ISR() []int32 { return l.a.ISR }

// InMaximalISR reports whether a replica is in the ISR, or has been proposed for it.
func (l *Leader) InMaximalISR(id int32) bool { return slices.Contains(l.maximal, id) }

// Assignment is what the controller last committed.
func (l *Leader) Assignment() Assignment { return l.a }

// InFlight tells whether p is the proposal that waits for the controller.
func (l *Leader) InFlight(p *Proposal) bool { return p != nil && l.pending == p }

// Need is how many replicas must be in sync for a write with acks=all:
// min(min.insync.replicas, replication factor). Joining replicas do not count, or adding one would stop writes.
func (l *Leader) Need() int { return min(int(l.minISR), len(l.a.Replicas)-len(l.a.Joining)) }

// keepJoining returns the joining replicas of a newer state that have never counted in this leader epoch. One that has
// left the ISR may be in the ELR, so nothing may be committed without it, but a proposal's response does not tell that.
func (l *Leader) keepJoining(a Assignment) []int32 {
	return slices.DeleteFunc(slices.Clone(a.Joining), func(id int32) bool {
		hasCounted := slices.Contains(l.a.Replicas, id) && !slices.Contains(l.a.Joining, id)
		return hasCounted || slices.Contains(a.ISR, id)
	})
}

// Enough reports whether the committed ISR satisfies Need and the rule about racks.
func (l *Leader) Enough() bool { return len(l.a.ISR) >= l.Need() && !l.tooFewRacks }

// SetMinISR takes a changed min.insync.replicas; the high watermark may move.
func (l *Leader) SetMinISR(n int32) (moved bool) {
	l.minISR = n
	return l.advance()
}

// SetCommitLimit keeps the high watermark from rising beyond an offset, because the leader has yet to flush the records there.
// Followers may fetch them meanwhile.
func (l *Leader) SetCommitLimit(offset int64) (moved bool) {
	rises := offset > l.commitLimit
	l.commitLimit = offset
	return rises && l.advance()
}

// Appended notes the leader's own log after an append, and tells whether the
// high watermark moved. Followers that had everything until now were caught up
// until now: an idle partition is not mentioned in fetches, so the last fetch
// says nothing about it.
func (l *Leader) Appended(logEnd int64, now time.Time) (moved bool) {
	if logEnd < l.logEnd { // apart, so that the arguments are not allocated for every append
		invariant.Check(false, "log end went back from %d to %d", l.logEnd, logEnd)
	}
	if logEnd > l.logEnd {
		for _, p := range l.followers {
			if p.end >= l.logEnd {
				p.caughtUp = later(p.caughtUp, now)
			}
		}
		l.timeAppend(logEnd, now)
	}
	l.logEnd = logEnd
	return l.advance()
}

// LogStart notes the leader's log start offset.
func (l *Leader) LogStart(off int64) { l.logStart = max(l.logStart, off) }

// LowWatermark is the lowest log start offset among the live followers that
// have fetched and the leader itself: what DeleteRecords waits for and answers.
func (l *Leader) LowWatermark(brokers Brokers) int64 {
	low := l.logStart
	for _, p := range l.followers {
		if b, ok := brokers(p.id); ok && !b.Fenced && p.start < low {
			low = p.start
		}
	}
	return low
}

// HighestStart returns the highest log start among the leader and the followers in the ISR.
func (l *Leader) HighestStart() int64 {
	highest := l.logStart
	for _, id := range l.a.ISR {
		if p := l.follower(id); p != nil {
			highest = max(highest, p.start)
		}
	}
	return highest
}

// SlowestFetch returns the lowest log end among the leader and the followers that have fetched in this epoch, alive or not.
func (l *Leader) SlowestFetch() int64 {
	slowest := l.logEnd
	for _, p := range l.followers {
		if p.end >= 0 {
			slowest = min(slowest, p.end)
		}
	}
	return slowest
}

// advance moves the high watermark to the smallest log end of the maximal ISR
// and the candidates, as far as the ISR is large enough. It never moves back.
func (l *Leader) advance() bool {
	if !l.Enough() {
		return false
	}
	to := min(l.logEnd, l.commitLimit)
	for _, id := range l.maximal {
		if id == l.self {
			continue
		}
		p := l.follower(id)
		if p == nil {
			return false
		}
		to = min(to, p.end)
	}
	for _, candidate := range l.candidates {
		to = min(to, candidate.end)
	}
	if to <= l.highWatermark {
		return false
	}
	l.highWatermark = to
	return true
}

// Fetch is one fetch of a follower, already validated against the log.
type Fetch struct {
	Follower    int32
	LeaderEpoch int32 // in which it was validated: truncations may lie between that and another one
	BrokerEpoch int64 // -1 for fetch versions that carry none
	Offset      int64 // the follower's log end: it asks for this offset next
	LogStart    int64
	Now         time.Time
}

// Fetched notes a follower's fetch and reports whether the high watermark, or the
// follower's log start offset and so perhaps the low watermark, moved.
// ok is false when the fetch comes from no replica of the partition, from a
// stale incarnation of it, or was validated in another leader epoch.
func (l *Leader) Fetched(f Fetch) (moved, ok bool) {
	p := l.follower(f.Follower)
	if p == nil || f.LeaderEpoch != l.a.LeaderEpoch || (f.BrokerEpoch >= 0 && f.BrokerEpoch < p.epoch) {
		return false, false
	}
	switch {
	case f.Offset >= l.logEnd:
		p.caughtUp = later(p.caughtUp, f.Now)
	case !p.lastFetch.IsZero() && f.Offset >= p.leaderEndAtLastFetch:
		p.caughtUp = later(p.caughtUp, p.lastFetch)
	}
	if f.Offset != p.end {
		p.keepsUp = p.end >= 0 && f.Offset >= p.leaderEndAtLastFetch
	}
	p.removed, moved = false, f.LogStart != p.start
	p.start, p.end, p.epoch = f.LogStart, f.Offset, f.BrokerEpoch
	p.lastFetch, p.leaderEndAtLastFetch = f.Now, l.logEnd
	return l.advance() || moved, true
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Holders lists the in-sync followers whose logs reach to offset, the furthest
// first: those that a consumer at offset may read from (KIP-392).
func (l *Leader) Holders(offset int64) []int32 {
	var out []int32
	for _, id := range l.a.ISR {
		if p := l.follower(id); p != nil && p.start <= offset && offset <= p.end {
			out = append(out, id)
		}
	}
	slices.SortStableFunc(out, func(a, b int32) int { return cmp.Compare(l.follower(b).end, l.follower(a).end) })
	return out
}

// Propose returns the ISR change that is due, or nil. The caller sends it and
// reports the outcome with Committed or Refused; until then Propose is silent.
// It also renews the candidates, so the high watermark may move.
func (l *Leader) Propose(now time.Time, maxLag time.Duration, brokers Brokers) *Proposal {
	spare := l.listSpare(func(id int32) bool {
		b, _ := brokers(id)
		return b.Contact == Silent || l.outOfSync(id, now, maxLag)
	})
	l.chooseCandidates(now, maxLag, brokers, spare)
	defer l.advance() // after the proposal, whose new members must not fall below the high watermark
	if l.pending != nil {
		return nil
	}
	var leaving, joining []int32
	silent := l.silentFollowers(brokers)
	for _, id := range l.a.ISR {
		leavesEarly := slices.Contains(silent, id) || slices.Contains(spare, id)
		if id != l.self && (l.outOfSync(id, now, maxLag) || leavesEarly) {
			leaving = append(leaving, id)
		}
	}
	for _, id := range l.a.Replicas {
		if l.eligible(id, now, maxLag, brokers) && l.reached(id) && !slices.Contains(spare, id) {
			joining = append(joining, id)
		}
	}
	if leaving = l.keepRacks(leaving, joining, brokers); len(leaving)+len(joining) == 0 && !l.a.Recovering {
		return nil
	}
	var keep []Member
	var changes []Change
	for _, id := range slices.Concat(l.a.ISR, joining) {
		leaves := slices.Contains(leaving, id)
		if leaves || slices.Contains(joining, id) {
			c := l.change(id, !leaves, now)
			c.Silent, c.Drained = slices.Contains(silent, id), slices.Contains(spare, id)
			changes = append(changes, c)
		}
		if !leaves {
			keep = append(keep, l.member(id, brokers))
		}
	}
	slices.SortFunc(keep, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	l.pending = &Proposal{ISR: keep, LeaderEpoch: l.a.LeaderEpoch, PartitionEpoch: l.a.PartitionEpoch, Recovered: true, Changes: changes}
	l.recomputeMaximal()
	return l.pending
}

func (l *Leader) change(id int32, joins bool, now time.Time) Change {
	c := Change{ID: id, Joins: joins, LogEnd: -1}
	if p := l.follower(id); p != nil {
		c.LogEnd, c.Lacking = p.end, now.Sub(p.caughtUp)
	}
	return c
}

func (l *Leader) member(id int32, brokers Brokers) Member {
	if id == l.self {
		if b, ok := brokers(id); ok {
			return Member{ID: id, Epoch: b.Epoch}
		}
		return Member{ID: id, Epoch: -1}
	}
	return Member{ID: id, Epoch: l.follower(id).epoch}
}

// outOfSync: the follower lacks records and has lacked some for too long.
func (l *Leader) outOfSync(id int32, now time.Time, maxLag time.Duration) bool {
	p := l.follower(id)
	return p == nil || (p.end != l.logEnd && now.Sub(p.caughtUp) > maxLag)
}

// eligible reports whether a follower outside the ISR may join once it has reached the
// high watermark. The incarnation that fetched must be registered, unfenced and staying.
func (l *Leader) eligible(id int32, now time.Time, maxLag time.Duration, brokers Brokers) bool {
	p := l.follower(id)
	if p == nil || slices.Contains(l.a.ISR, id) {
		return false
	}
	// Below min.insync.replicas the high watermark stands still, so a stuck follower
	// reaches it too. It would join and be removed again without end.
	if p.removed || l.outOfSync(id, now, maxLag) {
		return false
	}
	b, ok := brokers(id)
	return ok && !b.Fenced && !b.ShuttingDown && !b.Offline && b.Contact != Silent && (p.epoch < 0 || p.epoch == b.Epoch)
}

func (l *Leader) chooseCandidates(now time.Time, maxLag time.Duration, brokers Brokers, spare []int32) {
	l.candidates = l.candidates[:0]
	for _, id := range l.a.Replicas {
		if p := l.follower(id); l.eligible(id, now, maxLag, brokers) && p.keepsUp && !slices.Contains(spare, id) {
			l.candidates = append(l.candidates, p)
		}
	}
}

// reached reports whether the follower can lack no committed record, and has stored the log start: as leader it would
// otherwise serve deleted records. Old fetch versions report no log start.
func (l *Leader) reached(id int32) bool {
	p := l.follower(id)
	return p != nil && p.end >= l.highWatermark && p.end >= l.epochStart && (p.start < 0 || p.start >= l.logStart)
}

// Wants tells whether a follower outside the ISR has come far enough to join it
// or to be a candidate, so that Propose should be called soon.
func (l *Leader) Wants(follower int32) bool {
	if l.pending != nil || slices.Contains(l.a.ISR, follower) {
		return false
	}
	if slices.Contains(l.listSpareIfHealthy(), follower) {
		return false
	}
	p := l.follower(follower)
	return p != nil && p.keepsUp || l.reached(follower)
}

// Committed takes a state committed by the controller, from the answer to a
// proposal or from the image. A stale one is ignored (false). The leader epoch
// must be this Leader's: a new leader epoch needs a new Leader.
//
// The answer to a proposal that ends a reassignment comes before the image that
// tells the new replica list, with the same partition epoch: then only the list is
// taken.
func (l *Leader) Committed(a Assignment, now time.Time) (taken, moved bool) {
	invariant.Check(a.LeaderEpoch == l.a.LeaderEpoch, "state of leader epoch %d given to the leader of epoch %d", a.LeaderEpoch, l.a.LeaderEpoch)
	switch {
	case a.PartitionEpoch > l.a.PartitionEpoch:
		for _, id := range l.maximal {
			if p := l.follower(id); p != nil && !slices.Contains(a.ISR, id) {
				p.removed, p.keepsUp = true, false
			}
		}
		a.Joining = l.keepJoining(a)
		l.a, l.pending = a, nil
	case a.PartitionEpoch == l.a.PartitionEpoch && !slices.Equal(a.Replicas, l.a.Replicas):
		l.a.Replicas, l.a.Joining = a.Replicas, l.keepJoining(a)
	default:
		return false, false
	}
	l.candidates = nil // the next Propose chooses among the new replicas
	l.trackFollowers(now)
	l.recomputeMaximal()
	return true, l.advance()
}

// Refused ends a proposal that the controller has not committed and never will. A
// proposal whose outcome is unknown (time-out) must be sent again, not refused: it
// may have been committed. The high watermark no longer waits for the refused members.
func (l *Leader) Refused() {
	for _, p := range l.candidates {
		p.keepsUp = false
	}
	l.pending, l.candidates = nil, nil
	l.recomputeMaximal()
	l.advance()
}

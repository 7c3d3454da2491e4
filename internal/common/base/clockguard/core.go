// Package clockguard decides how far a node may trust its wall clock when it deletes by time.
//
// The evidence is the monotonic clock and the timestamps of metadata batches, which the active controller writes.
// Two clocks agree if they differ by at most a tolerance.
//
//	state        begins when the wall clock                  ends                                  deletion time
//	Stepped      moves against the monotonic clock           when it returns, or after the hold    stands still
//	Skewed       disagrees with the last other controller    when they agree, or after MaxHold     the earlier clock
//	             whose fresh batches this node has seen      without a fresh batch
//	Unconfirmed  disagrees at start with the newest batch    with a controller's fresh batches,    runs on from that batch
//	             (a long stop looks like a wrong clock)      or after the hold
//
// A node's own earlier batches can put its clock in doubt, but cannot confirm it. While the newest batch is one of those, the
// clock is also Unconfirmed unless it agrees with the newest batch of another node, for at most MaxHold. The deletion time runs
// on from that batch; without one, nothing is old enough.
//
// The hold is the size of the difference, at most MaxHold. A step onto another node's time is a correction and is not held,
// unless some batch agreed with the old time within MaxHold: clocks that step together may share one bad time server.
//
// Core is the pure rules, in milliseconds. Guard adds the clock, a lock and the log.
package clockguard

import (
	"cmp"
	"slices"
	"time"
)

// State is the verdict on a node's wall clock.
type State string

// The states are described in the package comment.
const (
	Trusted     State = "trusted"
	Unconfirmed State = "unconfirmed"
	Skewed      State = "skewed"
	Stepped     State = "stepped"
)

// Suspended reports whether the wall clock has jumped or differs, so that it does not decide deletions alone.
func (s State) Suspended() bool { return s == Skewed || s == Stepped }

const (
	// DefaultMaxSkew is the default tolerance.
	DefaultMaxSkew = 5 * time.Minute
	// MaxHold bounds every suspension that no fresh evidence renews.
	MaxHold = 24 * time.Hour
	// NoAuthor stands for the writer of a batch from an earlier leadership of another process.
	NoAuthor int32 = -1
	// FormerSelf stands for the writer of a batch that an earlier process of this node may have written, if there are other voters.
	FormerSelf int32 = -2

	maxHoldMs = int64(MaxHold / time.Millisecond)
	// Batches are fresh if their timestamps keep pace with the monotonic clock for a while, which those of a backlog do not.
	freshSpanMs   = 2000
	freshJitterMs = 1000
	// An active controller hears no other clock. If its own is in doubt it resigns after a while, and then rarely.
	firstResignMs = 10 * 60_000
	nextResignMs  = 60 * 60_000
	maxSteps      = 64
)

// Moment is one reading of this node's clocks, with the tolerance in force.
type Moment struct{ MonoMs, WallMs, MaxSkewMs int64 }

func (m Moment) offset() int64          { return m.WallMs - m.MonoMs }
func (m Moment) agrees(a, b int64) bool { return abs(a-b) <= m.MaxSkewMs }

// reading is another clock. Its offset from the monotonic clock tells its time at any later moment.
type reading struct {
	node         int32
	offset, atMs int64
}

// step is a step of the wall clock that is still held.
type step struct{ before, after, atMs, untilMs int64 }

// Verdict is what a Core concludes at one moment.
type Verdict struct {
	State State `json:"state"`
	// WallMs is the wall clock. DeletionMs <= WallMs <= StampMs.
	WallMs     int64 `json:"wallMs"`
	DeletionMs int64 `json:"deletionMs"`
	StampMs    int64 `json:"stampMs"`
	// AheadMs is by how much the wall clock is ahead of the clock that it disagrees with; negative if it is behind.
	AheadMs int64 `json:"aheadMs"`
	// Controller is the node that it disagrees with while Skewed.
	Controller int32 `json:"controller"`
	// RemainingMs is what is left of the hold while Stepped or Unconfirmed.
	RemainingMs int64 `json:"remainingMs"`
}

// Core holds the evidence. Moments must be given in the order of their monotonic readings.
type Core struct {
	self     int32
	startMs  int64
	offset   int64 // of the wall clock at the start or after its last step
	steps    []step
	sawBatch bool

	history   *reading // the newest batch that this process did not write; nil once there has been a peer
	witness   *reading // the newest batch of another node
	candidate *reading // the first of a run of batches that may prove fresh
	peer      *reading
	heardPeer bool
	vouchedMs int64 // until then another node's batch speaks for the wall clock

	skewed   bool
	earliest int64 // the lowest offset of either clock since the skew began
	resignMs int64
	doubting bool // resignMs is set
}

// NewCore starts to watch the clock of node self.
func NewCore(self int32, m Moment) *Core {
	return &Core{self: self, startMs: m.MonoMs, offset: m.offset(), vouchedMs: m.MonoMs}
}

// ObserveBatch takes the timestamp of a committed metadata batch, in the order of the log.
func (c *Core) ObserveBatch(m Moment, author int32, timestampMs int64) {
	c.observeWall(m)
	c.sawBatch = true
	if author == c.self || timestampMs <= 0 {
		return
	}
	r := &reading{node: author, offset: timestampMs - m.MonoMs, atMs: m.MonoMs}
	if m.agrees(r.offset, m.offset()) {
		c.vouchedMs = m.MonoMs + maxHoldMs
	}
	if !c.heardPeer {
		c.history = r
	}
	if author == FormerSelf {
		return
	}
	c.witness = r
	switch first := c.candidate; {
	case author == NoAuthor:
	case first == nil || first.node != author || abs(r.offset-first.offset) > freshJitterMs:
		c.candidate = r
	case r.atMs-first.atMs >= freshSpanMs:
		c.peer, c.heardPeer, c.history = r, true, nil
	}
}

// observeWall drops evidence that has expired and notes a step of the wall clock.
func (c *Core) observeWall(m Moment) {
	if c.peer != nil && m.MonoMs-c.peer.atMs >= maxHoldMs {
		c.peer = nil
	}
	c.steps = slices.DeleteFunc(c.steps, func(s step) bool { return m.MonoMs >= s.untilMs || m.agrees(s.before, s.after) })
	before, after := c.offset, m.offset()
	if m.agrees(before, after) {
		return
	}
	c.offset = after
	if i := slices.IndexFunc(c.steps, func(s step) bool { return m.agrees(s.before, after) }); i >= 0 {
		c.steps = c.steps[:i]
		return
	}
	if w := cmp.Or(c.peer, c.history); w != nil && m.agrees(w.offset, after) && m.MonoMs >= c.vouchedMs {
		c.steps = nil
		return
	}
	s := step{before: before, after: after, atMs: m.MonoMs, untilMs: m.MonoMs + min(abs(after-before), maxHoldMs)}
	if len(c.steps) == maxSteps { // the newest one stands for both
		last := &c.steps[maxSteps-1]
		last.after, last.untilMs = after, max(last.untilMs, s.untilMs)
		return
	}
	c.steps = append(c.steps, s)
}

// Judge returns the verdict at m.
func (c *Core) Judge(m Moment) Verdict {
	c.observeWall(m)
	v := Verdict{State: Trusted, WallMs: m.WallMs, DeletionMs: m.WallMs, StampMs: m.WallMs, Controller: NoAuthor}
	doubt := func(state State, offset, deletionMs int64) {
		v.State, v.AheadMs = state, m.offset()-offset
		v.DeletionMs, v.StampMs = min(v.DeletionMs, deletionMs), max(v.StampMs, m.MonoMs+offset)
	}
	if !c.sawBatch {
		v.State, v.DeletionMs = Unconfirmed, 0
	}
	if h := c.history; h != nil && !m.agrees(h.offset, m.offset()) {
		if left := c.startMs + min(abs(m.offset()-h.offset), maxHoldMs) - m.MonoMs; left > 0 {
			doubt(Unconfirmed, h.offset, m.MonoMs+h.offset)
			v.RemainingMs = left
		}
	}
	if left := c.startMs + maxHoldMs - m.MonoMs; left > 0 && c.lacksWitness(m) {
		var deletionMs int64
		if c.witness != nil {
			deletionMs = m.MonoMs + c.witness.offset
		}
		v.State, v.DeletionMs, v.RemainingMs = Unconfirmed, min(v.DeletionMs, deletionMs), left
	}
	wasSkewed := c.skewed
	if c.skewed = c.peer != nil && !m.agrees(c.peer.offset, m.offset()); c.skewed {
		// A skew can last for months, so deletion goes on. That is safe if either clock was ever right.
		earlier := min(m.offset(), c.peer.offset)
		if !wasSkewed || earlier < c.earliest {
			c.earliest = earlier
		}
		doubt(Skewed, c.peer.offset, m.MonoMs+c.earliest)
		v.Controller = c.peer.node
	}
	for _, s := range slices.Backward(c.steps) { // so that AheadMs counts from before the first step
		doubt(Stepped, s.before, s.atMs+min(s.before, s.after))
		v.RemainingMs = max(v.RemainingMs, s.untilMs-m.MonoMs)
	}
	return v
}

// lacksWitness reports whether the newest batch may be this node's own and no other node's batch agrees with the wall clock.
func (c *Core) lacksWitness(m Moment) bool {
	return c.history != nil && c.history.node == FormerSelf && (c.witness == nil || !m.agrees(c.witness.offset, m.offset()))
}

// ShouldResign reports whether this node should give up the quorum's leadership now, in order to hear another clock.
// leading says whether it leads a quorum that has other voters.
func (c *Core) ShouldResign(m Moment, leading bool) bool {
	confirmed := c.Judge(m).State == Trusted || c.peer != nil && !c.skewed
	switch {
	case confirmed:
		c.doubting = false
	case !leading:
		c.resignMs = max(c.resignMs, m.MonoMs+firstResignMs)
	case !c.doubting:
		c.doubting, c.resignMs = true, m.MonoMs+firstResignMs
	case m.MonoMs >= c.resignMs:
		c.resignMs = m.MonoMs + nextResignMs
		return true
	}
	return false
}

func abs(n int64) int64 { return max(n, -n) }

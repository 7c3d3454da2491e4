package classic

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/notice"
)

// State is a group's state as clients see it.
type State uint8

// The reported states.
const (
	Empty State = iota
	PreparingRebalance
	CompletingRebalance
	Stable
)

// String returns the state's name in the protocol.
func (s State) String() string {
	return [...]string{"Empty", "PreparingRebalance", "CompletingRebalance", "Stable"}[s]
}

// phase is what a group waits for.
type phase uint8

const (
	empty     phase = iota // a first member
	gathering              // more first members
	rejoining              // the group to be complete
	assigning              // the leader's assignment to be committed
	stable                 // nothing
)

// State returns the reported state of the group's phase.
func (g *Group) State() State {
	return [...]State{
		empty: Empty, gathering: PreparingRebalance, rejoining: PreparingRebalance, assigning: CompletingRebalance, stable: Stable,
	}[g.phase]
}

// event is a change of membership that the phase reacts to.
type event struct {
	kind   eventKind
	member string
	reason *string // what the client gave, for the log
}

type eventKind string

const (
	joined             eventKind = "joined"
	rejoined           eventKind = "joined again"
	replaced           eventKind = "replaced a static member"
	left               eventKind = "left"
	memberExpired      eventKind = "timed out"
	reservationExpired eventKind = "never joined"
)

// String describes the event for the log.
func (e event) String() string {
	text := "member " + e.member + " " + string(e.kind)
	if e.reason != nil && *e.reason != "" {
		text += fmt.Sprintf(" (client's reason: %.255q)", *e.reason)
	}
	return text
}

// react moves the group to the phase that follows an event.
func (g *Group) react(s *Step, e event) {
	switch g.phase {
	case empty:
		if e.kind == joined {
			g.gather(s, e.String())
		}
	case gathering:
		if e.kind == joined {
			g.grew = true
		} else if (e.kind == memberExpired || e.kind == reservationExpired) && g.complete() {
			g.close(s)
		}
	case rejoining:
		if g.complete() {
			g.close(s)
		}
	case assigning, stable:
		if e.kind != reservationExpired {
			g.rejoin(s, e.String())
		}
	}
}

// deadlinePassed ends or extends the wait of the current phase.
func (g *Group) deadlinePassed(s *Step) {
	switch g.phase {
	case empty: // has no deadline
	case gathering:
		if remaining := g.gatherLimit.Sub(s.Now); g.grew && remaining > 0 {
			g.grew = false
			g.setDeadline(s, min(s.Config.InitialDelay, remaining))
		} else {
			g.close(s)
		}
	case rejoining:
		g.close(s)
	case assigning, stable:
		for m := range g.members.all() {
			if m.owesSync {
				g.removeSlow(s, m, "it did not send SyncGroup in time")
			}
		}
		g.rejoin(s, "not every member sent SyncGroup in time")
	}
}

func (g *Group) complete() bool { return g.members.joined == g.members.size() && len(g.reserved) == 0 }

// enter is the only place where a running group changes its phase.
func (g *Group) enter(s *Step, p phase) {
	before := g.State()
	if g.phase = p; g.State() != before {
		g.sinceMs = s.Wall.StampMs(s.Now)
	}
	g.watch(s)
}

func (g *Group) setDeadline(s *Step, after time.Duration) {
	s.Timers.Set(g.timer(phaseDeadline, ""), s.Now.Add(after))
}

func (g *Group) gather(s *Step, why string) {
	g.note(s, "waiting for first members: %s", why)
	g.why, g.grew, g.gatherLimit = why, false, s.Now.Add(g.members.rebalanceTimeout())
	g.enter(s, gathering)
	g.setDeadline(s, s.Config.InitialDelay)
}

// rejoin ends the current generation, from assigning or stable.
func (g *Group) rejoin(s *Step, why string) {
	g.note(s, "generation %d ends: %s", g.generation, why)
	s.Notices = append(s.Notices, notice.New(notice.GroupRebalancing, g.ID, "generation", g.generation, "cause", why))
	if g.phase == assigning {
		g.releaseSyncs(s, kerr.RebalanceInProgress)
	}
	g.why = why
	g.enter(s, rejoining)
	if g.complete() {
		g.close(s)
		return
	}
	g.setDeadline(s, g.members.rebalanceTimeout())
	g.tellMissing(s)
}

// close stops waiting for joins and goes on with the members that remain.
func (g *Group) close(s *Step) {
	for m := range g.members.all() {
		if m.join == nil && m.InstanceID == nil {
			g.removeSlow(s, m, "it did not rejoin in time")
		}
	}
	switch {
	case g.members.size() == 0:
		g.becomeEmpty(s)
	case g.members.joined == 0: // only absent static members, none of which can assign
		g.enter(s, rejoining)
		g.setDeadline(s, max(g.members.rebalanceTimeout(), time.Second))
	default:
		g.startGeneration(s)
	}
}

func (g *Group) becomeEmpty(s *Step) {
	g.generation++
	g.setProtocol(nil)
	g.enter(s, empty)
	s.Timers.Cancel(g.timer(phaseDeadline, ""))
	g.note(s, "generation %d has no members", g.generation)
	s.Record = g.Stored() // if the write fails, the members of the older record expire after the next load
}

func (g *Group) startGeneration(s *Step) {
	for m := g.members.first; g.members.leader.join == nil; m = m.next {
		g.members.leader = m
	}
	g.generation++
	g.setProtocol(new(g.members.vote()))
	g.enter(s, assigning)
	g.note(s, "generation %d starts: %d members, protocol %q, leader %s", g.generation, g.Size(), *g.protocol, g.leaderID())
	for m := range g.members.all() {
		if w := g.members.swapJoin(m, nil); w != nil {
			s.answer(w, g.joinResponse(m))
		}
		m.newcomer = false
		g.members.setOwesSync(m, true)
		g.renewSession(s, m)
	}
	g.setDeadline(s, g.members.rebalanceTimeout())
}

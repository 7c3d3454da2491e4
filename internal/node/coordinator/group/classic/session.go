package classic

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/notice"
)

// newcomerTimeout is how long an admitted member may wait for its first generation. Its client may be long gone.
const newcomerTimeout = 5 * time.Minute

func (g *Group) expireAfter(s *Step, id string, d time.Duration) {
	s.Timers.Set(g.timer(session, id), s.Now.Add(d))
}

func (g *Group) renewSession(s *Step, m *Member) { g.expireAfter(s, m.ID, ms(m.SessionTimeout)) }

// ExtendSessions gives the members of a loaded group more time for their first request.
func (g *Group) ExtendSessions(s *Step, atLeast time.Duration) {
	for m := range g.members.all() {
		g.expireAfter(s, m.ID, max(ms(m.SessionTimeout), atLeast))
	}
}

func (g *Group) sessionEnded(s *Step, id string) {
	switch m := g.members.byID[id]; {
	case g.unreserve(s, id):
		g.note(s, "member id %s was issued but never used", id)
		g.react(s, event{kind: reservationExpired, member: id})
	case m == nil: // the timer of an earlier group with this id
	case m.newcomer || m.join == nil && m.sync == nil: // a member cannot send heartbeats while its request is held
		g.Expire(s, m)
	}
}

// Expire ends a member's session.
func (g *Group) Expire(s *Step, m *Member) {
	g.reportMember(s, notice.GroupMemberExpired, m, "session_timeout_ms", m.SessionTimeout)
	g.remove(s, m, "its session timed out")
	g.react(s, event{kind: memberExpired, member: m.ID})
}

func (g *Group) reserve(s *Step, id string, timeout time.Duration) {
	if g.reserved == nil {
		g.reserved = map[string]bool{}
	}
	g.reserved[id] = true
	g.reservedBytes += int64(reservedBytes + len(id))
	g.expireAfter(s, id, timeout)
}

// unreserve forgets a reserved id and reports whether it was one.
func (g *Group) unreserve(s *Step, id string) bool {
	if !g.reserved[id] {
		return false
	}
	delete(g.reserved, id)
	g.reservedBytes -= int64(reservedBytes + len(id))
	s.Timers.Cancel(g.timer(session, id))
	return true
}

func (g *Group) reportMember(s *Step, kind notice.Kind, m *Member, attrs ...any) {
	s.Notices = append(s.Notices, notice.New(kind, g.ID, append(attrs, "member", m.ID, "client_id", m.ClientID, "host", m.ClientHost)...))
}

// removeSlow removes a member that has missed the rebalance timeout.
func (g *Group) removeSlow(s *Step, m *Member, why string) {
	g.reportMember(s, notice.GroupMemberSlow, m, "cause", why, "rebalance_timeout_ms", m.RebalanceTimeout)
	g.remove(s, m, why)
}

// remove takes a member out of the group. The caller decides how the phase reacts.
func (g *Group) remove(s *Step, m *Member, why string) {
	g.note(s, "member %s removed: %s", m.ID, why)
	if w := g.members.swapJoin(m, nil); w != nil {
		s.failJoin(w, "", kerr.UnknownMemberID)
	}
	s.Timers.Cancel(g.timer(session, m.ID))
	g.members.remove(m)
}

// RemoveAll empties the group. Its members learn that they are unknown, and join again.
func (g *Group) RemoveAll(s *Step, why string) {
	for _, m := range g.Members() {
		g.remove(s, m, why)
		g.failHeld(s, m, kerr.UnknownMemberID)
	}
	g.becomeEmpty(s)
}

// Leave handles LeaveGroup and returns the entries of its response.
func (g *Group) Leave(s *Step, entries []kmsg.LeaveGroupRequestMember) []kmsg.LeaveGroupResponseMember {
	out := make([]kmsg.LeaveGroupResponseMember, len(entries))
	var last event
	for i, e := range entries {
		out[i].MemberID, out[i].InstanceID = e.MemberID, e.InstanceID
		id := e.MemberID
		if m := g.members.instance(e.InstanceID); m != nil && id == "" {
			id = m.ID
		}
		if !g.unreserve(s, id) {
			m, err := g.members.identify(id, e.InstanceID)
			if err != nil {
				out[i].ErrorCode = err.Code
				continue
			}
			g.remove(s, m, "LeaveGroup named it")
		}
		last = event{left, id, e.Reason}
	}
	if last.kind == left {
		g.react(s, last)
	}
	return out
}

// failHeld fails the member's held requests.
func (g *Group) failHeld(s *Step, m *Member, err *kerr.Error) {
	if w := g.members.swapJoin(m, nil); w != nil {
		s.failJoin(w, m.ID, err)
	}
	if m.sync != nil {
		s.failSync(m.sync, err)
		m.sync = nil
	}
}

// Abandon fails all held requests of a group that lives on. A member whose session ran out while it waited gets a new
// one, or it would never expire.
func (g *Group) Abandon(s *Step, err *kerr.Error) {
	for m := range g.members.all() {
		g.failHeld(s, m, err)
		if _, running := s.Timers.Get(g.timer(session, m.ID)); !running {
			g.renewSession(s, m)
		}
	}
}

// Waiters fails all held requests of a group that is being discarded, and returns their responses.
func (g *Group) Waiters(err *kerr.Error) []Answer {
	var s Step
	for m := range g.members.all() {
		g.failHeld(&s, m, err)
	}
	return s.Answers
}

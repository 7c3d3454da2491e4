package consumer

import (
	"weir/internal/common/base/notice"
	"weir/internal/common/base/sorted"
)

// Load starts the timers of a group that this node has begun to coordinate.
func (g *Group) Load(s *Step) {
	for id, m := range sorted.All(g.members) {
		s.setTimer(MemberSession, g, id, s.Settings.Session)
		if m.mustRevoke() {
			s.setTimer(MemberRevoke, g, id, ms(m.RebalanceTimeout))
		}
	}
}

func (m *Member) mustRevoke() bool { return m.State == Unrevoked && m.Classic == nil && !m.away() }

// Due returns the members to remove because a timer has expired: its member, unless that has moved on since.
func (g *Group) Due(s *Step, kind TimerKind, id string) []*Member {
	var missed string
	cause := notice.GroupMemberSlow
	m := g.Member(id)
	switch {
	case m == nil:
		return nil
	case kind == MemberSession:
		missed, cause = "send a heartbeat", notice.GroupMemberExpired
	case kind == MemberRevoke && m.mustRevoke():
		missed = "revoke its partitions"
	case kind == MemberJoin && m.Classic != nil:
		missed = "rejoin"
	case kind == MemberSync && m.Classic != nil:
		missed = "send SyncGroup"
	default:
		return nil
	}
	s.note("group %s: removing member %s, which did not %s in time", g.ID, id, missed)
	s.Notices = append(s.Notices, notice.New(cause, g.ID, "cause", "it did not "+missed+" in time", "member", id, "client_id", m.ClientID, "host", m.ClientHost))
	return []*Member{m}
}

// Downgrades reports whether the group becomes a classic one without these members.
func (g *Group) Downgrades(s *Step, out []*Member) bool {
	classics := g.classic
	for _, m := range out {
		if m.Classic != nil {
			classics--
		}
	}
	return s.Config.mayDowngrade(g.Size()-len(out), classics)
}

// Members returns all members, ordered by their ids.
func (g *Group) Members() (all []*Member) {
	for _, m := range sorted.All(g.members) {
		all = append(all, m)
	}
	return all
}

// Remove takes distinct members out of a group that stays a consumer group.
func (g *Group) Remove(s *Step, out []*Member) {
	d := draft{g, s}
	var unused []string
	for _, m := range out {
		d.deleteMember(m.ID)
		s.cancelTimers(g, m.ID)
		if !d.UsesPattern(m.regex()) {
			unused = append(unused, m.regex())
		}
	}
	for _, pattern := range unused {
		d.deleteIfUnused(pattern)
	}
	d.raiseEpoch("members were removed")
	if d.Size() == 0 { // there are no targets to compute, and the next member need not wait for the assignment interval
		d.apply(targetEpochRecord(d.ID, d.Epoch, 0))
	}
}

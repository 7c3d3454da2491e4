package group

import (
	"fmt"

	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/coordinator/group/streams"
)

// FindConsumer reports whether a group has a consumer with a member id, and whether that is a static member. The
// members of other protocols, such as Kafka Connect's workers, are no consumers.
func (c *Core) FindConsumer(s *State, id, member string) (found, static bool) {
	if g := s.Consumer(id); g != nil {
		m := g.Member(member)
		return m != nil, m != nil && m.InstanceID != nil
	}
	if g := s.Streams(id); g != nil {
		return g.FindMember(member)
	}
	if g := c.soft.groups[id]; g != nil && g.ProtocolType() == classic.Consumer {
		m := g.Member(member)
		return m != nil, m != nil && m.InstanceID != nil
	}
	return false, false
}

// Evict ends the session of a dynamic consumer that has disconnected. It leaves all other members alone.
func (c *Core) Evict(s Step, id, member string) Result {
	var r Result
	found, static := c.FindConsumer(s.State, id, member)
	if !found || static {
		return r
	}
	const note = "group %s: member %s closed its connections and did not return (weir.group.disconnect.timeout.ms)"
	r.Notes = []string{fmt.Sprintf(note, id, member)}
	switch {
	case s.State.Consumer(id) != nil:
		c.soft.members.Set(consumer.Timer{Kind: consumer.MemberSession, Group: id, Member: member}, s.Now)
	case s.State.Streams(id) != nil:
		c.soft.streams.timers.Set(streams.Timer{Kind: streams.Session, Group: id, Member: member}, s.Now)
	default: // the timer would spare a member that died while its request was held
		g, st := c.soft.groups[id], c.step(s)
		g.Expire(st, g.Member(member))
		r.take(c, id, st)
	}
	return r
}

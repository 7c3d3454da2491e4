package consumer

import "github.com/twmb/franz-go/pkg/kerr"

// identity is who a request claims to come from.
type identity struct {
	id       string
	instance *string
}

// find returns the member that sent a request other than a join.
func (g *Group) find(who identity) (*Member, *Error) {
	if who.instance == nil {
		if m := g.Member(who.id); m != nil {
			return m, nil
		}
		return nil, refuse(kerr.UnknownMemberID, "Member %s is not a member of group %s.", who.id, g.ID)
	}
	switch m := g.staticMember(who.instance); {
	case m == nil:
		return nil, refuse(kerr.UnknownMemberID, "Instance id %s is unknown.", *who.instance)
	case m.ID != who.id:
		return nil, refuse(kerr.FencedInstanceID, "Static member %s with instance id %s was fenced by member %s.", who.id, *who.instance, m.ID)
	default:
		return m, nil
	}
}

// claim is how much a request may do to become a member.
type claim uint8

const (
	claimNothing claim = iota // the sender must be a member already
	claimVacant               // it may join, and take over an instance whose member is away or classic
	claimAny                  // it may join, and take over any instance
)

// identify returns the member that an update continues, which is blank if the sender is new, and whether that is a takeover.
func (g *Group) identify(who identity, c claim) (m *Member, takeover bool, err *Error) {
	if c == claimNothing {
		m, err = g.find(who)
		return m, false, err
	}
	holder := g.staticMember(who.instance)
	if holder == nil {
		return g.orNew(who.id), false, nil
	}
	isInUse := !holder.away() && holder.Classic == nil
	if isInUse && who.id == holder.ID { // it has been fenced, or has missed the response to its join
		return holder, false, nil
	}
	isOther := who.id != holder.ID && g.Member(who.id) != nil
	if isOther || c == claimVacant && isInUse {
		return nil, false, refuse(kerr.UnreleasedInstanceID,
			"Static member %s with instance id %s cannot join the group because the instance id is owned by %s member.",
			who.id, *who.instance, holder.ID)
	}
	return holder, true, nil
}

// checkSize refuses a new member id in a full group.
func (g *Group) checkSize(s *Step, id string) *Error {
	if g.Size() >= s.Config.MaxSize && g.Member(id) == nil {
		return refuse(kerr.GroupMaxSizeReached, "The consumer group has reached its maximum capacity of %d members.", s.Config.MaxSize)
	}
	return nil
}

// away reports whether a static member has left and its partitions are kept for its successor.
func (m *Member) away() bool { return m.Epoch == StaticLeaveEpoch }

package streams

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
)

// Static members: an instance id keeps its tasks while the application restarts.

// claim says that a member has an instance id. Only a compacted log gives one to two members.
type claim struct{ instance, member string }

func (a claim) compare(b claim) int {
	return cmp.Or(cmp.Compare(a.instance, b.instance), cmp.Compare(a.member, b.member))
}

// moveClaim updates the claims of Apply's working copy for a member whose instance id was old.
func (g *Group) moveClaim(id string, old, instance *string) {
	if sameText(old, instance) {
		return
	}
	if old != nil {
		g.claims = g.claims.Delete(claim{*old, id})
	}
	if instance != nil {
		g.claims = g.claims.Set(claim{*instance, id}, struct{}{})
	}
}

func sameText(a, b *string) bool { return a == b || a != nil && b != nil && *a == *b }

func (m *member) instance() *string {
	if m.meta == nil {
		return nil
	}
	return m.meta.InstanceID
}

// holder returns the member that has a request's instance id, or nil. The sender has priority.
func (g *Group) holder(q *request) (m *member) {
	if q.InstanceID == nil {
		return nil
	}
	if own := g.member(q.MemberID); own != nil && sameText(own.instance(), q.InstanceID) {
		return own
	}
	for c := range sorted.From(g.claims, claim{instance: *q.InstanceID}) {
		if c.instance == *q.InstanceID {
			m = g.member(c.member)
		}
		break
	}
	return m
}

// sender returns the member that sent a request other than a join.
func (g *Group) sender(q *request) (*member, *Error) {
	switch m, holder := g.member(q.MemberID), g.holder(q); {
	case q.InstanceID == nil && m == nil:
		return nil, refuse(kerr.UnknownMemberID, "Member %s is not a member of group %s.", q.MemberID, g.ID)
	case q.InstanceID == nil || holder != nil && holder == m:
		return m, nil
	case holder == nil:
		return nil, refuse(kerr.UnknownMemberID, "Instance id %s is unknown.", *q.InstanceID)
	default:
		return nil, refuse(kerr.FencedInstanceID,
			"Static member %s with instance id %s was fenced by member %s.", q.MemberID, *q.InstanceID, holder.id)
	}
}

// admitJoin checks a join. The holder of an instance id may join again: its first response may have been lost.
func (g *Group) admitJoin(s *Step, q *request) *Error {
	switch holder := g.holder(q); {
	case holder != nil && holder.id != q.MemberID && holder.epoch != staticLeaveEpoch:
		return refuse(kerr.UnreleasedInstanceID,
			"Static member %s with instance id %s cannot join the group because the instance id is owned by %s member.",
			q.MemberID, *q.InstanceID, holder.id)
	case holder == nil && g.member(q.MemberID) == nil && g.Size() >= s.Settings.MaxSize:
		return refuse(kerr.GroupMaxSizeReached, "The streams group has reached its maximum capacity of %d members.", s.Settings.MaxSize)
	}
	return nil
}

// suspend keeps the tasks of a static member that has stopped, until its instance returns or its session ends.
func (d *draft) suspend(old *member) {
	m := *old
	m.epoch, m.assigned, m.revoking = staticLeaveEpoch, slices.Clone(old.assigned), nil
	if m.phase == unrevoked {
		m.phase = stable
	}
	for i := range m.assigned {
		m.assigned[i].granted = 0
	}
	d.write(KindCurrent, m.id, m.currentValue())
	d.note("member %s is away; its tasks are kept for instance %s", m.id, *m.instance())
}

// takeOver gives the sender of a join the place of a member that is away. The old member's timers keep running, because
// it remains if the records cannot be stored.
func (d *draft) takeOver(old *member, q *request) {
	m, target := *old, d.target(old.id)
	m.id, m.epoch, m.previousEpoch = q.MemberID, 0, 0
	d.deleteMember(old.id)
	d.write(KindMember, m.id, m.meta)
	d.write(KindTargetMember, m.id, targetValue(target))
	d.write(KindCurrent, m.id, m.currentValue())
	d.note("member %s takes over instance %s from member %s", m.id, *q.InstanceID, old.id)
}

// dropConflicts takes from a member that has joined in another process the tasks of which that process has a copy.
func (d *draft) dropConflicts(id string) {
	m := *d.member(id)
	kept := slices.DeleteFunc(slices.Clone(m.assigned), func(t task) bool { return d.blocked(t, &m) })
	if len(kept) < len(m.assigned) {
		m.phase, m.assigned, m.revoking = unreleased, kept, nil
		d.write(KindCurrent, id, m.currentValue())
	}
}

// samePlacement reports whether an assignor sees no difference between two versions of a member.
func samePlacement(a, b *records.StreamsGroupMemberMetadataValue) bool {
	c := *a
	c.InstanceID, c.ClientID, c.ClientHost, c.RebalanceTimeoutMs, c.UserEndpoint = b.InstanceID, b.ClientID, b.ClientHost, b.RebalanceTimeoutMs, b.UserEndpoint
	return sameMetadata(&c, b)
}

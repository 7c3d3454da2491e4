package consumer

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
)

// report is the partitions that a request lists as owned. Nil means that it does not say.
type report []kmsg.ConsumerGroupHeartbeatRequestTopic

// mayUse reports whether the sender may still be consuming any of the partitions.
func (r report) mayUse(o Owned) bool {
	for _, t := range r {
		for _, p := range t.Partitions {
			if o.has(t.TopicID, p) {
				return true
			}
		}
	}
	return r == nil && len(o) > 0
}

// within reports whether the sender is known to consume nothing but the partitions.
func (r report) within(o Owned) bool {
	for _, t := range r {
		if o[t.TopicID] == nil {
			return false
		}
		for _, p := range t.Partitions {
			if !o.has(t.TopicID, p) {
				return false
			}
		}
	}
	return r != nil
}

// move takes the sender one step towards its target.
func (u *update) move(resubscribed bool) *Error {
	m := &u.next
	resting := m.reconciled(u.AssignmentEpoch) || m.State == Unrevoked && u.owned.mayUse(m.Revoking)
	switch {
	case m.State == Unknown && !u.owned.within(nil):
		return fenced("is in a unknown state")
	case !resting:
		u.approachTarget()
	case resubscribed:
		u.shedUnsubscribed()
	}
	return nil
}

// approachTarget revokes what the member must give up or, once that is done, grants what is free.
func (u *update) approachTarget() {
	m, subscribed := &u.next, u.subscribedIDs()
	wanted := Owned{}
	for _, t := range u.Target(m.ID) {
		if subscribed[t.Topic] {
			for _, p := range t.Partitions {
				wanted.add(t.Topic, p, u.AssignmentEpoch)
			}
		}
	}
	m.PreviousEpoch = m.Epoch
	if unwanted := m.Assigned.filter(func(t uuid.UUID, p int32) bool { return !wanted.has(t, p) }); u.owned.mayUse(unwanted) {
		m.State, m.Assigned, m.Revoking = Unrevoked, m.Assigned.filter(wanted.has), unwanted
		return
	}
	m.State = Stable
	for t, ps := range wanted {
		for p := range ps {
			if granted, ok := m.Assigned[t][p]; ok {
				ps[p] = granted
			} else if u.held(t, p) && !m.Revoking.has(t, p) {
				m.State = Unreleased
				delete(ps, p)
			}
		}
		if len(ps) == 0 {
			delete(wanted, t)
		}
	}
	m.Epoch, m.Assigned, m.Revoking = u.AssignmentEpoch, wanted, nil
}

// shedUnsubscribed takes away the topics that the member no longer subscribes to, without waiting for a new target.
func (u *update) shedUnsubscribed() {
	m, subscribed := &u.next, u.subscribedIDs()
	lost := m.Assigned.filter(func(t uuid.UUID, _ int32) bool { return !subscribed[t] })
	if len(lost) == 0 && (len(u.subscription(m)) > 0 || len(m.Revoking) > 0) {
		return
	}
	m.PreviousEpoch, m.Assigned = m.Epoch, m.Assigned.filter(func(t uuid.UUID, _ int32) bool { return subscribed[t] })
	if u.owned.mayUse(lost) || u.owned.mayUse(m.Revoking) {
		m.State, m.Revoking = Unrevoked, union(m.Revoking, lost)
	}
}

// subscribedIDs returns the existing topics that the sender subscribes to.
func (u *update) subscribedIDs() map[uuid.UUID]bool {
	ids := map[uuid.UUID]bool{}
	for _, name := range u.subscription(&u.next) {
		if t, ok := u.s.Image.Topic(name); ok {
			ids[t.ID] = true
		}
	}
	return ids
}

// held reports whether any member holds a partition.
func (g *Group) held(topic uuid.UUID, p int32) bool {
	_, ok := get(g.owned, image.PartitionID{Topic: topic, Partition: p})
	return ok
}

// blocked reports whether a partition of the member's target is still held by another member.
func (g *Group) blocked(m *Member) bool {
	for _, t := range g.Target(m.ID) {
		for _, p := range t.Partitions {
			if !m.Assigned.has(t.Topic, p) && g.held(t.Topic, p) {
				return true
			}
		}
	}
	return false
}

func fenced(why string, args ...any) *Error {
	return refuse(kerr.FencedMemberEpoch, "The consumer group member "+why+". The member must abandon all its partitions and rejoin.", args...)
}

package consumer

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/group/assignor"
	"weir/internal/node/coordinator/group/subscription"
	"weir/internal/node/metadata/image"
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

// move takes the sender one step towards its goal: first it gives up what lies outside, then it is granted what is free.
func (u *update) move(resubscribed bool) *Error {
	m := &u.next
	if m.State == Unknown && !u.owned.within(nil) {
		return fenced("is in a unknown state")
	}
	source, pending := u.Target(m.ID), Owned(nil)
	paused := m.reconciled(u.AssignmentEpoch) || m.State == Unrevoked && u.owned.mayUse(m.Revoking)
	if paused {
		if !resubscribed {
			return nil
		}
		source, pending = m.Assigned.assignment(), m.Revoking
	}
	goal := u.subscribedPart(source)
	lost := m.Assigned.filter(func(t uuid.UUID, p int32) bool { return !goal.has(t, p) })
	if named, matched := u.topicsOf(m); paused && len(lost) == 0 && (len(named)+len(matched) > 0 || len(m.Revoking) > 0) {
		return nil
	}

	m.PreviousEpoch = m.Epoch
	switch pending = union(pending, lost); {
	case u.owned.mayUse(pending):
		m.State, m.Assigned, m.Revoking = Unrevoked, m.Assigned.filter(goal.has), pending
	case paused:
		m.Assigned = m.Assigned.filter(goal.has)
	default:
		m.State = u.trimToFree(goal)
		m.Epoch, m.Assigned, m.Revoking = u.AssignmentEpoch, goal, nil
	}
	return nil
}

// subscribedPart returns the partitions whose topics exist and are subscribed by the sender, as granted at the target epoch.
func (u *update) subscribedPart(a assignor.Assignment) Owned {
	part := Owned{}
	named, matched := u.topicsOf(&u.next)
	for _, t := range a {
		topic, ok := u.s.Image.TopicByID(t.Topic)
		if ok && (subscription.Contains(named, topic.Name) || subscription.Contains(matched, topic.Name)) {
			for _, p := range t.Partitions {
				part.add(t.Topic, p, u.AssignmentEpoch)
			}
		}
	}
	return part
}

// trimToFree removes from goal what other members hold, restores the grant epochs of what the sender has, and returns its state.
func (u *update) trimToFree(goal Owned) MemberState {
	state := Stable
	for t, ps := range goal {
		for p := range ps {
			if granted, ok := u.next.Assigned[t][p]; ok {
				ps[p] = granted
			} else if u.held(t, p) && !u.next.Revoking.has(t, p) {
				state = Unreleased
				delete(ps, p)
			}
		}
		if len(ps) == 0 {
			delete(goal, t)
		}
	}
	return state
}

// held reports whether any member holds a partition.
func (g *Group) held(topic uuid.UUID, p int32) bool {
	_, ok := g.owned.Get(image.PartitionID{Topic: topic, Partition: p})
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

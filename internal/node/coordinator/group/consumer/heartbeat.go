package consumer

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/subscription"
)

// Heartbeat handles a valid ConsumerGroupHeartbeat with an epoch of at least 0.
func (g *Group) Heartbeat(
	s *Step, soft *Soft, q *kmsg.ConsumerGroupHeartbeatRequest, from classic.Client,
) (*kmsg.ConsumerGroupHeartbeatResponse, *Error) {
	if err := g.checkSize(s, q.MemberID); err != nil {
		return nil, err
	}
	who, c := identity{s.memberID(q.MemberID), q.InstanceID}, claimNothing
	if q.MemberEpoch == 0 {
		c = claimVacant
	}
	old, takeover, err := g.identify(who, c)
	if err == nil && q.MemberEpoch > 0 {
		err = old.checkEpoch(q.MemberEpoch, q.Topics)
	}
	if err != nil {
		return nil, err
	}
	u := g.newUpdate(s, old, q.Topics, from)
	if takeover {
		u.takeOver(who.id)
	}
	m := &u.next
	m.readHeartbeat(q, from)
	if err := u.run(soft); err != nil {
		return nil, err
	}

	if m.State == Unrevoked && !m.sameAssignment(u.old) {
		s.setTimer(MemberRevoke, g, m.ID, ms(m.RebalanceTimeout))
	}
	s.setTimer(MemberSession, g, m.ID, s.Settings.Session)

	r := heartbeatResponse(q, m.ID, m.Epoch)
	r.HeartbeatIntervalMillis = int32(s.Settings.Heartbeat.Milliseconds())
	complete := q.RebalanceTimeoutMillis != -1 && (q.SubscribedTopicNames != nil || q.SubscribedTopicRegex != nil) && q.Topics != nil
	if complete || !sameOwned(m.Assigned, old.Assigned) {
		r.Assignment = &kmsg.ConsumerGroupHeartbeatResponseAssignment{}
		for _, t := range m.Assigned.assignment() {
			row := kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{TopicID: t.Topic, Partitions: t.Partitions}
			r.Assignment.Topics = append(r.Assignment.Topics, row)
		}
	}
	return r, nil
}

// checkEpoch accepts the member's epoch, and its previous one if the response that raised it may have been lost.
func (m *Member) checkEpoch(epoch int32, owned report) *Error {
	const mismatch = "has a %s member epoch (%d) than the one known by the group coordinator (%d)"
	switch {
	case epoch > m.Epoch:
		return fenced(mismatch, "greater", epoch, m.Epoch)
	case epoch < m.Epoch && (epoch != m.PreviousEpoch || !owned.within(m.Assigned)):
		return fenced(mismatch, "smaller", epoch, m.Epoch)
	}
	return nil
}

// readHeartbeat copies the fields that the request sets.
func (m *Member) readHeartbeat(q *kmsg.ConsumerGroupHeartbeatRequest, from classic.Client) {
	m.ClientID, m.ClientHost, m.Classic = from.ID, from.Host, nil
	m.InstanceID, m.RackID = cmp.Or(q.InstanceID, m.InstanceID), cmp.Or(q.RackID, m.RackID)
	m.Regex, m.Assignor = cmp.Or(q.SubscribedTopicRegex, m.Regex), cmp.Or(q.ServerAssignor, m.Assignor)
	if q.SubscribedTopicNames != nil {
		m.Topics = subscription.Sorted(q.SubscribedTopicNames)
	}
	if q.RebalanceTimeoutMillis != -1 {
		m.RebalanceTimeout = q.RebalanceTimeoutMillis
	}
}

// Leave handles a valid ConsumerGroupHeartbeat with a negative epoch. It returns the members to remove.
func (g *Group) Leave(s *Step, q *kmsg.ConsumerGroupHeartbeatRequest) (*kmsg.ConsumerGroupHeartbeatResponse, []*Member, *Error) {
	m, err := g.find(identity{q.MemberID, q.InstanceID})
	if err != nil {
		return nil, nil, err
	}
	r := heartbeatResponse(q, m.ID, q.MemberEpoch)
	if q.MemberEpoch == LeaveEpoch {
		s.note("group %s: member %s leaves", g.ID, m.ID)
		return r, []*Member{m}, nil
	}
	// The successor starts at epoch 0, and must be able to commit offsets for these partitions.
	away := *m
	away.Epoch, away.Assigned, away.Revoking = StaticLeaveEpoch, Owned{}, nil
	for t, ps := range m.Assigned {
		for p := range ps {
			away.Assigned.add(t, p, 0)
		}
	}
	s.write(away.currentRecord(g.ID))
	s.note("group %s: member %s is away; its partitions are kept for instance %s", g.ID, m.ID, *q.InstanceID)
	return r, nil, nil
}

func heartbeatResponse(q *kmsg.ConsumerGroupHeartbeatRequest, id string, epoch int32) *kmsg.ConsumerGroupHeartbeatResponse {
	r := q.ResponseKind().(*kmsg.ConsumerGroupHeartbeatResponse)
	r.MemberID, r.MemberEpoch = &id, epoch
	return r
}

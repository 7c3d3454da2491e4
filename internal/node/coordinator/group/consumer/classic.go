package consumer

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/subscription"
)

// Join handles a JoinGroup to a group with members. If it returns a downgrade, the caller carries that out.
func (g *Group) Join(s *Step, soft *Soft, q *kmsg.JoinGroupRequest, from classic.Client) (*kmsg.JoinGroupResponse, *Downgrade, *Error) {
	who := identity{s.memberID(q.MemberID), q.InstanceID}
	if err := g.checkJoin(s, q); err != nil {
		return nil, nil, err
	}
	if q.Version >= 4 && q.MemberID == "" && q.InstanceID == nil {
		return classic.RefusedJoin(q.Version, who.id, kerr.MemberIDRequired), nil, nil
	}
	var sub records.ConsumerProtocolSubscription
	if !readEmbedded(q.Protocols[0].Metadata, &sub) {
		s.note("group %s: refusing a JoinGroup from %s with an unreadable subscription", g.ID, from.Host)
		return nil, nil, &Error{Kind: kerr.InconsistentGroupProtocol}
	}
	if len(sub.Topics) > maxTopics {
		return nil, nil, &Error{Kind: kerr.InvalidRequest}
	}
	c := claimAny
	if q.MemberID != "" && q.InstanceID != nil {
		c = claimNothing
	}
	old, takeover, err := g.identify(who, c)
	if err != nil {
		return nil, nil, err
	}
	u := g.newUpdate(s, old, ownedIn(s.Image, &sub), from)
	u.last = old.InstanceID != nil && old.Classic == nil && s.Config.mayDowngrade(g.Size(), g.classic+1)
	if takeover {
		u.takeOver(who.id)
	}
	m := &u.next
	m.readJoin(q, &sub, from)
	if err := u.run(soft); err != nil {
		return nil, nil, err
	}

	r := q.ResponseKind().(*kmsg.JoinGroupResponse)
	r.MemberID, r.Generation, r.ProtocolType, r.Protocol = m.ID, m.Epoch, &q.ProtocolType, &m.Classic.SupportedProtocols[0].Name
	if u.last {
		return r, &Downgrade{Why: u.unfinished(), Joining: m, Replaced: old}, nil
	}
	s.cancelTimer(MemberJoin, g, m.ID)
	s.setTimer(MemberSession, g, m.ID, ms(m.Classic.SessionTimeoutMs))
	s.setTimer(MemberSync, g, m.ID, ms(m.RebalanceTimeout))
	return r, nil, nil
}

// checkJoin refuses a JoinGroup that does not fit the group, whoever sent it.
func (g *Group) checkJoin(s *Step, q *kmsg.JoinGroupRequest) *Error {
	if !s.Config.Upgrade && !s.Config.Downgrade {
		s.note("group %s: refusing a JoinGroup because group.consumer.migration.policy is disabled", g.ID)
		return &Error{Kind: kerr.InconsistentGroupProtocol}
	}
	if err := g.checkSize(s, q.MemberID); err != nil {
		return err
	}
	common := func(p kmsg.JoinGroupRequestProtocol) bool {
		supporters, _ := g.protocols.Get(p.Name)
		return supporters == g.classic
	}
	if q.ProtocolType != classic.Consumer || !slices.ContainsFunc(q.Protocols, common) {
		return &Error{Kind: kerr.InconsistentGroupProtocol}
	}
	return nil
}

// readJoin makes the member the classic member that the request describes.
func (m *Member) readJoin(q *kmsg.JoinGroupRequest, sub *records.ConsumerProtocolSubscription, from classic.Client) {
	protocols := make([]classic.Protocol, len(q.Protocols))
	for i, p := range q.Protocols {
		protocols[i] = classic.Protocol{Name: p.Name, Metadata: p.Metadata}
	}
	m.ClientID, m.ClientHost, m.Classic = from.ID, from.Host, classicMetadata(q.SessionTimeoutMillis, protocols)
	m.InstanceID, m.RebalanceTimeout = cmp.Or(q.InstanceID, m.InstanceID), classic.RebalanceTimeout(q)
	m.readSubscription(sub)
}

func (m *Member) readSubscription(sub *records.ConsumerProtocolSubscription) {
	m.Topics, m.Regex = subscription.Sorted(sub.Topics), new(string)
	if sub.RackID != nil && *sub.RackID != "" {
		m.RackID = sub.RackID
	}
}

// unfinished returns why the group has to rebalance after its downgrade, or "" if its targets can stand.
func (u *update) unfinished() string {
	if u.AssignmentEpoch < u.Epoch {
		return "the consumer group's targets were out of date"
	}
	for id, m := range sorted.All(u.members) {
		if id != u.next.ID && m.State == Unreleased {
			return "member " + id + " was waiting for partitions"
		}
	}
	return ""
}

// findClassic returns the sender of a SyncGroup or Heartbeat.
func (g *Group) findClassic(who identity, generation int32) (*Member, *Error) {
	switch m, err := g.find(who); {
	case err != nil:
		return nil, err
	case m.Classic == nil:
		return nil, &Error{Kind: kerr.UnknownMemberID}
	case m.Epoch != generation:
		return nil, &Error{Kind: kerr.IllegalGeneration}
	default:
		return m, nil
	}
}

// demandRejoin returns the error that makes a classic member rejoin. Repeating it does not extend the deadline.
func (g *Group) demandRejoin(s *Step, m *Member) *Error {
	if _, running := s.Timers.Get(Timer{Kind: MemberJoin, Group: g.ID, Member: m.ID}); !running {
		s.setTimer(MemberJoin, g, m.ID, ms(m.RebalanceTimeout))
	}
	return &Error{Kind: kerr.RebalanceInProgress}
}

// Sync handles a SyncGroup.
func (g *Group) Sync(s *Step, q *kmsg.SyncGroupRequest) (*kmsg.SyncGroupResponse, *Error) {
	m, err := g.findClassic(identity{q.MemberID, q.InstanceID}, q.Generation)
	if err != nil {
		return nil, err
	}
	protocol := &m.Classic.SupportedProtocols[0]
	switch {
	case q.ProtocolType != nil && *q.ProtocolType != classic.Consumer, q.Protocol != nil && *q.Protocol != protocol.Name:
		return nil, &Error{Kind: kerr.InconsistentGroupProtocol}
	case m.Epoch < g.AssignmentEpoch && m.State != Unrevoked:
		return nil, g.demandRejoin(s, m)
	}
	s.cancelTimer(MemberSync, g, m.ID)
	s.setTimer(MemberSession, g, m.ID, ms(m.Classic.SessionTimeoutMs))
	r := q.ResponseKind().(*kmsg.SyncGroupResponse)
	r.ProtocolType, r.Protocol = q.ProtocolType, q.Protocol
	r.MemberAssignment = embedAssignment(s.Image, m.Assigned.assignment(), protocol.Metadata)
	return r, nil
}

// ClassicHeartbeat handles a Heartbeat. Its records count even if it returns an error.
func (g *Group) ClassicHeartbeat(s *Step, soft *Soft, q *kmsg.HeartbeatRequest) *Error {
	m, err := g.findClassic(identity{q.MemberID, q.InstanceID}, q.Generation)
	if err != nil {
		return err
	}
	s.setTimer(MemberSession, g, m.ID, ms(m.Classic.SessionTimeoutMs))
	if m.Epoch < g.AssignmentEpoch || m.State == Unrevoked || m.State == Unreleased && !g.blocked(m) {
		return g.demandRejoin(s, m)
	}
	// Classic members send updates only on demand, so without other members nothing else would notice a change.
	if g.classic == g.Size() {
		d := draft{g, s}
		if d.checkTopics(soft, ""); d.targetsDue(s) {
			return g.demandRejoin(s, m)
		}
	}
	return nil
}

// ClassicLeave handles a LeaveGroup. It returns a row for each entry, and the members to remove.
func (g *Group) ClassicLeave(s *Step, entries []kmsg.LeaveGroupRequestMember) (rows []kmsg.LeaveGroupResponseMember, out []*Member) {
	leaving := map[*Member]bool{}
	for _, e := range entries {
		who := identity{e.MemberID, e.InstanceID}
		if holder := g.staticMember(who.instance); holder != nil && who.id == "" {
			who.id = holder.ID
		}
		row := kmsg.LeaveGroupResponseMember{MemberID: e.MemberID, InstanceID: e.InstanceID}
		if m, err := g.find(who); err != nil {
			row.ErrorCode = err.Kind.Code
		} else if !leaving[m] {
			leaving[m], out = true, append(out, m)
			s.note("group %s: LeaveGroup removes member %s", g.ID, m.ID)
		}
		rows = append(rows, row)
	}
	return rows, out
}

package classic

import (
	"fmt"
	"time"

	"weir/internal/common/protocol/records"
)

// Created returns the record of a new group.
func (g *Group) Created() *records.GroupMetadataValue {
	return &records.GroupMetadataValue{CurrentStateTimestamp: g.sinceMs}
}

// Stored returns the record of the group as it is now.
func (g *Group) Stored() *records.GroupMetadataValue {
	v := &records.GroupMetadataValue{
		ProtocolType: *g.protocolType, Protocol: g.protocol, Generation: g.generation, CurrentStateTimestamp: g.sinceMs,
	}
	if g.Size() == 0 {
		return v
	}
	v.Leader, v.Members = new(g.leaderID()), make([]records.GroupMetadataValueMemberMetadata, 0, g.Size())
	for m := range g.members.all() {
		v.Members = append(v.Members, records.GroupMetadataValueMemberMetadata{
			MemberID: m.ID, GroupInstanceID: m.InstanceID, ClientID: m.ClientID, ClientHost: m.ClientHost,
			RebalanceTimeout: m.RebalanceTimeout, SessionTimeout: m.SessionTimeout, Subscription: g.metadata(m), Assignment: m.Assignment,
		})
	}
	return v
}

// Load returns the group that a record describes, and starts its members' sessions.
func Load(s *Step, id string, v *records.GroupMetadataValue) *Group {
	g := &Group{ID: id, sinceMs: v.CurrentStateTimestamp, generation: v.Generation, protocolType: &v.ProtocolType}
	for i := range v.Members {
		stored := &v.Members[i]
		m := &Member{
			ID: stored.MemberID, InstanceID: stored.GroupInstanceID, ClientID: stored.ClientID, ClientHost: stored.ClientHost,
			SessionTimeout: stored.SessionTimeout, RebalanceTimeout: stored.RebalanceTimeout, Assignment: stored.Assignment,
		}
		if m.RebalanceTimeout == -1 {
			m.RebalanceTimeout = m.SessionTimeout
		}
		if v.Protocol != nil {
			m.Protocols = []Protocol{{*v.Protocol, stored.Subscription}}
		}
		if g.members.byID[m.ID] != nil {
			g.note(s, "the record lists member %s twice; using the first entry", m.ID)
			continue
		}
		g.phase = stable
		g.members.add(m)
		if v.Leader != nil && *v.Leader == m.ID {
			g.members.leader = m
		}
	}
	g.setProtocol(v.Protocol)
	why := ""
	if g.Size() > s.Config.MaxSize {
		why = fmt.Sprintf("%d members exceed group.max.size %d", g.Size(), s.Config.MaxSize)
	}
	g.Start(s, why)
	return g
}

// Converted returns the stable group that a consumer group becomes when only members of the classic protocol are left.
// The first member leads. assign returns a member's assignment in the chosen protocol.
func Converted(id string, now time.Time, generation int32, members []*Member, assign func(m *Member, protocol string) []byte) *Group {
	g := &Group{ID: id, phase: stable, sinceMs: now.UnixMilli(), generation: generation, protocolType: new(Consumer)}
	for _, m := range members {
		g.members.add(m)
	}
	g.setProtocol(new(g.members.vote()))
	for _, m := range members {
		m.Assignment = assign(m, *g.protocol)
	}
	return g
}

// Start begins the sessions of a loaded or converted group, and a rebalance if why gives a reason for one.
func (g *Group) Start(s *Step, why string) {
	for m := range g.members.all() {
		g.renewSession(s, m)
	}
	if why != "" {
		g.rejoin(s, why)
	}
}

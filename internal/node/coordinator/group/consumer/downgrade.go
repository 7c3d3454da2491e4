package consumer

import (
	"slices"

	"weir/internal/common/base/sorted"
	"weir/internal/node/coordinator/group/classic"
)

// Downgrade is the cause of a group's return to the classic protocol.
type Downgrade struct {
	Why string // the reason for the classic group to rebalance; "" if there is none
	// If the cause is a JoinGroup, its sender Joining takes the place of Replaced.
	Joining, Replaced *Member
}

// mayDowngrade reports whether a group with so many members, and so many classic ones among them, becomes a classic group.
func (c *Config) mayDowngrade(members, classics int) bool {
	return c.Downgrade && members == classics && members > 0 && members <= c.ClassicMaxSize
}

// Classic writes the deletion of the group, and returns the classic group of all its members but those in out.
func (g *Group) Classic(s *Step, out []*Member, d *Downgrade) *classic.Group {
	leaving := map[*Member]bool{d.Replaced: true}
	for _, m := range out {
		leaving[m] = true
	}
	ids := sorted.Keys(g.members)
	var members []*classic.Member
	for _, id := range ids {
		s.cancelTimers(g, id)
		if m := g.Member(id); !leaving[m] {
			members = append(members, m.asClassic())
		}
	}
	if d.Joining != nil {
		ids[slices.Index(ids, d.Replaced.ID)] = d.Joining.ID
		members = append(members, d.Joining.asClassic())
	}
	s.write(g.tombstones(ids)...)
	s.note("group %s: downgrading to a classic group at generation %d", g.ID, g.Epoch)
	return classic.Converted(g.ID, s.Now, g.Epoch, members, func(m *classic.Member, protocol string) []byte {
		id := m.ID
		if d.Joining != nil && id == d.Joining.ID {
			id = d.Replaced.ID
		}
		return embedAssignment(s.Image, g.Target(id), m.Metadata(protocol))
	})
}

func (m *Member) asClassic() *classic.Member {
	c := &classic.Member{
		ID: m.ID, InstanceID: m.InstanceID, ClientID: m.ClientID, ClientHost: m.ClientHost,
		SessionTimeout: m.Classic.SessionTimeoutMs, RebalanceTimeout: m.RebalanceTimeout,
	}
	for _, p := range m.Classic.SupportedProtocols {
		c.Protocols = append(c.Protocols, classic.Protocol{Name: p.Name, Metadata: p.Metadata})
	}
	return c
}

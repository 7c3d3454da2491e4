package classic

import "github.com/twmb/franz-go/pkg/kmsg"

// Estimates of memory, without the strings and metadata.
const (
	groupBytes    = 1024 // with its maps and timers
	memberBytes   = 512
	protocolBytes = 96
	reservedBytes = 256
)

// Bytes estimates the group's memory, in constant time. It leaves out the assignments, which its record holds.
func (g *Group) Bytes() int64 { return groupBytes + g.members.bytes + g.reservedBytes }

func (m *Member) bytes() int64 {
	n := memberBytes + len(m.ID) + len(m.ClientID) + len(m.ClientHost)
	if m.InstanceID != nil {
		n += len(*m.InstanceID)
	}
	return int64(n) + offerBytes(m.Protocols)
}

func offerBytes(protocols []Protocol) (n int64) {
	for _, p := range protocols {
		n += int64(protocolBytes + len(p.Name) + len(p.Metadata))
	}
	return n
}

// JoinBytes estimates by how much a JoinGroup raises Bytes. g is nil if there is no such group.
func (g *Group) JoinBytes(q *kmsg.JoinGroupRequest, from Client) int64 {
	var n int64
	for _, p := range q.Protocols {
		n += int64(protocolBytes + len(p.Name) + len(p.Metadata))
	}
	if g == nil {
		n += groupBytes
	} else if m := g.members.instance(q.InstanceID); m != nil {
		return n - offerBytes(m.Protocols)
	} else if m := g.members.byID[q.MemberID]; m != nil {
		return n - offerBytes(m.Protocols)
	}
	m := Member{ID: from.ID, InstanceID: q.InstanceID, ClientID: from.ID, ClientHost: from.Host}
	return n + m.bytes() + int64(len(q.ProtocolType))
}

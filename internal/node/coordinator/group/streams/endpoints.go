package streams

import (
	"encoding/binary"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/zeebo/xxh3"

	"weir/internal/common/base/sorted"
	"weir/internal/node/coordinator/group/streams/topology"
	"weir/internal/node/metadata/image"
)

// endpointDigest summarizes a member's row of the endpoint information and its id, which orders the rows. It is 0 without an endpoint.
func (m *member) endpointDigest() uint32 {
	e := m.meta.UserEndpoint
	if e == nil {
		return 0
	}
	return uint32(xxh3.Hash(targetValue(m.assigned).AppendTo(binary.BigEndian.AppendUint16([]byte(m.id+" "+e.Host), e.Port), valueVersion)))
}

// endpointEpoch identifies the endpoint information. Members only send it back, so it is a digest rather than a counter:
// that stays right across coordinators and failed appends. It is 0 if no member has an endpoint.
func (g *Group) endpointEpoch() int32 {
	if g.endpoints == 0 {
		return 0
	}
	return max(1, int32((g.endpoints+uint32(g.meta.MetadataHash))>>1))
}

type endpointRow = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint

// endpointCache holds the endpoint information that was last sent. Responses share it, so its slices never change.
type endpointCache struct {
	epoch   int32
	rows    []endpointRow
	members []*member // of each row
}

// table lists the input partitions of each member that serves interactive queries. It builds only the rows that changed.
func (c *endpointCache) table(g *Group, img *image.Image) []endpointRow {
	if c.rows != nil && c.epoch == g.endpointEpoch() {
		return c.rows
	}
	old, at := *c, 0
	*c = endpointCache{epoch: g.endpointEpoch(), rows: make([]endpointRow, 0, len(old.rows)+1), members: make([]*member, 0, len(old.rows)+1)}
	for id, m := range sorted.All(g.members) {
		if m.meta.UserEndpoint == nil {
			continue
		}
		for at < len(old.members) && old.members[at].id < id {
			at++
		}
		if at < len(old.members) && old.members[at].id == id && old.members[at].digest == m.digest {
			c.rows = append(c.rows, old.rows[at])
		} else {
			c.rows = append(c.rows, g.buildEndpointRow(img, m))
		}
		c.members = append(c.members, m)
	}
	return c.rows
}

func (g *Group) buildEndpointRow(img *image.Image, m *member) endpointRow {
	type (
		activeRow  = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointActivePartition
		standbyRow = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointStandbyPartition
	)
	row := endpointRow{UserEndpoint: kmsg.Endpoint{Host: m.meta.UserEndpoint.Host, Port: m.meta.UserEndpoint.Port}}
	g.eachInput(img, m.assigned, active, func(topic string, partitions []int32) {
		row.ActivePartitions = append(row.ActivePartitions, activeRow{Topic: topic, Partitions: partitions})
	})
	g.eachInput(img, m.assigned, standby, func(topic string, partitions []int32) {
		row.StandbyPartitions = append(row.StandbyPartitions, standbyRow{Topic: topic, Partitions: partitions})
	})
	return row
}

// eachInput calls f with the existing partitions that the tasks of a role read from each topic.
func (g *Group) eachInput(img *image.Image, s tasks, r role, f func(topic string, partitions []int32)) {
	count := partitionsIn(img)
	for id, run := range s.bySubtopology(r) {
		i, ok := g.topology.Index(id)
		if !ok {
			continue
		}
		partitions := run.partitions()
		for _, topic := range topology.Inputs(&g.topology.Subtopologies[i]) {
			n, _ := slices.BinarySearch(partitions, count(topic))
			f(topic, partitions[:n])
		}
	}
}

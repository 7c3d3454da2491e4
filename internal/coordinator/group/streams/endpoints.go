package streams

import (
	"encoding/binary"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/zeebo/xxh3"

	"weir/internal/coordinator/group/streams/topology"
	"weir/internal/metadata/image"
)

// endpointDigest summarizes a member's row of the endpoint information. It is 0 without an endpoint.
func (m *member) endpointDigest() uint32 {
	e := m.meta.UserEndpoint
	if e == nil {
		return 0
	}
	return uint32(xxh3.Hash(targetValue(m.assigned).AppendTo(binary.BigEndian.AppendUint16([]byte(e.Host), e.Port), valueVersion)))
}

// endpointEpoch identifies the endpoint information. Members only send it back, so it is a digest rather than a counter:
// that stays right across coordinators and failed appends. It is 0 if no member has an endpoint.
func (g *Group) endpointEpoch() int32 {
	if g.endpoints == 0 {
		return 0
	}
	return max(1, int32((g.endpoints+uint32(g.meta.MetadataHash))>>1))
}

// partitionsByEndpoint lists the input partitions of each member that serves interactive queries.
func (g *Group) partitionsByEndpoint(img *image.Image) []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint {
	type (
		activeRow  = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointActivePartition
		standbyRow = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointStandbyPartition
	)
	out := []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint{}
	for _, m := range g.members.Scan {
		e := m.meta.UserEndpoint
		if e == nil {
			continue
		}
		row := kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint{UserEndpoint: kmsg.Endpoint{Host: e.Host, Port: e.Port}}
		g.eachInput(img, m.assigned, active, func(topic string, partitions []int32) {
			row.ActivePartitions = append(row.ActivePartitions, activeRow{Topic: topic, Partitions: partitions})
		})
		g.eachInput(img, m.assigned, standby, func(topic string, partitions []int32) {
			row.StandbyPartitions = append(row.StandbyPartitions, standbyRow{Topic: topic, Partitions: partitions})
		})
		out = append(out, row)
	}
	return out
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

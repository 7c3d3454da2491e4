package plan

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"hash"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// Offset is a group's position in one partition of a mirror.
type Offset struct {
	image.PartitionID
	// Generation is that of the topic when the link asked the source.
	Generation int32
	Offset     int64
	Metadata   string
}

// Ends has the offsets up to which a cluster has committed the source's records. This cluster's include only the partitions that
// may take offsets.
type Ends map[image.PartitionID]int64

// AddStatus adds what a partition's leader reports, unless the source's offsets may mean other records.
func (e Ends) AddStatus(m Mirror, s mirror.Status) {
	if s.TopicID == m.Topic.ID && s.Counter >= m.State.Counter && s.End >= 0 && !Differs(s) {
		e[image.PartitionID{Topic: s.TopicID, Partition: s.Partition}] = s.End
	}
}

// AddCuts adds the partitions that have a cut.
func (e Ends) AddCuts(m Mirror) {
	for p, cut := range m.State.Cuts {
		e[image.PartitionID{Topic: m.Topic.ID, Partition: int32(p)}] = cut.Offset
	}
}

// MirroredOffsets returns those of a group's offsets at the source that are in mirrors, in order. It drops the leader epochs, which
// belong to the source. The rows have no errors, and topics are keyed by name.
func MirroredOffsets(topics map[string]Mirror, rows []kmsg.OffsetFetchResponseGroupTopic) []Offset {
	var out []Offset
	for _, row := range rows {
		m, ok := topics[row.Topic]
		if !ok {
			continue
		}
		for _, p := range row.Partitions {
			if _, exists := m.Topic.Partition(p.Partition); !exists || p.Offset < 0 {
				continue
			}
			o := Offset{PartitionID: image.PartitionID{Topic: m.Topic.ID, Partition: p.Partition}, Generation: m.State.Generation(), Offset: p.Offset}
			if p.Metadata != nil {
				o.Metadata = *p.Metadata
			}
			out = append(out, o)
		}
	}
	slices.SortStableFunc(out, func(a, b Offset) int { return cmp.Or(a.Topic.Compare(b.Topic), cmp.Compare(a.Partition, b.Partition)) })
	return slices.CompactFunc(out, func(a, b Offset) bool { return a.PartitionID == b.PartitionID })
}

// Limit lowers offsets to the ends, and leaves out partitions without one. Beyond the end, a consumer would be reset or would skip
// the records that are written after a failover. A lowered offset loses its metadata, which describes another position.
func (e Ends) Limit(offsets []Offset) []Offset {
	var out []Offset
	for _, o := range offsets {
		end, ok := e[o.PartitionID]
		if !ok {
			continue
		}
		if o.Offset > end {
			o.Offset, o.Metadata = end, ""
		}
		out = append(out, o)
	}
	return out
}

// Committed remembers what a link has committed for one group, so that it sends only changes.
type Committed map[image.PartitionID]Offset

// Index returns offsets by their partitions.
func Index(offsets []Offset) Committed {
	c := make(Committed, len(offsets))
	for _, o := range offsets {
		c[o.PartitionID] = o
	}
	return c
}

// Changed returns the offsets that were not committed yet. A new state of a topic changes all of its offsets.
func (c Committed) Changed(offsets []Offset) []Offset {
	return slices.DeleteFunc(slices.Clone(offsets), func(o Offset) bool { old, ok := c[o.PartitionID]; return ok && old == o })
}

// maxCommitBytes keeps a commit, which is stored as one batch, well below the default of max.message.bytes.
const maxCommitBytes = 256 << 10

// SplitCommit divides a group's offsets into commits of one generation each. At the source, each member commits only its own share.
func SplitCommit(group string, offsets []Offset) (parts [][]Offset) {
	const overhead = 320 // of a record with the longest topic name
	size := maxCommitBytes
	offsets = slices.SortedStableFunc(slices.Values(offsets), func(a, b Offset) int { return cmp.Compare(a.Generation, b.Generation) })
	for i, o := range offsets {
		n := overhead + len(group) + len(o.Metadata)
		if size += n; size > maxCommitBytes || o.Generation != offsets[i-1].Generation {
			parts, size = append(parts, nil), n
		}
		parts[len(parts)-1] = append(parts[len(parts)-1], o)
	}
	return parts
}

// CommitRequest returns the request for one part from SplitCommit, whose topics are in img.
func CommitRequest(img *image.Image, group, member string, offsets []Offset) *kmsg.OffsetCommitRequest {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Version, req.Group, req.MemberID, req.Generation = req.MaxVersion(), group, member, offsets[0].Generation
	for i, o := range offsets {
		if i == 0 || offsets[i-1].Topic != o.Topic {
			t, _ := img.TopicByID(o.Topic)
			req.Topics = append(req.Topics, kmsg.OffsetCommitRequestTopic{Topic: t.Name, TopicID: t.ID})
		}
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Partition, p.Offset, p.Metadata = o.Partition, o.Offset, &o.Metadata
		last := &req.Topics[len(req.Topics)-1]
		last.Partitions = append(last.Partitions, p)
	}
	return req
}

// Pass is one complete copy of all groups' offsets in the Final topics. A promotion waits for two equal passes in a row, because
// ListGroups can miss a group whose coordinator moves, and sources before Kafka 2.5 do not say that a transaction is about to
// change an offset.
type Pass map[uuid.UUID]hash.Hash

// NewPass begins a pass.
func NewPass(final []Mirror) Pass {
	p := Pass{}
	for _, m := range final {
		p[m.Topic.ID] = sha256.New()
		fmt.Fprintln(p[m.Topic.ID], m.State.Counter)
	}
	return p
}

// Add records a group's offsets. Groups are added in order.
func (p Pass) Add(group string, offsets []Offset) {
	for _, o := range offsets {
		if h := p[o.Topic]; h != nil {
			fmt.Fprintf(h, "%q %d %d\n", group, o.Partition, o.Offset)
		}
	}
}

// Repeats reports whether an earlier pass found the same offsets in a topic, in the same state.
func (p Pass) Repeats(earlier Pass, topic uuid.UUID) bool {
	a, b := p[topic], earlier[topic]
	return a != nil && b != nil && slices.Equal(a.Sum(nil), b.Sum(nil))
}

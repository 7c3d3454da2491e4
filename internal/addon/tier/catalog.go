package tier

import (
	"cmp"
	"maps"
	"slices"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// Catalog is the result of the records of MetadataTopic. The zero value is empty. It is not safe for concurrent use, but
// its views are.
//
// A record may be repeated, or arrive after a later one, when a response was lost or a deposed leader still writes. So a
// state only rises, and an update of an unknown segment is ignored, as in Apache Kafka.
type Catalog struct {
	partitions map[image.PartitionID]*listing
}

type listing struct {
	partition Partition
	segments  map[uuid.UUID]*Segment
	expired   int64
	view      *View // nil after a change
}

// Apply takes a result of ParseRecord, which it may change and keep, and reports whether it changed the catalog.
func (c *Catalog) Apply(record *Segment) bool {
	key := image.PartitionID{Topic: record.Partition.TopicID, Partition: record.Partition.Index}
	l := c.partitions[key]
	if l == nil {
		l = &listing{partition: record.Partition, segments: map[uuid.UUID]*Segment{}}
	}
	old := l.segments[record.ID]
	switch {
	case old == nil && record.State == CopyStarted:
		record.ArrivedMs = cmp.Or(record.ArrivedMs, record.EventTime)
		if record.Partition == l.partition {
			record.Partition = l.partition // all segments share one copy of the name
		}
		if c.partitions == nil {
			c.partitions = map[image.PartitionID]*listing{}
		}
		c.partitions[key], l.segments[record.ID] = l, record
	case old == nil || record.State <= old.State:
		return false
	default:
		l.update(old, record)
	}
	l.view = nil
	return true
}

func (l *listing) update(old, record *Segment) {
	if old.State == CopyFinished {
		l.expired = max(l.expired, old.EndOffset+1)
	}
	if record.State == DeleteFinished {
		delete(l.segments, old.ID)
		return
	}
	s := *old
	s.State, s.Broker, s.EventTime = record.State, record.Broker, record.EventTime
	if record.Custom != nil {
		s.Custom = record.Custom
	}
	l.segments[s.ID] = &s
}

// View returns the segments of a partition. It is never nil.
func (c *Catalog) View(topicID uuid.UUID, partition int32) *View {
	l := c.partitions[image.PartitionID{Topic: topicID, Partition: partition}]
	if l == nil {
		return &View{}
	}
	if l.view == nil {
		l.view = NewView(slices.Collect(maps.Values(l.segments))...)
		l.view.expired = l.expired
	}
	return l.view
}

// Partitions returns the partitions that have segments, by topic id and index.
func (c *Catalog) Partitions() []Partition {
	var all []Partition
	for _, l := range c.partitions {
		if len(l.segments) > 0 {
			all = append(all, l.partition)
		}
	}
	slices.SortFunc(all, func(a, b Partition) int { return cmp.Or(a.TopicID.Compare(b.TopicID), cmp.Compare(a.Index, b.Index)) })
	return all
}

// Emptied returns the partitions whose segments have all been deleted, in no order. Of each, the catalog still knows
// where the deleted records ended.
func (c *Catalog) Emptied() []image.PartitionID {
	var ids []image.PartitionID
	for id, l := range c.partitions {
		if len(l.segments) == 0 {
			ids = append(ids, id)
		}
	}
	return ids
}

// Forget removes a partition of a deleted topic, unless it has a segment. It reports whether the partition is gone.
func (c *Catalog) Forget(id image.PartitionID) bool {
	if l := c.partitions[id]; l != nil && len(l.segments) > 0 {
		return false
	}
	delete(c.partitions, id)
	return true
}

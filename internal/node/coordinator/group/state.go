package group

import (
	"cmp"
	"iter"
	"math"
	"strings"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/coordinator/group/share"
	"weir/internal/node/coordinator/group/streams"
	"weir/internal/node/storage/checkpoint"
)

// State is the replicated groups and offsets of one partition. What it holds never changes, and any goroutine may read it.
//
// Its trees are copied on write: one Apply copies a node once, however many of its records touch it. That makes a load,
// which applies thousands at a time, several times cheaper than a path copied for each record.
type State struct {
	// groups are the classic groups, consumers those of KIP-848. An id is in at most one of the four maps.
	groups    sorted.Map[string, *records.GroupMetadataValue]
	consumers sorted.Map[string, *consumer.Group]
	shares    sorted.Map[string, *share.Group]
	streams   sorted.Map[string, *streams.Group]
	members   sorted.Map[string, int] // how many each group has, without the empty groups
	offsets   sorted.Map[OffsetKey, *Offset]
	open      sorted.Map[pendingKey, *Offset]
	sizes     sizes
	draft     *sorted.Draft // of the Apply that made this state
}

// pendingKey names an offset of a transaction that has not ended.
type pendingKey struct {
	OffsetKey
	producer int64
}

var (
	noOffsets = sorted.New[OffsetKey, *Offset](compareOffsetKeys)
	noPending = sorted.New[pendingKey, *Offset](func(a, b pendingKey) int {
		return cmp.Or(compareOffsetKeys(a.OffsetKey, b.OffsetKey), cmp.Compare(a.producer, b.producer))
	})
)

// NewState is the state before the first record.
func NewState() *State {
	return &State{offsets: noOffsets, open: noPending, sizes: sizes{parts: noParts}}
}

// Group returns the stored state of a classic group, nil when there is no such
// group. A group that only stores offsets has an empty one.
func (s *State) Group(id string) *records.GroupMetadataValue {
	v, _ := s.groups.Get(id)
	return v
}

// Consumer returns a consumer group, nil when there is no such group.
func (s *State) Consumer(id string) *consumer.Group {
	g, _ := s.consumers.Get(id)
	return g
}

// Consumers yields all consumer groups by id.
func (s *State) Consumers() iter.Seq2[string, *consumer.Group] { return sorted.All(s.consumers) }

// Groups yields all classic groups by id.
func (s *State) Groups() iter.Seq2[string, *records.GroupMetadataValue] { return sorted.All(s.groups) }

// MemberCounts yields the groups of all types that have members, by id.
func (s *State) MemberCounts() iter.Seq2[string, int] { return sorted.All(s.members) }

// countMembers follows every record of a group.
func (s *State) countMembers(id string) {
	n := 0
	if v := s.Group(id); v != nil {
		n = len(v.Members)
	} else if g := s.Consumer(id); g != nil {
		n = g.Size()
	} else if g := s.Share(id); g != nil {
		n = g.Size()
	} else if g := s.Streams(id); g != nil {
		n = g.Size()
	}
	switch old, _ := s.members.Get(id); n {
	case old:
	case 0:
		sorted.Remove(s.draft, &s.members, id)
	default:
		sorted.Put(s.draft, &s.members, id, n)
	}
}

// NumGroups counts the groups that can have offsets.
func (s *State) NumGroups() int { return s.groups.Len() + s.consumers.Len() + s.streams.Len() }

// NumOffsets counts the committed offsets.
func (s *State) NumOffsets() int { return s.offsets.Len() }

// Offset returns a committed offset, nil when there is none.
func (s *State) Offset(group string, tp checkpoint.TopicPartition) *Offset {
	o, _ := s.offsets.Get(OffsetKey{group, tp})
	return o
}

// Offsets yields the committed offsets of a group by topic and partition.
func (s *State) Offsets(group string) iter.Seq2[checkpoint.TopicPartition, *Offset] {
	return func(yield func(checkpoint.TopicPartition, *Offset) bool) {
		for k, o := range sorted.From(s.offsets, firstOf(group)) {
			if k.Group != group || !yield(k.TopicPartition, o) {
				return
			}
		}
	}
}

// OffsetsFrom yields the committed offsets by group, topic and partition, beginning with a group that need not exist.
func (s *State) OffsetsFrom(group string) iter.Seq2[OffsetKey, *Offset] {
	return sorted.From(s.offsets, firstOf(group))
}

// Unstable tells whether a transaction that has not ended commits this offset.
func (s *State) Unstable(group string, tp checkpoint.TopicPartition) bool {
	return len(s.pending(OffsetKey{group, tp})) > 0
}

// pending lists what open transactions commit for a key.
func (s *State) pending(k OffsetKey) []pendingKey {
	var out []pendingKey
	for p := range sorted.From(s.open, pendingKey{k, math.MinInt64}) {
		if p.OffsetKey != k {
			break
		}
		out = append(out, p)
	}
	return out
}

// unstableIn lists the offsets of a group that open transactions commit.
func (s *State) unstableIn(group string) []checkpoint.TopicPartition {
	var out []checkpoint.TopicPartition
	for p := range sorted.From(s.open, pendingKey{firstOf(group), math.MinInt64}) {
		if p.Group != group {
			break
		}
		out = append(out, p.TopicPartition)
	}
	return out
}

// Apply returns the state after the records of a batch that begins at offset base.
func (s *State) Apply(base int64, recs []Record) *State {
	n := *s
	n.draft = new(sorted.Draft)
	for i := range recs {
		n.apply(&recs[i], base+int64(recs[i].Delta))
		n.measure(&recs[i])
	}
	return &n
}

func (s *State) apply(r *Record, at int64) {
	switch {
	case r.Group != nil:
		s.freeID(r.Group.ID)
		if r.Group.Value != nil {
			sorted.Put(s.draft, &s.groups, r.Group.ID, r.Group.Value)
		}
	case r.Consumer != nil:
		s.applyConsumer(r.Consumer)
	case r.Share != nil:
		s.applyShare(r.Share)
	case r.Streams != nil:
		s.applyStreams(r.Streams)
	case r.Offset != nil && r.Offset.Value == nil:
		s.forget(r.Offset.Key)
	case r.Offset != nil:
		r.Offset.Value.at = at
		if !s.canHaveOffsets(r.Offset.Key.Group) {
			v := records.NewGroupMetadataValue()
			sorted.Put(s.draft, &s.groups, r.Offset.Key.Group, &v)
			s.measure(&Record{Group: &GroupRecord{ID: r.Offset.Key.Group, Value: &v}})
		}
		if r.Producer == noProducer {
			s.setOffset(*r.Offset)
		} else {
			old := OffsetRecord{r.Offset.Key, sorted.Put(s.draft, &s.open, pendingKey{r.Offset.Key, r.Producer}, r.Offset.Value)}
			s.sizes.add(s.draft, r.Offset.Key.Group, r.Offset.bytes()-old.bytes())
		}
	case r.Marker != nil:
		s.end(r.Producer, r.Marker.Commit)
	}
}

// applyConsumer applies a record of a consumer group. The offsets of such a group may
// stand before it in the log: then they have made a classic one, whose place it takes.
func (s *State) applyConsumer(r *consumer.Record) {
	sorted.Remove(s.draft, &s.shares, r.Group) // as in freeID
	sorted.Remove(s.draft, &s.streams, r.Group)
	old := s.Consumer(r.Group)
	g := consumer.Apply(old, r)
	switch {
	case g != nil:
		sorted.Put(s.draft, &s.consumers, r.Group, g)
		sorted.Remove(s.draft, &s.groups, r.Group)
	case old != nil:
		sorted.Remove(s.draft, &s.consumers, r.Group)
	}
}

func (s *State) setOffset(r OffsetRecord) {
	old := OffsetRecord{r.Key, sorted.Put(s.draft, &s.offsets, r.Key, r.Value)}
	s.sizes.add(s.draft, r.Key.Group, r.bytes()-old.bytes())
}

func (s *State) takePending(p pendingKey) OffsetRecord {
	r := OffsetRecord{p.OffsetKey, sorted.Remove(s.draft, &s.open, p)}
	s.sizes.add(s.draft, p.Group, -r.bytes())
	return r
}

// forget removes an offset, also from transactions that have not ended.
func (s *State) forget(k OffsetKey) {
	old := OffsetRecord{k, sorted.Remove(s.draft, &s.offsets, k)}
	s.sizes.add(s.draft, k.Group, -old.bytes())
	for _, p := range s.pending(k) {
		s.takePending(p)
	}
}

// end finishes a transaction. What was committed outside of it after it keeps
// its place.
func (s *State) end(producer int64, commit bool) {
	var ended []pendingKey
	for p := range sorted.All(s.open) {
		if p.producer == producer {
			ended = append(ended, p)
		}
	}
	for _, p := range ended {
		r := s.takePending(p)
		if old, ok := s.offsets.Get(r.Key); commit && (!ok || r.Value.at > old.at) {
			s.setOffset(r)
		}
	}
}

// firstOf stands before all offsets of a group.
func firstOf(group string) OffsetKey {
	return OffsetKey{group, checkpoint.TopicPartition{Partition: math.MinInt32}}
}

// compareOffsetKeys orders keys by group, topic and partition.
func compareOffsetKeys(a, b OffsetKey) int {
	if c := strings.Compare(a.Group, b.Group); c != 0 {
		return c
	}
	if a.Topic != b.Topic {
		return strings.Compare(a.Topic, b.Topic)
	}
	return cmp.Compare(a.Partition, b.Partition)
}

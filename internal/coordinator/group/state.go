package group

import (
	"iter"
	"math"
	"strings"

	"github.com/tidwall/btree"

	"weir/internal/coordinator/group/consumer"
	"weir/internal/coordinator/group/share"
	"weir/internal/coordinator/group/streams"
	"weir/internal/protocol/records"
)

// State is the replicated groups and offsets of one partition. What it holds never changes, and any goroutine may read it.
//
// Its trees are copied on write: one Apply copies a node once, however many of its records touch it. That makes a load,
// which applies thousands at a time, several times cheaper than a path copied for each record.
type State struct {
	// groups are the classic groups, consumers those of KIP-848. An id is in at most one of the four maps.
	groups    *btree.Map[string, *records.GroupMetadataValue]
	consumers *btree.Map[string, *consumer.Group]
	shares    *btree.Map[string, *share.Group]
	streams   *btree.Map[string, *streams.Group]
	offsets   *btree.BTreeG[OffsetRecord]
	open      *btree.BTreeG[pendingOffset]
	sizes     sizes
}

// pendingOffset is an offset of a transaction that has not ended.
type pendingOffset struct {
	producer int64
	OffsetRecord
}

// treeDegree keeps nodes small: a single commit copies one on each level.
const treeDegree = 8

// NewState is the state before the first record.
func NewState() *State {
	o := btree.Options{Degree: treeDegree, NoLocks: true}
	return &State{
		sizes:     newSizes(),
		groups:    btree.NewMap[string, *records.GroupMetadataValue](treeDegree),
		consumers: btree.NewMap[string, *consumer.Group](treeDegree),
		shares:    btree.NewMap[string, *share.Group](treeDegree),
		streams:   btree.NewMap[string, *streams.Group](treeDegree),
		offsets:   btree.NewBTreeGOptions(func(a, b OffsetRecord) bool { return a.Key.before(&b.Key) }, o),
		open: btree.NewBTreeGOptions(func(a, b pendingOffset) bool {
			return a.Key.before(&b.Key) || a.Key == b.Key && a.producer < b.producer
		}, o),
	}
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
func (s *State) Consumers() iter.Seq2[string, *consumer.Group] { return s.consumers.Scan }

// Groups yields all classic groups by id.
func (s *State) Groups() iter.Seq2[string, *records.GroupMetadataValue] { return s.groups.Scan }

// NumGroups counts the groups that can have offsets.
func (s *State) NumGroups() int { return s.groups.Len() + s.consumers.Len() + s.streams.Len() }

// NumOffsets counts the committed offsets.
func (s *State) NumOffsets() int { return s.offsets.Len() }

// Offset returns a committed offset, nil when there is none.
func (s *State) Offset(group string, tp TopicPartition) *Offset {
	r, _ := s.offsets.Get(OffsetRecord{Key: OffsetKey{group, tp}})
	return r.Value
}

// Offsets yields the committed offsets of a group by topic and partition.
func (s *State) Offsets(group string) iter.Seq2[TopicPartition, *Offset] {
	return func(yield func(TopicPartition, *Offset) bool) {
		s.offsets.Ascend(firstOf(group), func(r OffsetRecord) bool { return r.Key.Group == group && yield(r.Key.TopicPartition, r.Value) })
	}
}

// Unstable tells whether a transaction that has not ended commits this offset.
func (s *State) Unstable(group string, tp TopicPartition) bool {
	return len(s.pending(OffsetKey{group, tp})) > 0
}

// pending lists what open transactions commit for a key.
func (s *State) pending(k OffsetKey) []pendingOffset {
	var out []pendingOffset
	s.open.Ascend(pendingOffset{math.MinInt64, OffsetRecord{Key: k}}, func(p pendingOffset) bool {
		if p.Key == k {
			out = append(out, p)
		}
		return p.Key == k
	})
	return out
}

// unstableIn lists the offsets of a group that open transactions commit.
func (s *State) unstableIn(group string) []TopicPartition {
	var out []TopicPartition
	for p := range s.open.Scan {
		if p.Key.Group == group {
			out = append(out, p.Key.TopicPartition)
		}
	}
	return out
}

// Apply returns the state after the records of a batch that begins at offset base. States share trees, so only one
// goroutine at a time may call it on a state and those derived from it.
func (s *State) Apply(base int64, recs []Record) *State {
	n := *s
	n.offsets, n.sizes.owned = s.offsets.Copy(), false
	if !s.changesOnlyOffsets(recs) {
		n.groups, n.consumers, n.shares, n.streams = s.groups.Copy(), s.consumers.Copy(), s.shares.Copy(), s.streams.Copy()
		n.open = s.open.Copy()
	}
	for i := range recs {
		n.apply(&recs[i], base+int64(recs[i].Delta))
		n.measure(&recs[i])
	}
	return &n
}

// changesOnlyOffsets reports whether recs are commits of one existing group outside of a transaction, as most batches are.
func (s *State) changesOnlyOffsets(recs []Record) bool {
	for i := range recs {
		r := &recs[i]
		if r.Offset == nil || r.Offset.Value == nil || r.Producer != noProducer || r.Offset.Key.Group != recs[0].Offset.Key.Group {
			return false
		}
	}
	return len(recs) == 0 || s.canHaveOffsets(recs[0].Offset.Key.Group)
}

func (s *State) apply(r *Record, at int64) {
	switch {
	case r.Group != nil:
		s.freeID(r.Group.ID)
		if r.Group.Value != nil {
			s.groups.Set(r.Group.ID, r.Group.Value)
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
			s.groups.Set(r.Offset.Key.Group, &v)
			s.measure(&Record{Group: &GroupRecord{ID: r.Offset.Key.Group, Value: &v}})
		}
		if r.Producer == noProducer {
			s.setOffset(*r.Offset)
		} else {
			old, _ := s.open.Set(pendingOffset{r.Producer, *r.Offset})
			s.sizes.add(r.Offset.Key.Group, r.Offset.bytes()-old.bytes())
		}
	case r.Marker != nil:
		s.end(r.Producer, r.Marker.Commit)
	}
}

// applyConsumer applies a record of a consumer group. The offsets of such a group may
// stand before it in the log: then they have made a classic one, whose place it takes.
func (s *State) applyConsumer(r *consumer.Record) {
	s.shares.Delete(r.Group) // as in freeID
	s.streams.Delete(r.Group)
	old := s.Consumer(r.Group)
	g := consumer.Apply(old, r)
	switch {
	case g != nil:
		s.consumers.Set(r.Group, g)
		s.groups.Delete(r.Group)
	case old != nil:
		s.consumers.Delete(r.Group)
	}
}

func (s *State) setOffset(r OffsetRecord) {
	old, _ := s.offsets.Set(r)
	s.sizes.add(r.Key.Group, r.bytes()-old.bytes())
}

func (s *State) deletePending(p pendingOffset) {
	s.open.Delete(p)
	s.sizes.add(p.Key.Group, -p.bytes())
}

// forget removes an offset, also from transactions that have not ended.
func (s *State) forget(k OffsetKey) {
	old, _ := s.offsets.Delete(OffsetRecord{Key: k})
	s.sizes.add(k.Group, -old.bytes())
	for _, p := range s.pending(k) {
		s.deletePending(p)
	}
}

// end finishes a transaction. What was committed outside of it after it keeps
// its place.
func (s *State) end(producer int64, commit bool) {
	var ended []pendingOffset
	for p := range s.open.Scan {
		if p.producer == producer {
			ended = append(ended, p)
		}
	}
	for _, p := range ended {
		s.deletePending(p)
		if old, ok := s.offsets.Get(p.OffsetRecord); commit && (!ok || p.Value.at > old.Value.at) {
			s.setOffset(p.OffsetRecord)
		}
	}
}

// firstOf stands before all offsets of a group.
func firstOf(group string) OffsetRecord {
	return OffsetRecord{Key: OffsetKey{group, TopicPartition{Partition: math.MinInt32}}}
}

// before orders keys by group, topic and partition.
func (k *OffsetKey) before(other *OffsetKey) bool {
	if c := strings.Compare(k.Group, other.Group); c != 0 {
		return c < 0
	}
	return k.Topic < other.Topic || k.Topic == other.Topic && k.Partition < other.Partition
}

package consumer

import (
	"fmt"
	"slices"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group/assignor"
	"weir/internal/node/coordinator/group/subscription"
	"weir/internal/node/metadata/image"
)

// Group is one consumer group. It is never changed.
//
// invariant: names, patterns, assignors, protocols and classic count what the
// members say; static and owned say where the members are. See Valid.
type Group struct {
	ID              string
	Epoch           int32
	MetadataHash    int64 // of the topics that are subscribed to; see hash.go
	AssignmentEpoch int32
	AssignmentMs    int64 // when the target was computed; 0 when that is not known
	// oldMetadata: there is a record of kind KindPartitionMetadata, to be removed.
	oldMetadata bool

	members sorted.Map[string, *Member]
	targets sorted.Map[string, assignor.Assignment]
	static  sorted.Map[string, string] // instance id → member id
	regexes sorted.Map[string, *Resolved]
	// owned counts the holders of each partition. Only a compacted log can make them more than one.
	owned sorted.Map[image.PartitionID, int]

	names     subscription.Index      // the members' names and the patterns' results
	patterns  sorted.Map[string, int] // members with each regular expression
	assignors sorted.Map[string, int] // members that prefer each assignor
	classic   int                     // members of the classic protocol
	protocols sorted.Map[string, int] // classic members that support each protocol
}

// Resolved is the topics that a regular expression matched.
type Resolved struct {
	Topics      []string // by name
	Version     int64    // offset of the metadata image that was looked at
	TimestampMs int64
}

// State of a group, derived from it.
type State uint8

// The states.
const (
	Empty State = iota
	Assigning
	Reconciling
	StableGroup
)

var stateNames = [...]string{"Empty", "Assigning", "Reconciling", "Stable"}

// String is Kafka's name of the state.
func (s State) String() string { return stateNames[s] }

var noOwners = sorted.New[image.PartitionID, int](image.PartitionID.Compare)

// New is a group without members, of which there is no record.
func New(id string) *Group { return &Group{ID: id, Epoch: 1, AssignmentEpoch: 1, owned: noOwners} }

// State is where the group stands. It looks at all members.
func (g *Group) State() State {
	switch {
	case g.Size() == 0:
		return Empty
	case g.Epoch > g.AssignmentEpoch:
		return Assigning
	}
	for _, m := range sorted.All(g.members) {
		if !m.reconciled(g.AssignmentEpoch) {
			return Reconciling
		}
	}
	return StableGroup
}

// Size is the number of members.
func (g *Group) Size() int { return g.members.Len() }

// Member returns a member, nil when there is none of that id.
func (g *Group) Member(id string) *Member {
	m, _ := g.members.Get(id)
	return m
}

// Subscribed tells whether any member reads a topic.
func (g *Group) Subscribed(topic string) bool { return g.names.Has(topic) }

// Topics returns the names of the subscribed topics. The caller must not modify them.
func (g *Group) Topics() []string { return g.names.Names() }

// Target is what a member shall have.
func (g *Group) Target(id string) assignor.Assignment {
	a, _ := g.targets.Get(id)
	return a
}

// staticMember is the member of an instance id, nil for none.
func (g *Group) staticMember(instance *string) *Member {
	if instance == nil {
		return nil
	}
	id, ok := g.static.Get(*instance)
	if !ok {
		return nil
	}
	return g.Member(id)
}

func (g *Group) resolved(regex string) *Resolved {
	r, _ := g.regexes.Get(regex)
	return r
}

// matched returns the topics of a pattern's stored result.
func (g *Group) matched(regex string) []string {
	if r := g.resolved(regex); r != nil {
		return r.Topics
	}
	return nil
}

// Apply returns the group after a record, nil when it is gone. g is nil when there
// was no such group; a tombstone then changes nothing. It keeps the record's value.
func Apply(g *Group, r *Record) *Group {
	if g == nil {
		if r.Value == nil {
			return nil
		}
		g = New(r.Group)
	}
	n := *g
	switch v := r.Value.(type) {
	case *records.ConsumerGroupMetadataValue:
		n.Epoch, n.MetadataHash = v.Epoch, v.MetadataHash
	case *records.ConsumerGroupPartitionMetadataValue:
		n.oldMetadata = true
	case *records.ConsumerGroupMemberMetadataValue:
		n.putMetadata(n.orNew(r.Of).withMetadata(v))
	case *records.ConsumerGroupTargetAssignmentMetadataValue:
		n.AssignmentEpoch, n.AssignmentMs = v.AssignmentEpoch, v.AssignmentTimestamp
	case *records.ConsumerGroupTargetAssignmentMemberValue:
		n.targets = n.targets.Set(r.Of, targetFrom(v))
	case *records.ConsumerGroupCurrentMemberAssignmentValue:
		n.putCurrent(n.orNew(r.Of).withCurrent(v))
	case *records.ConsumerGroupRegularExpressionValue:
		n.resolve(r.Of, &Resolved{Topics: subscription.Sorted(v.Topics), Version: v.Version, TimestampMs: v.Timestamp})
	case nil:
		if r.Kind == KindGroup {
			return nil
		}
		n.bury(r)
	default:
		panic(fmt.Sprintf("BUG: no meaning of %T", v))
	}
	return &n
}

// bury applies a tombstone of a part of the group.
func (g *Group) bury(r *Record) {
	switch r.Kind {
	case KindPartitionMetadata:
		g.oldMetadata = false
	case KindMember:
		if m := g.Member(r.Of); m != nil {
			g.drop(m)
		}
	case KindTarget:
		g.AssignmentEpoch, g.AssignmentMs = -1, 0
	case KindTargetMember:
		g.targets = g.targets.Delete(r.Of)
	case KindCurrent:
		if m := g.Member(r.Of); m != nil {
			left := *m
			left.Epoch, left.PreviousEpoch, left.Assigned, left.Revoking = LeaveEpoch, LeaveEpoch, nil, nil
			g.putCurrent(&left)
		}
	case KindRegex:
		g.resolve(r.Of, nil)
	}
}

func (g *Group) orNew(id string) *Member {
	if m := g.Member(id); m != nil {
		return m
	}
	return newMember(id)
}

func targetFrom(v *records.ConsumerGroupTargetAssignmentMemberValue) assignor.Assignment {
	a := make(assignor.Assignment, 0, len(v.TopicPartitions))
	for _, t := range v.TopicPartitions {
		a = append(a, assignor.Partitions{Topic: t.TopicID, Partitions: slices.Clone(t.Partitions)})
	}
	a.Sort()
	return a
}

func targetRecord(group, member string, a assignor.Assignment) Record {
	v := records.NewConsumerGroupTargetAssignmentMemberValue()
	for _, t := range a {
		row := records.NewConsumerGroupTargetAssignmentMemberValueTopicPartition()
		row.TopicID, row.Partitions = t.Topic, t.Partitions
		v.TopicPartitions = append(v.TopicPartitions, row)
	}
	return Record{Kind: KindTargetMember, Group: group, Of: member, Value: &v}
}

// putMetadata stores a member whose partitions are unchanged. Like the other methods that change g, it is only for
// Apply's working copy.
func (g *Group) putMetadata(m *Member) {
	old := g.orNew(m.ID)
	g.names, m.Topics = g.names.Replace(old.Topics, m.Topics)
	g.tally(old, -1)
	g.tally(m, 1)
	g.leaveInstance(old) // it may have another one now
	g.put(m)
}

// putCurrent stores a member whose metadata is unchanged.
func (g *Group) putCurrent(m *Member) {
	g.movePartitions(g.orNew(m.ID), m)
	g.put(m)
}

func (g *Group) put(m *Member) {
	g.members = g.members.Set(m.ID, m)
	if m.InstanceID != nil && g.staticMember(m.InstanceID) != m {
		g.static = g.static.Set(*m.InstanceID, m.ID)
	}
}

// drop takes a member out.
func (g *Group) drop(m *Member) {
	g.names, _ = g.names.Replace(m.Topics, nil)
	g.tally(m, -1)
	g.movePartitions(m, &Member{})
	g.members = g.members.Delete(m.ID)
	g.leaveInstance(m)
}

// leaveInstance frees a member's instance id, unless another has it by now.
func (g *Group) leaveInstance(m *Member) {
	if m.InstanceID == nil {
		return
	}
	if id, ok := g.static.Get(*m.InstanceID); ok && id == m.ID {
		g.static = g.static.Delete(*m.InstanceID)
	}
}

// movePartitions counts the difference between what a member held and what it holds now.
func (g *Group) movePartitions(old, now *Member) {
	countMissing := func(these, from Owned, by int) {
		for topic, ps := range these {
			others := from[topic]
			for p := range ps {
				if _, both := others[p]; !both {
					g.owned = sorted.AddCount(g.owned, image.PartitionID{Topic: topic, Partition: p}, by)
				}
			}
		}
	}
	countMissing(now.Assigned, old.Assigned, 1)
	countMissing(now.Revoking, old.Revoking, 1)
	countMissing(old.Assigned, now.Assigned, -1)
	countMissing(old.Revoking, now.Revoking, -1)
}

// tally counts a member's pattern, assignor and protocols, or takes them back.
func (g *Group) tally(m *Member, by int) {
	if r := m.regex(); r != "" {
		g.patterns = sorted.AddCount(g.patterns, r, by)
	}
	if m.Assignor != nil {
		g.assignors = sorted.AddCount(g.assignors, *m.Assignor, by)
	}
	if m.Classic != nil {
		g.classic += by
		seen := map[string]bool{}
		for _, p := range m.Classic.SupportedProtocols {
			if !seen[p.Name] {
				seen[p.Name] = true
				g.protocols = sorted.AddCount(g.protocols, p.Name, by)
			}
		}
	}
}

// resolve replaces what a regular expression matches, nil for nothing known.
func (g *Group) resolve(regex string, r *Resolved) {
	had := g.matched(regex)
	if r == nil {
		g.names, _ = g.names.Replace(had, nil)
		g.regexes = g.regexes.Delete(regex)
		return
	}
	g.names, r.Topics = g.names.Replace(had, r.Topics)
	g.regexes = g.regexes.Set(regex, r)
}

// Tombstones are the records that remove the group.
func (g *Group) Tombstones() []Record { return g.tombstones(sorted.Keys(g.members)) }

func (g *Group) tombstones(ids []string) []Record {
	var out []Record
	each := func(kind Kind) {
		for _, id := range ids {
			out = append(out, Record{Kind: kind, Group: g.ID, Of: id})
		}
	}
	each(KindCurrent)
	each(KindTargetMember)
	out = append(out, Record{Kind: KindTarget, Group: g.ID})
	each(KindMember)
	for regex := range sorted.All(g.regexes) {
		out = append(out, Record{Kind: KindRegex, Group: g.ID, Of: regex})
	}
	return append(out, Record{Kind: KindPartitionMetadata, Group: g.ID}, Record{Kind: KindGroup, Group: g.ID})
}

// Valid checks what Group says of its fields, by counting again. It is costly, for tests.
func (g *Group) Valid() error {
	n := New(g.ID)
	for _, m := range sorted.All(g.members) {
		n.putMetadata(new(*m))
		n.movePartitions(&Member{}, m)
	}
	for regex, r := range sorted.All(g.regexes) {
		n.resolve(regex, new(*r))
	}
	switch {
	case n.classic != g.classic:
		return fmt.Errorf("%d classic members, counted as %d", n.classic, g.classic)
	case !slices.Equal(n.names.Names(), g.names.Names()), !sorted.Equal(n.patterns, g.patterns),
		!sorted.Equal(n.assignors, g.assignors), !sorted.Equal(n.protocols, g.protocols):
		return fmt.Errorf("what the members of %s say is counted wrongly", g.ID)
	case !sorted.Equal(n.static, g.static):
		return fmt.Errorf("the static members of %s are not what they say", g.ID)
	case !sorted.Equal(n.owned, g.owned):
		return fmt.Errorf("partitions of %s are owned by others than its members say", g.ID)
	}
	return nil
}

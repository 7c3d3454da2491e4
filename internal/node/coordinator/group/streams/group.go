package streams

import (
	"cmp"
	"fmt"
	"slices"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group/streams/topology"
	"weir/internal/node/metadata/image"
)

// Protocol is the type and the protocol type with which a streams group is listed.
const Protocol = "streams"

// Group is one streams group. It is never changed, and any goroutine may read it.
type Group struct {
	ID string

	meta            *records.StreamsGroupMetadataValue
	topology        *topology.Topology // nil only in a log that has lost the record
	assignmentEpoch int32
	assignedAtMs    int64 // 0 if unknown
	members         sorted.Map[string, *member]
	targets         sorted.Map[string, tasks]
	// Derived from the members:
	holdings  sorted.Map[holding, struct{}]
	claims    sorted.Map[claim, struct{}]
	endpoints uint32 // the sum of their endpoint digests
}

// member is a stream thread. It is immutable once it is in a Group.
type member struct {
	id            string
	meta          *records.StreamsGroupMemberMetadataValue
	epoch         int32
	previousEpoch int32
	phase         phase
	assigned      tasks
	revoking      tasks
	digest        uint32 // endpointDigest; replace sets it
}

// phase is a member's progress towards its target, as it is stored. Other values come from a newer version.
type phase int8

const (
	stable     phase = 1
	unrevoked  phase = 2 // it has yet to give up tasks
	unreleased phase = 3 // it waits for tasks that others hold
)

// holding says that a member holds a copy of a task.
type holding struct {
	subtopology string
	partition   int32
	role        role
	member      string
}

func (a holding) compare(b holding) int {
	return cmp.Or(cmp.Compare(a.partition, b.partition), cmp.Compare(a.subtopology, b.subtopology),
		cmp.Compare(a.role, b.role), cmp.Compare(a.member, b.member))
}

// State is the state of a group, which is derived from it.
type State uint8

// The states.
const (
	Empty State = iota
	NotReady
	Assigning
	Reconciling
	Stable
)

// String returns Kafka's name of the state.
func (s State) String() string {
	return [...]string{"Empty", "NotReady", "Assigning", "Reconciling", "Stable"}[s]
}

var (
	noHoldings = sorted.New[holding, struct{}](holding.compare)
	noClaims   = sorted.New[claim, struct{}](claim.compare)
)

// New returns a group of which there is no record.
func New(id string) *Group {
	meta := records.NewStreamsGroupMetadataValue()
	meta.Epoch = 1
	return &Group{ID: id, meta: &meta, assignmentEpoch: 1, holdings: noHoldings, claims: noClaims}
}

// Size returns the number of members.
func (g *Group) Size() int { return g.members.Len() }

// State looks at all members.
func (g *Group) State() State {
	switch {
	case g.Size() == 0:
		return Empty
	case g.topology == nil || g.topology.Epoch != g.meta.ValidatedTopologyEpoch:
		return NotReady
	case g.meta.Epoch > g.assignmentEpoch:
		return Assigning
	}
	for _, m := range sorted.All(g.members) {
		if m.phase != stable || m.epoch != g.assignmentEpoch {
			return Reconciling
		}
	}
	return Stable
}

// Subscribed reports whether the group has members and its topology reads a topic.
func (g *Group) Subscribed(topic string) bool {
	_, ok := g.reader(topic)
	return ok && g.Size() > 0
}

// Topics returns the names of the topology's topics, including changelogs. The caller must not modify them.
func (g *Group) Topics() []string {
	if g.topology == nil {
		return nil
	}
	return g.topology.Topics
}

// KnownPartitions returns for how many partitions of a topic the targets were computed. It returns 0 while they are out
// of date, because those of a removed member are then missing.
func (g *Group) KnownPartitions(t *image.Topic) (count int32) {
	subtopology, ok := g.reader(t.Name)
	if !ok || g.assignmentEpoch < g.meta.Epoch {
		return 0
	}
	for _, target := range sorted.All(g.targets) {
		for _, assigned := range target {
			if assigned.subtopology == subtopology {
				count = max(count, assigned.partition+1)
			}
		}
	}
	return count
}

// FindMember reports whether the group has a member, and whether that is static.
func (g *Group) FindMember(id string) (found, static bool) {
	m := g.member(id)
	return m != nil, m != nil && m.instance() != nil
}

func (g *Group) reader(topic string) (subtopology string, ok bool) {
	if g.topology == nil {
		return "", false
	}
	return g.topology.Reader(topic)
}

func (g *Group) member(id string) *member {
	m, _ := g.members.Get(id)
	return m
}

func (g *Group) target(id string) tasks {
	t, _ := g.targets.Get(id)
	return t
}

// memberOrNew returns a copy of a member, or a blank one.
func (g *Group) memberOrNew(id string) *member {
	if m := g.member(id); m != nil {
		return new(*m)
	}
	return &member{id: id, phase: stable, meta: &records.StreamsGroupMemberMetadataValue{RebalanceTimeoutMs: -1, TopologyEpoch: -1}}
}

// Apply returns the group after a record, or nil if it is gone. g is nil if there was no such group. It keeps the record's value.
func Apply(g *Group, r *Record) *Group {
	if r.Value == nil && (g == nil || r.Kind == KindGroup) {
		return nil
	}
	if g == nil {
		g = New(r.Group)
	}
	n := *g
	switch v := r.Value.(type) {
	case *records.StreamsGroupMetadataValue:
		n.meta = v
	case *records.StreamsGroupTopologyValue:
		n.topology = topology.New(v)
	case *records.StreamsGroupMemberMetadataValue:
		m := n.memberOrNew(r.Member)
		m.meta = v
		n.replace(r.Member, m)
	case *records.StreamsGroupCurrentMemberAssignmentValue:
		m := n.memberOrNew(r.Member)
		m.readCurrent(v)
		n.replace(r.Member, m)
	case *records.StreamsGroupTargetAssignmentMetadataValue:
		n.assignmentEpoch, n.assignedAtMs = v.AssignmentEpoch, v.AssignmentTimestamp
	case *records.StreamsGroupTargetAssignmentMemberValue:
		n.targets = n.targets.Set(r.Member, readTarget(v))
	case nil:
		n.deletePart(r)
	default:
		panic(fmt.Sprintf("BUG: no meaning of %T", v))
	}
	return &n
}

// deletePart applies a tombstone to Apply's working copy.
func (g *Group) deletePart(r *Record) {
	switch r.Kind {
	case KindTopology:
		g.topology = nil
	case KindTarget:
		g.assignmentEpoch, g.assignedAtMs = 1, 0
	case KindTargetMember:
		g.targets = g.targets.Delete(r.Member)
	case KindMember:
		g.replace(r.Member, nil)
	case KindCurrent:
		if m := g.member(r.Member); m != nil {
			g.replace(m.id, &member{id: m.id, meta: m.meta, epoch: leaveEpoch, previousEpoch: leaveEpoch, phase: stable})
		}
	}
}

// replace sets a member of Apply's working copy, or removes it if m is nil.
func (g *Group) replace(id string, m *member) {
	old := cmp.Or(g.member(id), &member{})
	if m == nil {
		g.members = g.members.Delete(id)
		m = &member{}
	} else {
		m.digest = m.endpointDigest()
		g.members = g.members.Set(id, m)
	}
	g.moveClaim(id, old.instance(), m.instance())
	g.endpoints += m.digest - old.digest
	if slices.Equal(old.assigned, m.assigned) && slices.Equal(old.revoking, m.revoking) {
		return
	}
	changes := new(sorted.Draft)
	for _, t := range slices.Concat(old.assigned, old.revoking) {
		if !m.holds(t) {
			sorted.Remove(changes, &g.holdings, holding{t.subtopology, t.partition, t.role, id})
		}
	}
	for _, t := range slices.Concat(m.assigned, m.revoking) {
		if !old.holds(t) {
			sorted.Put(changes, &g.holdings, holding{t.subtopology, t.partition, t.role, id}, struct{}{})
		}
	}
}

func (m *member) holds(t task) bool { return m.assigned.has(t) || m.revoking.has(t) }

// Tombstones returns the records that delete a group without members. Kafka checks their order when it loads them.
func (g *Group) Tombstones() (out []Record) {
	for id := range sorted.All(g.targets) {
		out = append(out, Record{Kind: KindTargetMember, Group: g.ID, Member: id})
	}
	for _, kind := range []Kind{KindTarget, KindTopology, KindGroup} {
		out = append(out, Record{Kind: kind, Group: g.ID})
	}
	return out
}

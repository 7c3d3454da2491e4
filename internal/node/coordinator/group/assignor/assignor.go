package assignor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"weir/internal/common/protocol/uuid"
)

// Names of the assignors, as in group.consumer.assignors.
const (
	Uniform = "uniform"
	Range   = "range"
)

// Assignment is partitions by ascending topic id; each topic once, none without partitions. It is
// shared, and not written to once it has been handed out.
type Assignment []Partitions

// Partitions are partitions of a topic, in ascending order.
type Partitions struct {
	Topic      uuid.UUID
	Partitions []int32
}

// Equal reports whether two assignments have the same partitions.
func (a Assignment) Equal(b Assignment) bool {
	return slices.EqualFunc(a, b, func(x, y Partitions) bool { return x.Topic == y.Topic && slices.Equal(x.Partitions, y.Partitions) })
}

// Sort orders an assignment that was read from a record, in place.
func (a Assignment) Sort() {
	for _, t := range a {
		slices.Sort(t.Partitions)
	}
	slices.SortFunc(a, func(x, y Partitions) int { return x.Topic.Compare(y.Topic) })
}

// add appends a partition that follows all others.
func (a Assignment) add(topic uuid.UUID, partition int32) Assignment {
	if len(a) == 0 || a[len(a)-1].Topic != topic {
		a = append(a, Partitions{Topic: topic})
	}
	a[len(a)-1].Partitions = append(a[len(a)-1].Partitions, partition)
	return a
}

// Member is a member for whom partitions are sought.
type Member struct {
	ID         string
	InstanceID *string
	// Topics are those to which it subscribes and that exist. Members with the same topics should share one list.
	Topics []uuid.UUID
	// Had is what it was assigned before.
	Had Assignment
}

// Group is what an assignor looks at.
type Group struct {
	Members []Member
	// Partitions is how many partitions a topic has; every topic of Members exists.
	Partitions func(topic uuid.UUID) int32
}

// Assign computes what each member gets; one that gets nothing may be missing.
// What members claim to have had may be wrong: see claim. It fails for an unknown name.
func Assign(name string, g *Group) (map[string]Assignment, error) {
	switch {
	case len(g.Members) == 0:
		return nil, nil
	case name == Range:
		return assignRanges(g), nil
	case name == Uniform && g.homogeneous():
		return assignUniform(g), nil
	case name == Uniform:
		return assignMixed(g), nil
	}
	return nil, fmt.Errorf("there is no assignor %q", name)
}

// homogeneous reports whether all members subscribe to the same topics.
func (g *Group) homogeneous() bool {
	first := g.Members[0].Topics
	sorted := sortTopics(first)
	for _, m := range g.Members {
		if len(m.Topics) != len(first) || len(first) > 0 && &m.Topics[0] != &first[0] && !slices.Equal(sortTopics(m.Topics), sorted) {
			return false
		}
	}
	return true
}

func sortTopics(topics []uuid.UUID) []uuid.UUID {
	return slices.SortedFunc(slices.Values(topics), uuid.UUID.Compare)
}

func byID(a, b Member) int { return cmp.Compare(a.ID, b.ID) }

// listSubscribers returns the subscribed topics in ascending order, and for each the indexes of its members.
func listSubscribers(members []Member) ([]uuid.UUID, map[uuid.UUID][]int32) {
	subscribers := map[uuid.UUID][]int32{}
	for i, m := range members {
		for _, id := range m.Topics {
			subscribers[id] = append(subscribers[id], int32(i))
		}
	}
	return slices.SortedFunc(maps.Keys(subscribers), uuid.UUID.Compare), subscribers
}

// nobody is the owner of a partition that has none.
const nobody = -1

// unowned is a list of owners, by partition, for a topic of n partitions.
func unowned(n int32) []int {
	return slices.Repeat([]int{nobody}, int(n))
}

// claim makes a member the owner of a partition that it says it had, if the partition exists and has no owner yet.
func claim(owners []int, p int32, member int) bool {
	if p < 0 || int(p) >= len(owners) || owners[p] != nobody {
		return false
	}
	owners[p] = member
	return true
}

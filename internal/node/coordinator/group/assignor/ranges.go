package assignor

import (
	"cmp"
	"slices"

	"weir/internal/common/protocol/uuid"
)

// assignRanges cuts each topic into one piece for each of its subscribers. These
// are ranked by byInstance, the same for all topics: those who subscribe
// to the same topics get the same partitions of topics that are equally large.
func assignRanges(g *Group) map[string]Assignment {
	members := slices.SortedFunc(slices.Values(g.Members), byInstance)
	out := make(map[string]Assignment, len(members))
	cut := func(topic uuid.UUID, subscribers int, member func(rank int32) int32) {
		n, pieces := g.Partitions(topic), int32(subscribers)
		for rank := range min(n, pieces) {
			id := members[member(rank)].ID
			out[id] = append(out[id], Partitions{topic, piece(n, pieces, rank)})
		}
	}
	if g.homogeneous() { // without a list of all members for each topic
		for _, topic := range sortTopics(members[0].Topics) {
			cut(topic, len(members), func(rank int32) int32 { return rank })
		}
		return out
	}
	topics, subscribers := listSubscribers(members)
	for _, topic := range topics {
		cut(topic, len(subscribers[topic]), func(rank int32) int32 { return subscribers[topic][rank] })
	}
	return out
}

// byInstance compares two members: static ones, by instance id, come before the
// others, by member id.
func byInstance(a, b Member) int {
	x, y := a.InstanceID, b.InstanceID
	if x != nil && y != nil {
		return cmp.Or(cmp.Compare(*x, *y), byID(a, b))
	}
	if x == nil && y == nil {
		return byID(a, b)
	}
	if x != nil {
		return -1
	}
	return 1
}

// piece is the k-th of m pieces of n partitions, of which the first n%m are one
// larger than the others.
func piece(n, m, k int32) []int32 {
	q, r := n/m, n%m
	from, to := k*q+min(k, r), (k+1)*q+min(k+1, r)
	ps := make([]int32, 0, to-from)
	for p := from; p < to; p++ {
		ps = append(ps, p)
	}
	return ps
}

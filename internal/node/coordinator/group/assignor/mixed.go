package assignor

import (
	"slices"

	"weir/internal/common/protocol/uuid"
)

// assignMixed assigns partitions to members whose subscriptions differ. Partitions of one topic are interchangeable, so it
// first computes how many each subscriber holds (balance.go) and only then which ones.
func assignMixed(g *Group) map[string]Assignment {
	members := slices.SortedFunc(slices.Values(g.Members), byID)
	topics, subscribers := listSubscribers(members)

	var net network
	for range members {
		net = append(net, &node{})
	}
	edges := make(map[uuid.UUID][]edge, len(topics))
	owners := make(map[uuid.UUID][]int, len(topics)) // by partition: an index into the topic's edges
	for _, id := range topics {
		es := make([]edge, len(subscribers[id]))
		for e, member := range subscribers[id] {
			es[e] = edge{member: member, topic: int32(len(net))}
		}
		net, edges[id], owners[id] = append(net, &node{subscribers: es}), es, unowned(g.Partitions(id))
	}
	for i, m := range members {
		for _, had := range m.Had {
			e, subscribed := slices.BinarySearch(subscribers[had.Topic], int32(i))
			for _, p := range had.Partitions {
				if subscribed && claim(owners[had.Topic], p, e) {
					edges[had.Topic][e].had++
				}
			}
		}
	}
	// Any start in which members keep what they had will do. Round robin spreads each topic over its subscribers.
	turn := 0
	for _, id := range topics {
		es := edges[id]
		for _, e := range owners[id] {
			if e == nobody {
				e, turn = turn%len(es), turn+1
			}
			net.hold(&es[e], 1)
			net[es[e].member].load++
		}
	}
	net.balance(net)

	out := make(map[string]Assignment, len(members))
	for _, id := range topics {
		es := edges[id]
		for p, e := range reassign(owners[id], es) {
			member := members[es[e].member].ID
			out[member] = out[member].add(id, int32(p))
		}
	}
	return out
}

// reassign changes the owners of a topic's partitions to match the counts of its edges, which it uses up. A member keeps
// its lowest partitions; the others go to the first members that have room.
func reassign(owners []int, edges []edge) []int {
	for p, e := range owners {
		if e != nobody && edges[e].held > 0 {
			edges[e].held--
		} else {
			owners[p] = nobody
		}
	}
	next := 0
	for p, e := range owners {
		if e == nobody {
			for edges[next].held == 0 {
				next++
			}
			owners[p] = next
			edges[next].held--
		}
	}
	return owners
}

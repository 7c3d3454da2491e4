package assignor

import (
	"container/heap"
	"math"
)

// network is a flow network of members and topics. A partition travels from a member to its topic and on to another
// subscriber. Giving up a partition that the member had costs one move; getting it back refunds that move.
type network []*node

// edge is a subscription, with the number of the topic's partitions that the member had before and holds now.
type edge struct {
	member, topic, had, held int32
	listed                   bool // it is in the member's holdings
}

// node is a topic if it has subscribers, and otherwise a member.
type node struct {
	subscribers []edge
	holdings    []*edge // the edges of a member that hold a partition, or once did
	load        int     // how many partitions a member holds
	dist        int64   // cost of the cheapest path from a member that has too many
	potential   int64   // the previous dist, with which Dijkstra's algorithm can handle refunds
	slot        int     // position in the queue plus one, or 0
	next        int     // the first arc that push has not exhausted
}

const (
	moveCost  = 1 << 24 // a step costs 1, so fewer moves win over a shorter path
	unreached = math.MaxInt64
	settled   = math.MinInt64 // no path improves on this dist, so searches skip the node
)

// hold changes how many partitions an edge holds.
func (net network) hold(e *edge, n int) {
	if m := net[e.member]; !e.listed {
		m.holdings, e.listed = append(m.holdings, e), true
	}
	e.held += int32(n)
}

// arc returns the i-th way out of a node, its cost, and how many partitions can take it at that cost.
func (net network) arc(from *node, i int) (to *node, cost int64, room int) {
	if from.subscribers != nil {
		e := &from.subscribers[i]
		if e.held < e.had {
			return net[e.member], 1 - moveCost, int(e.had - e.held)
		}
		return net[e.member], 1, math.MaxInt
	}
	e := from.holdings[i]
	if e.held > e.had {
		return net[e.topic], 1, int(e.held - e.had)
	}
	return net[e.topic], 1 + moveCost, int(e.held)
}

// balance levels the loads of nodes. It moves partitions from members above the mean to members below it until no path is
// left. What the former still reach is then at or above the mean and the rest at or below it, so the two parts have nothing
// to exchange and are balanced separately. A split halves a part's members or its imbalance: the depth is logarithmic.
func (net network) balance(nodes []*node) {
	least, most, sum, members := math.MaxInt32, 0, 0, 0
	for _, n := range nodes {
		if n.subscribers == nil {
			least, most, sum, members = min(least, n.load), max(most, n.load), sum+n.load, members+1
		}
	}
	if most-least <= 1 {
		for _, n := range nodes {
			n.dist = settled
		}
		return
	}
	level := max(sum/members, least+1)
	for limit := net.search(nodes, level); limit != unreached; limit = net.search(nodes, level) {
		for _, n := range nodes {
			if n.dist == 0 {
				n.load -= net.push(n, n.load-level, level, limit)
			}
		}
	}
	var high, low []*node
	for _, n := range nodes {
		if n.dist == unreached {
			low = append(low, n)
		} else {
			high = append(high, n)
		}
	}
	net.balance(high) // first, so that searches in low stop at its settled nodes
	net.balance(low)
}

// search sets dist from the members above level. It returns the limit of dist within which a path to a member below level
// needs the fewest moves, or unreached.
func (net network) search(nodes []*node, level int) (limit int64) {
	var q queue
	for _, n := range nodes {
		n.dist, n.next = unreached, 0
		if n.load > level {
			q.lower(n, 0)
		}
	}
	limit = unreached
	var farthest int64
	for len(q) > 0 {
		n := heap.Pop(&q).(*node)
		farthest, n.potential = n.dist-n.potential, n.dist
		if n.subscribers == nil && n.load < level {
			limit = min(limit, (n.dist/moveCost+1)*moveCost)
		}
		for i := range len(n.subscribers) + len(n.holdings) {
			if to, cost, room := net.arc(n, i); room > 0 && n.dist+cost < to.dist {
				q.lower(to, n.dist+cost)
			}
		}
	}
	for _, n := range nodes {
		if n.dist == unreached {
			n.potential += farthest
		}
	}
	return limit
}

// push sends up to want partitions from n along cheapest paths to members below level, and returns how many it sent.
func (net network) push(n *node, want, level int, limit int64) (sent int) {
	if n.subscribers == nil && n.load < level && n.dist < limit {
		sent = min(want, level-n.load)
		n.load += sent
	}
	for sent < want && n.next < len(n.subscribers)+len(n.holdings) {
		moved := 0
		if to, cost, room := net.arc(n, n.next); room > 0 && n.dist+cost == to.dist {
			moved = net.push(to, min(want-sent, room), level, limit)
		}
		switch {
		case moved == 0:
			n.next++
		case n.subscribers != nil:
			net.hold(&n.subscribers[n.next], moved)
		default:
			net.hold(n.holdings[n.next], -moved)
		}
		sent += moved
	}
	return sent
}

// queue is a heap of nodes by dist minus potential.
type queue []*node

func (q queue) Len() int           { return len(q) }
func (q queue) Less(i, j int) bool { return q[i].dist-q[i].potential < q[j].dist-q[j].potential }
func (q queue) Swap(i, j int)      { q[i], q[j], q[i].slot, q[j].slot = q[j], q[i], j+1, i+1 }
func (q *queue) Push(n any)        { *q = append(*q, n.(*node)) }

func (q *queue) Pop() any {
	n := (*q)[len(*q)-1]
	*q, n.slot = (*q)[:len(*q)-1], 0
	return n
}

// lower reduces the dist of a node and queues it.
func (q *queue) lower(n *node, dist int64) {
	if n.dist = dist; n.slot == 0 {
		q.Push(n)
		n.slot = len(*q)
	}
	heap.Fix(q, n.slot-1)
}

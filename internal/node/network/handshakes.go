package network

import (
	"cmp"
	"container/heap"
	"context"
	"net/netip"
	"sync"
)

// handshakeClass is the urgency of a TLS handshake. Lower classes compute first.
type handshakeClass int

const (
	classBegun   handshakeClass = iota // this node has signed it already
	classNode                          // another node is connected from its address
	classClient                        // any other new handshake
	classCrowded                       // a crowd of handshakes from its address waits already
)

// handshakeQueue lets only a few of a listener's TLS handshakes compute at once, so that a rush leaves processors to
// the established connections.
//
// Among new handshakes of a class, the newest goes first. Its client has the most time left, whereas the oldest may
// give up just after its signature. A rush ends equally soon in either order, and a probe need not wait for its end.
type handshakeQueue struct {
	mu       sync.Mutex
	free     int // slots; none is free while a handshake waits
	arrivals uint64
	waiting  turnHeap
	waiters  map[netip.Addr]int
	nodes    map[netip.Addr]int // authenticated connections of other nodes
}

// turn is a handshake's place in the queue. It keeps that place when a message arrives in several parts.
type turn struct {
	address netip.Addr
	class   handshakeClass
	arrival uint64 // 0 until it first needs a slot
	index   int    // in the heap, or -1 once it has left it
	granted chan struct{}
}

func newHandshakeQueue(slots int) *handshakeQueue {
	return &handshakeQueue{free: slots, waiters: map[netip.Addr]int{}, nodes: map[netip.Addr]int{}}
}

// acquire waits for a slot, which the caller must release unless there is an error.
func (q *handshakeQueue) acquire(ctx context.Context, t *turn, begun bool) error {
	hasSlot := q.takeOrEnqueue(t, begun)
	if hasSlot {
		return nil
	}
	select {
	case <-t.granted:
		return nil
	case <-ctx.Done():
		q.withdraw(t)
		return context.Cause(ctx)
	}
}

// takeOrEnqueue returns true if it has taken a free slot.
func (q *handshakeQueue) takeOrEnqueue(t *turn, begun bool) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if t.arrival == 0 {
		q.arrivals++
		t.arrival = q.arrivals
		t.class = q.classifyLocked(t.address)
	}
	if begun {
		t.class = classBegun
	}
	if q.free > 0 {
		q.free--
		return true
	}
	t.granted = make(chan struct{})
	heap.Push(&q.waiting, t)
	addCount(q.waiters, t.address, 1)
	return false
}

func (q *handshakeQueue) classifyLocked(address netip.Addr) handshakeClass {
	switch {
	case q.waiters[address] >= crowd:
		return classCrowded
	case q.nodes[address] > 0:
		return classNode
	}
	return classClient
}

// withdraw ends a wait, and passes on a slot that was granted meanwhile.
func (q *handshakeQueue) withdraw(t *turn) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if t.index < 0 {
		q.releaseLocked()
		return
	}
	q.removeLocked(t)
}

func (q *handshakeQueue) release() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.releaseLocked()
}

func (q *handshakeQueue) releaseLocked() {
	if len(q.waiting) == 0 {
		q.free++
		return
	}
	next := q.waiting[0]
	q.removeLocked(next)
	close(next.granted)
}

func (q *handshakeQueue) removeLocked(t *turn) {
	heap.Remove(&q.waiting, t.index)
	addCount(q.waiters, t.address, -1)
}

// countNode changes the number of connections that other nodes have from an address.
func (q *handshakeQueue) countNode(address netip.Addr, change int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	addCount(q.nodes, address, change)
}

func addCount(counts map[netip.Addr]int, address netip.Addr, change int) {
	counts[address] += change
	if counts[address] == 0 {
		delete(counts, address)
	}
}

// turnHeap is a heap.Interface with the next turn on top.
type turnHeap []*turn

func (h *turnHeap) Len() int { return len(*h) }

func (h *turnHeap) Less(i, j int) bool {
	a, b := (*h)[i], (*h)[j]
	byArrival := cmp.Compare(b.arrival, a.arrival)
	if a.class == classBegun {
		byArrival = -byArrival
	}
	return cmp.Or(cmp.Compare(a.class, b.class), byArrival) < 0
}

func (h *turnHeap) Swap(i, j int) {
	turns := *h
	turns[i], turns[j] = turns[j], turns[i]
	turns[i].index, turns[j].index = i, j
}

func (h *turnHeap) Push(x any) {
	t := x.(*turn)
	t.index = len(*h)
	*h = append(*h, t)
}

func (h *turnHeap) Pop() any {
	last := len(*h) - 1
	t := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	t.index = -1
	return t
}

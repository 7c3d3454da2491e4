package coordinator

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
)

// Node is another broker.
type Node interface {
	Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
	Close()
}

// Outbox brings items to brokers. Each connection has one request at a time, which carries all that has come
// meanwhile. Items with the same key reach a broker in order.
type Outbox[T any] struct {
	clock   clock.Clock
	connect func(node int32) Node // nil for this broker
	// deliver sends items and waits for the answer. It returns those that have to go with
	// the next request.
	deliver func(n Node, items []T) (later []T)

	connections int // the most to one broker
	key         func(T) string

	mu    sync.Mutex
	boxes map[int32]*box[T]
	ended bool
	work  clock.WaitGroup // the senders of all boxes
}

// box is what is to go to one broker.
type box[T any] struct {
	nodes    []Node
	idle     []Node // a stack, so that a light load dials only one connection
	waiting  []T
	inFlight map[string]bool // by key
	senders  int             // goroutines that deliver until they find nothing to take
}

// NewOutbox returns an outbox that connects to a broker when the first item for it arrives, and keeps all items
// in order.
func NewOutbox[T any](c clock.Clock, connect func(int32) Node, deliver func(Node, []T) []T) *Outbox[T] {
	return NewParallelOutbox(c, connect, deliver, 1, func(T) string { return "" })
}

// NewParallelOutbox returns an outbox with several connections to each broker, because a broker executes the requests
// of one connection in turn. The nodes that connect returns should not dial before their first request.
func NewParallelOutbox[T any](
	c clock.Clock, connect func(int32) Node, deliver func(Node, []T) []T, connections int, key func(T) string,
) *Outbox[T] {
	return &Outbox[T]{
		clock: c, connect: connect, deliver: deliver, connections: connections, key: key, boxes: map[int32]*box[T]{},
	}
}

// Put adds an item; false: the outbox has been stopped.
func (o *Outbox[T]) Put(to int32, item T) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.ended {
		return false
	}
	b := o.boxes[to]
	if b == nil {
		b = o.newBox(to)
		o.boxes[to] = b
	}
	b.waiting = append(b.waiting, item)
	if b.senders < o.connections {
		b.senders++
		o.work.Go(o.clock, func() { o.run(b) })
	}
	return true
}

func (o *Outbox[T]) newBox(to int32) *box[T] {
	nodes := make([]Node, o.connections)
	for i := range nodes {
		nodes[i] = o.connect(to)
	}
	return &box[T]{nodes: nodes, idle: slices.Clone(nodes), inFlight: map[string]bool{}}
}

// shipment is the items of one request, and its connection.
type shipment[T any] struct {
	node  Node
	items []T
	keys  []string // kept apart, because deliver may overwrite the items
}

func (o *Outbox[T]) run(b *box[T]) {
	for {
		s, ok := o.take(b)
		if !ok {
			return
		}
		later := o.deliver(s.node, s.items)
		o.release(b, s, later)
	}
}

// take returns the next request, or else retires the sender. An item whose key is in flight stays, and the sender of
// that request finds it afterwards.
func (o *Outbox[T]) take(b *box[T]) (s shipment[T], ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	var blocked []T
	s.items = b.waiting[:0]
	for _, item := range b.waiting {
		key := o.key(item)
		if b.inFlight[key] {
			blocked = append(blocked, item)
			continue
		}
		s.items = append(s.items, item)
		s.keys = append(s.keys, key)
	}
	b.waiting = blocked
	if len(s.items) == 0 {
		b.senders--
		return s, false
	}
	for _, key := range s.keys {
		b.inFlight[key] = true
	}
	last := len(b.idle) - 1
	s.node = b.idle[last]
	b.idle = b.idle[:last]
	return s, true
}

// release frees a request's connection and keys, and puts the items that it left at the head of the queue.
func (o *Outbox[T]) release(b *box[T], s shipment[T], later []T) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, key := range s.keys {
		delete(b.inFlight, key)
	}
	b.idle = append(b.idle, s.node)
	b.waiting = slices.Insert(b.waiting, 0, later...)
}

// Stop closes the connections and waits until what was put before has been delivered,
// which then fails.
func (o *Outbox[T]) Stop() {
	o.mu.Lock()
	o.ended = true
	boxes := o.boxes
	o.boxes = nil
	o.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(boxes)) {
		for _, node := range boxes[id].nodes {
			if node != nil {
				node.Close()
			}
		}
	}
	o.work.Wait(o.clock)
}

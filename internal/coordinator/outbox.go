package coordinator

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
)

// Node is another broker.
type Node interface {
	Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
	Close()
}

// Outbox brings items to brokers. Requests to one broker go one at a time, and each
// carries all that has come meanwhile.
type Outbox[T any] struct {
	clock   clock.Clock
	connect func(node int32) Node // nil for this broker
	// deliver sends items and waits for the answer. It returns those that have to go with
	// the next request.
	deliver func(n Node, items []T) (later []T)

	mu    sync.Mutex
	boxes map[int32]*box[T]
	ended bool
	work  clock.WaitGroup // boxes that are busy
}

// box is what is to go to one broker.
type box[T any] struct {
	node    Node
	waiting []T
	busy    bool // somebody delivers, and goes on until nothing waits
}

// NewOutbox returns an outbox that connects to a broker when the first item for it arrives.
func NewOutbox[T any](c clock.Clock, connect func(int32) Node, deliver func(Node, []T) []T) *Outbox[T] {
	return &Outbox[T]{clock: c, connect: connect, deliver: deliver, boxes: map[int32]*box[T]{}}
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
		b = &box[T]{node: o.connect(to)}
		o.boxes[to] = b
	}
	b.waiting = append(b.waiting, item)
	if !b.busy {
		b.busy = true
		o.work.Go(o.clock, func() { o.run(b) })
	}
	return true
}

func (o *Outbox[T]) run(b *box[T]) {
	var items []T
	for {
		o.mu.Lock()
		items = append(items, b.waiting...)
		b.waiting = nil
		b.busy = len(items) > 0
		o.mu.Unlock()
		if len(items) == 0 {
			return
		}
		items = o.deliver(b.node, items)
	}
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
		if b := boxes[id]; b.node != nil {
			b.node.Close()
		}
	}
	o.work.Wait(o.clock)
}

// Call sends a request whose response has type T.
func Call[T kmsg.Response](ctx context.Context, node Node, req kmsg.Request) (T, error) {
	res, err := node.Do(ctx, req)
	typed, ok := res.(T)
	if err == nil && !ok {
		err = fmt.Errorf("%s returned a %T", kmsg.NameForKey(req.Key()), res)
	}
	return typed, err
}

package pace

import (
	"context"
	"slices"
	"sync"
	"time"

	"weir/internal/common/base/clock"
)

// patience is how long a check waits for its turn even if its context has ended. A node that stops therefore still
// stores the batches that wait only behind ordinary ones.
const patience = time.Second

// Turns bounds the checks that each topic runs at once: one for each core, or for every second core while its checks
// are costly. No topic waits for another. It is safe for concurrent use.
type Turns struct {
	clock clock.Clock
	cores int
	yield func()

	mu     sync.Mutex
	topics map[string]queue // only those with a running check
}

// queue is the state of one topic.
type queue struct {
	running  int
	isCostly bool // the check that ended last was
	waiters  []chan struct{}
}

// Pauser is implemented by a context whose owner times its work, and wants the wait for a turn left out.
type Pauser interface{ Pause(wait func()) }

// NewTurns returns the turns of a node with that many cores.
func NewTurns(c clock.Clock, cores int) *Turns {
	return &Turns{clock: c, cores: max(cores, 1), yield: yieldCore, topics: map[string]queue{}}
}

// take waits for a turn of the topic. It fails only if ctx ends.
func (t *Turns) take(ctx context.Context, topic string) error {
	granted := t.enqueue(topic)
	if granted == nil {
		return nil
	}
	wait := func() {
		clock.WaitAtMost(context.WithoutCancel(ctx), t.clock, granted, patience)
		clock.Wait(ctx, t.clock, granted)
	}
	if pauser, ok := ctx.(Pauser); ok {
		pauser.Pause(wait)
	} else {
		wait()
	}
	wasWaiting := t.withdraw(topic, granted)
	if wasWaiting {
		return ctx.Err()
	}
	return nil
}

// enqueue takes a free turn and returns nil, or else returns the channel that is closed when it has been granted one.
func (t *Turns) enqueue(topic string) (granted chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := t.topics[topic]
	if t.hasRoom(q) {
		q.running++
	} else {
		granted = make(chan struct{})
		q.waiters = append(q.waiters, granted)
	}
	t.topics[topic] = q
	return granted
}

// withdraw takes a waiter out of its queue. It returns false if the waiter has its turn.
func (t *Turns) withdraw(topic string, granted chan struct{}) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	select {
	case <-granted:
		return false
	default:
	}
	q := t.topics[topic]
	q.waiters = slices.DeleteFunc(q.waiters, func(w chan struct{}) bool { return w == granted })
	t.topics[topic] = q
	return true
}

// pass ends a turn, and hands the free ones to the oldest waiters.
func (t *Turns) pass(topic string, wasCostly bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := t.topics[topic]
	q.running--
	q.isCostly = wasCostly
	for len(q.waiters) > 0 && t.hasRoom(q) {
		close(q.waiters[0])
		q.waiters = q.waiters[1:]
		q.running++
	}
	if q.running == 0 {
		delete(t.topics, topic)
		return
	}
	t.topics[topic] = q
}

func (t *Turns) hasRoom(q queue) bool {
	if q.isCostly {
		return q.running < max(t.cores/2, 1)
	}
	return q.running < t.cores
}

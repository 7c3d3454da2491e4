package replication

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/storage/dirs"
)

// Even a change of role can wait for a disk, because it must not straddle an append. So each disk has a queue of the
// work that images cause, and applies it by itself. A disk that is behind is like a broker that reads the metadata
// late: leader epochs fence its replicas, and it catches up with one large step.

const (
	// maxApplyWait bounds the wait for a disk that is slow, but not stalled.
	maxApplyWait = 2 * time.Second
	// stallPoll is how often that wait checks for a stall.
	stallPoll = dirs.ApplyStallTime / 10
)

// dispatcher passes work to the disks.
type dispatcher struct {
	m       *Manager
	view    atomic.Pointer[view] // the latest; stored under mu
	workers clock.WaitGroup

	// mu guards life and the queue of every disk. It is never held during a call of a replica or a log.
	mu   sync.Mutex
	life context.Context // nil unless run is running
}

// workQueue needs only two places, because new work joins the pending batch.
type workQueue struct {
	running *workBatch
	pending *workBatch
}

// run lets the disks work in goroutines of their own until ctx ends. It then waits for them, so the logs can be closed.
func (x *dispatcher) run(ctx context.Context) {
	x.mu.Lock()
	x.life = ctx
	x.mu.Unlock()

	clock.Wait(ctx, x.m.o.Clock, nil)

	x.mu.Lock()
	x.life = nil
	x.mu.Unlock()
	x.workers.Wait(x.m.o.Clock)
}

// submit queues the work that fill plans. The caller must then call runHere or runOnDisks.
func (x *dispatcher) submit(fill func(*plan)) submitted {
	x.mu.Lock()
	defer x.mu.Unlock()
	p := &plan{m: x.m, view: x.view.Load(), chooser: x.m.o.Dirs.NewChooser()}
	fill(p)
	return submitted{dispatcher: x, batches: p.batches, mustFinish: p.mustFinish}
}

// submitted is the queued work of one plan.
type submitted struct {
	dispatcher *dispatcher
	batches    []*workBatch
	mustFinish []*workBatch
}

// runHere returns when the work is done, however long a disk takes.
func (s submitted) runHere() {
	for _, b := range s.batches {
		s.dispatcher.applyQueued(b.disk)
		<-b.done // another goroutine may have taken the batch
	}
}

// runOnDisks lets the disks work side by side, waits for those that keep up, and reports whether all have finished.
func (s submitted) runOnDisks() bool {
	ctx := s.dispatcher.startWorkers(s.batches)
	if ctx == nil {
		s.runHere()
		return true
	}
	for _, b := range s.mustFinish {
		clock.Wait(ctx, b.o.Clock, b.done)
	}
	finished := true
	for _, b := range s.batches {
		for ctx.Err() == nil && !b.isDone() && !b.isOverdue() {
			left := b.deadline.Sub(b.o.Clock.Now())
			clock.WaitAtMost(ctx, b.o.Clock, b.done, min(left, stallPoll))
		}
		finished = finished && b.isDone()
	}
	return finished
}

// startWorkers returns nil if it has started none. A single disk needs none, because it cannot delay another.
func (x *dispatcher) startWorkers(batches []*workBatch) context.Context {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.life == nil || len(x.m.disks) == 1 {
		return nil
	}
	for _, b := range batches {
		x.workers.Go(x.m.o.Clock, func() {
			if delay := x.m.o.Pace.ApplyDelay; delay != nil {
				delay()
			}
			x.applyQueued(b.disk)
		})
	}
	return x.life
}

// applyQueued applies a disk's batches until none is left. It returns at once if another goroutine is doing that.
func (x *dispatcher) applyQueued(d *disk) {
	x.mu.Lock()
	for d.queue.running == nil && d.queue.pending != nil {
		b := d.queue.pending
		d.queue = workQueue{running: b}
		x.mu.Unlock()

		b.apply()

		x.mu.Lock()
		d.queue.running = nil
		close(b.done)
	}
	x.mu.Unlock()
}

// isIdle reports whether every disk has applied the latest view.
func (x *dispatcher) isIdle() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.isIdleLocked()
}

func (x *dispatcher) isIdleLocked() bool {
	return !slices.ContainsFunc(x.m.disks, func(d *disk) bool { return d.queue != workQueue{} })
}

// retry places the replicas again that wait for something else than a new image, such as free space.
func (x *dispatcher) retry() {
	keys := x.m.ledger.takeRetries()
	if len(keys) > 0 {
		x.submit(func(p *plan) { p.addRoles(keys) }).runOnDisks()
	}
}

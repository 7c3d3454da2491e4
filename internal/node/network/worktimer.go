package network

import (
	"context"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
)

// WorkTimer is the context of one request. It measures the time until the handler returns or first waits: for records,
// a commit, a coordinator or the controller. That is what occupies a request thread in Kafka. Every such wait watches
// the context, so the first call of Done stops the timer.
//
// Requests cannot share a timer, because a context may still be watched after its handler has returned.
type WorkTimer struct {
	context.Context
	clock   clock.Clock
	began   time.Time
	elapsed atomic.Int64  // nanoseconds, or stillRunning
	paused  time.Duration // belongs to the handler's goroutine
}

const stillRunning = -1

// StartWorkTimer returns a running timer. If ctx is one already, it returns that.
func StartWorkTimer(ctx context.Context, c clock.Clock) *WorkTimer {
	if w, ok := ctx.(*WorkTimer); ok {
		return w
	}
	w := &WorkTimer{Context: ctx, clock: c, began: c.Now()}
	w.elapsed.Store(stillRunning)
	return w
}

// Done implements context.Context.
func (w *WorkTimer) Done() <-chan struct{} {
	if w.isRunning() {
		w.stopAt(w.clock.Now())
	}
	return w.Context.Done()
}

// Stop returns the time of the work. Only the handler's goroutine may call it.
func (w *WorkTimer) Stop() time.Duration {
	if w.isRunning() {
		w.stopAt(w.clock.Now())
	}
	return max(time.Duration(w.elapsed.Load())-w.paused, 0)
}

func (w *WorkTimer) isRunning() bool { return w.elapsed.Load() == stillRunning }

func (w *WorkTimer) stopAt(now time.Time) {
	w.elapsed.CompareAndSwap(stillRunning, int64(max(now.Sub(w.began), 0)))
}

// Work runs a part of a handler that counts as work, also if the handler has waited before it. It may be used only in
// Handle.
func (c *Conn) Work(work func()) {
	if c == nil || c.metering.work == nil || c.metering.work.isRunning() {
		work()
		return
	}
	w := c.metering.work
	began := w.clock.Now()
	work()
	w.paused -= w.clock.Now().Sub(began)
}

// Pause runs a wait that does not watch the context, so that it does not count as work. It may be used only in Handle.
func (c *Conn) Pause(wait func()) {
	if c == nil || c.metering.work == nil || !c.metering.work.isRunning() {
		wait()
		return
	}
	w := c.metering.work
	began := w.clock.Now()
	wait()
	w.paused += w.clock.Now().Sub(began)
}

package network

import (
	"errors"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/wake"
	"weir/internal/common/protocol/wire"
)

// owe hands an answer to the writer goroutine, which is started with the first.
func (c *Conn) owe(a answer) {
	if c.queue == nil {
		c.queue = make(chan *answer, maxPendingSyncs)
		c.written = make(chan struct{})
		go c.writeOwed()
	}
	c.owed.Add(1)
	c.srv.stats.Pending.Add(1)
	c.queue <- &a
}

// writeOwed is the writer goroutine. Responses leave in the order of their requests, and those that are ready together
// leave in one write. After a wire.Fail, or when the connection is cut, the rest is completed and dropped.
func (c *Conn) writeOwed() {
	defer close(c.written)
	waiter := pendingWaiter{clock: c.srv.o.Clock, cut: c.life.Done()}
	defer waiter.stop()
	for a := range c.queue {
		resp := a.resp
		if p, ok := resp.(wire.Pending); ok {
			if !wake.IsClosed(p.Done) {
				c.settleError(a, c.flush())
				waiter.wait(p)
				c.rejoinBurst(&waiter, a.started)
			}
			resp = p.Finish()
			c.burst.countResponse()
		}
		if _, ok := resp.(wire.Message); !ok {
			c.settleError(a, c.flush())
		}
		c.more = len(c.queue) > 0
		c.settleError(a, c.complete(*a, resp))
		c.srv.stats.Pending.Add(-1)
		c.mu.Lock()
		c.owed.Add(-1)
		c.mu.Unlock()
		c.settled.Broadcast()
	}
}

// pendingWaiter waits for a connection's pending responses. Its one timer is moved only when it would be late, so a request
// that commits in time costs no timer operation.
type pendingWaiter struct {
	clock clock.Clock
	cut   <-chan struct{}
	alarm *clock.Alarm // nil until the first deadline
	due   time.Time    // of the alarm; zero after it has fired
}

func (w *pendingWaiter) wait(p wire.Pending) {
	var deadline time.Time
	var fired <-chan struct{}
	if p.Timeout > 0 {
		deadline = w.clock.Now().Add(p.Timeout)
		w.arm(deadline, p.Timeout)
		fired = w.alarm.C
	}
	for {
		select {
		case <-fired:
			w.due = time.Time{}
			if left := deadline.Sub(w.clock.Now()); left > 0 {
				w.arm(deadline, left)
				continue
			}
		case <-p.Done:
		case <-p.Canceled:
		case <-w.cut:
		}
		return
	}
}

func (w *pendingWaiter) arm(deadline time.Time, left time.Duration) {
	switch {
	case w.alarm == nil:
		w.alarm, w.due = clock.NewAlarm(w.clock, left), deadline
	case w.due.IsZero() || deadline.Before(w.due):
		w.alarm.Set(left)
		w.due = deadline
	}
}

func (w *pendingWaiter) stop() {
	if w.alarm != nil {
		w.alarm.Stop()
	}
}

// settleError deals with an error of writing an owed answer. The reader has already stopped for an answer that was a
// wire.Fail from the start; for one that became it, it is stopped here and closes the connection.
func (c *Conn) settleError(a *answer, err error) {
	if err == nil || c.life.Err() != nil || c.refused != nil {
		return
	}
	var fail *failure
	if !errors.As(err, &fail) {
		c.report(err)
		c.kill(err)
		return
	}
	c.refused = fail
	if _, known := a.resp.(wire.Fail); !known {
		c.report(err)
		c.stopReading()
	}
}

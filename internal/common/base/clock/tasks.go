package clock

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

// Tasks is what a Clock is besides when its owner runs everything itself, one thing at a
// time: a simulation. Go, Receive, Sleep and All then leave it to the clock who runs and
// who waits, so that straight-line code which waits for an answer is stepped like the rest.
// Such code must not wait while it holds a lock that another task takes.
type Tasks interface {
	// Go has f run soon, not within this call.
	Go(f func())
	// Until returns once ready has said true. Only what Go runs may call it.
	Until(ready func() bool)
}

// Go runs f beside the caller.
func Go(c Clock, f func()) {
	if t, ok := c.(Tasks); ok {
		t.Go(f)
		return
	}
	go f()
}

// ErrLate ends a Receive whose time is over.
var ErrLate = errors.New("no response in time")

// Receive waits for an element of from, or until it is closed. It gives up with ErrLate
// when late is closed (nil: never), and with the cause when ctx ends.
func Receive[T any](ctx context.Context, c Clock, from <-chan T, late <-chan struct{}) (v T, err error) {
	if t, ok := c.(Tasks); ok {
		return receiveStepped(ctx, t, from, late)
	}
	select {
	case v = <-from:
	case <-late:
		err = ErrLate
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	return v, err
}

// receiveStepped is separate so that its closure does not move the results of Receive to the heap.
func receiveStepped[T any](ctx context.Context, t Tasks, from <-chan T, late <-chan struct{}) (v T, err error) {
	t.Until(func() bool {
		select {
		case v = <-from:
			return true
		default:
		}
		select {
		case <-late:
			err = ErrLate
			return true
		default:
		}
		if ctx.Err() != nil { // much cheaper than Cause
			err = context.Cause(ctx)
		}
		return err != nil
	})
	return v, err
}

// OnDone is context.AfterFunc by c.
func OnDone(ctx context.Context, c Clock, f func()) (stop func() bool) {
	t, ok := c.(Tasks)
	if !ok {
		return context.AfterFunc(ctx, f)
	}
	var settled atomic.Bool
	t.Go(func() {
		if t.Until(func() bool { return settled.Load() || ctx.Err() != nil }); !settled.Swap(true) {
			f()
		}
	})
	return func() bool { return !settled.Swap(true) }
}

// Parallelism returns how many plain goroutines may share work that never waits through c: n, or one if c implements Tasks.
// Unlike All, such work may be awaited under a lock.
func Parallelism(c Clock, n int) int {
	if _, ok := c.(Tasks); ok {
		return 1
	}
	return n
}

// WithTimeout is context.WithTimeout by c: the context ends with DeadlineExceeded as its cause.
func WithTimeout(ctx context.Context, c Clock, d time.Duration) (context.Context, context.CancelFunc) {
	if c == (System{}) { // dials and lookups use the deadline
		return context.WithTimeout(ctx, d)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	t := c.AfterFunc(d, func() { cancel(context.DeadlineExceeded) })
	return timeoutContext{ctx}, func() {
		t.Stop()
		cancel(context.Canceled)
	}
}

// timeoutContext reports its timeout as context.WithTimeout does. Contexts derived from it show that only in their cause.
type timeoutContext struct{ context.Context }

func (c timeoutContext) Err() error {
	err := c.Context.Err()
	if err != nil && errors.Is(context.Cause(c.Context), context.DeadlineExceeded) {
		return context.DeadlineExceeded
	}
	return err
}

// All runs f for each number below n, at most limit of them at a time, and returns when
// all have ended.
func All(c Clock, n, limit int, f func(i int)) {
	if n == 1 {
		f(0)
		return
	}
	var next atomic.Int64
	var workers WaitGroup
	for range min(n, limit) {
		workers.Go(c, func() {
			for i := next.Add(1); i <= int64(n); i = next.Add(1) {
				f(int(i - 1))
			}
		})
	}
	workers.Wait(c)
}

package clock

import (
	"context"
	"sync"
	"sync/atomic"
)

// WaitGroup is a sync.WaitGroup that starts and waits through a Clock. The zero value is ready.
type WaitGroup struct {
	wg      sync.WaitGroup
	running atomic.Int32
}

// Add counts one more piece of work, which ends with Done.
func (g *WaitGroup) Add() { g.running.Add(1); g.wg.Add(1) }

// Done ends what Add has counted.
func (g *WaitGroup) Done() { g.running.Add(-1); g.wg.Done() }

// Go runs f beside the caller, and counts it.
func (g *WaitGroup) Go(c Clock, f func()) {
	g.Add()
	Go(c, func() {
		defer g.Done()
		f()
	})
}

// Wait returns when all counted work has ended.
func (g *WaitGroup) Wait(c Clock) {
	if t, ok := c.(Tasks); ok {
		t.Until(func() bool { return g.running.Load() == 0 })
	}
	g.wg.Wait()
}

// Group runs tasks that end together: the first error cancels the context of all.
type Group struct {
	clock  Clock
	cancel context.CancelCauseFunc
	tasks  WaitGroup
	first  sync.Once
	err    error
}

// NewGroup returns a Group and the context for its tasks.
func NewGroup(ctx context.Context, c Clock) (*Group, context.Context) {
	ctx, cancel := context.WithCancelCause(ctx)
	return &Group{clock: c, cancel: cancel}, ctx
}

// Go starts a task.
func (g *Group) Go(task func() error) {
	g.tasks.Go(g.clock, func() {
		if err := task(); err != nil {
			g.first.Do(func() { g.err = err; g.cancel(err) })
		}
	})
}

// Wait returns the first error once all tasks have ended.
func (g *Group) Wait() error {
	g.tasks.Wait(g.clock)
	g.cancel(nil)
	return g.err
}

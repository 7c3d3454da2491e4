package clock

import (
	"context"
	"time"
)

// Select receives from one of three channels and returns that channel, or nil when ctx ends. A nil channel is never ready.
// Unlike a select statement, it can be stepped by a clock that implements Tasks; the first ready channel wins there.
func Select(ctx context.Context, c Clock, first, second, third <-chan struct{}) <-chan struct{} {
	if t, ok := c.(Tasks); ok {
		return selectStepped(ctx, t, [...]<-chan struct{}{first, second, third})
	}
	select {
	case <-first:
		return first
	case <-second:
		return second
	case <-third:
		return third
	case <-ctx.Done():
		return nil
	}
}

func selectStepped(ctx context.Context, t Tasks, channels [3]<-chan struct{}) (ready <-chan struct{}) {
	t.Until(func() bool {
		for _, c := range channels {
			select {
			case <-c:
				ready = c
				return true
			default:
			}
		}
		return ctx.Err() != nil
	})
	return ready
}

// Wait receives from a channel, and reports false if ctx ends first. With a nil channel it waits for ctx.
func Wait(ctx context.Context, c Clock, from <-chan struct{}) bool {
	return Select(ctx, c, from, nil, nil) != nil
}

// WaitAtMost is Wait, but also returns true once d has passed.
func WaitAtMost(ctx context.Context, c Clock, from <-chan struct{}, d time.Duration) bool {
	over, stop := After(c, d)
	defer stop()
	return Select(ctx, c, from, over, nil) != nil
}

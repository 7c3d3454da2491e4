// Package cutoff notices that other brokers may have taken over from this one.
//
// A broker that is cut off from the controllers and its followers is replaced without learning of it. It cannot tell
// that from the loss of those machines, after which only it can serve its records. So it merely suspects it, and only
// for a while.
package cutoff

import (
	"context"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
)

const (
	// suspectAfter comes on top of the 2 s after which a broker counts as silent. The suspicion must have begun
	// when the first offset commits time out, 5 s into the cut, because their clients then look for a coordinator.
	suspectAfter = 1500 * time.Millisecond
	// suspectFor outlasts a request that was stuck at the start of the cut, and that its client gave up after 30 s.
	suspectFor = 30 * time.Second

	pollInterval = 500 * time.Millisecond
)

// Options configures a Monitor.
type Options struct {
	// MayBeFenced says that a controller may replace this broker before its session ends.
	MayBeFenced bool
	// ListSilent returns the active brokers that have stopped fetching from this one.
	ListSilent func() []int32
	// Confirm returns nil if the image is current. With an error, noQuorum means that no leader can be replaced.
	Confirm        func(ctx context.Context, timeout time.Duration) (noQuorum bool, err error)
	ConfirmTimeout time.Duration
	Clock          clock.Clock
}

// Monitor holds a broker's suspicion. Its methods may be called from any goroutine.
type Monitor struct {
	o        Options
	suspects atomic.Bool
}

// New returns a Monitor that suspects nothing until it runs.
func New(o Options) *Monitor { return &Monitor{o: o} }

// PossibleSuccessors returns the brokers that may have replaced this one without its knowledge. It does not block.
// The caller must not change the list.
func (c *Monitor) PossibleSuccessors() []int32 {
	if !c.suspects.Load() {
		return nil
	}
	return c.o.ListSilent()
}

// Run watches until ctx ends.
func (c *Monitor) Run(ctx context.Context) {
	if !c.o.MayBeFenced {
		return // its session may last far longer than the suspicion
	}
	for ctx.Err() == nil {
		c.followSilence(ctx)
		clock.Sleep(ctx, c.o.Clock, pollInterval)
	}
}

// followSilence returns when fewer than two brokers are silent. One proves nothing, because a lost machine can be
// both the only controller and a follower.
func (c *Monitor) followSilence(ctx context.Context) {
	defer c.suspects.Store(false)
	start := c.o.Clock.Now().Add(suspectAfter)
	for ctx.Err() == nil && len(c.o.ListSilent()) >= 2 {
		now := c.o.Clock.Now()
		isDue := !now.Before(start) && now.Before(start.Add(suspectFor))
		mayBeReplaced := false
		if isDue {
			noQuorum, err := c.o.Confirm(ctx, c.o.ConfirmTimeout)
			mayBeReplaced = err != nil && !noQuorum
		}
		c.suspects.Store(mayBeReplaced)
		clock.Sleep(ctx, c.o.Clock, pollInterval)
	}
}

package permit

import (
	"context"
	"sync/atomic"
	"time"

	"weir/internal/base/clock"
)

// A broker that is cut off from the controllers and its followers is replaced without learning of it. It cannot tell
// that from the loss of those machines, after which only it can serve its records. So it merely suspects it, and only
// for a while.
const (
	// suspectAfter comes on top of the 2 s after which a broker counts as silent. The suspicion must have begun
	// when the first offset commits time out, 5 s into the cut, because their clients then look for a coordinator.
	suspectAfter = 1500 * time.Millisecond
	// suspectFor outlasts a request that was stuck at the start of the cut, and that its client gave up after 30 s.
	suspectFor = 30 * time.Second

	cutOffPollInterval = 500 * time.Millisecond
)

// CutOff notices that other brokers may have taken over from this one. Its methods may be called from any goroutine.
type CutOff struct {
	o          Options
	listSilent func() []int32
	suspects   atomic.Bool
}

// NewCutOff takes the permit's options, and a function that returns the active brokers that have stopped fetching.
func NewCutOff(o Options, listSilent func() []int32) *CutOff {
	return &CutOff{o: o, listSilent: listSilent}
}

// PossibleSuccessors returns the brokers that may have replaced this one without its knowledge. It does not block.
// The caller must not change the list.
func (c *CutOff) PossibleSuccessors() []int32 {
	if !c.suspects.Load() {
		return nil
	}
	return c.listSilent()
}

// Run watches until ctx ends.
func (c *CutOff) Run(ctx context.Context) {
	if !c.o.MayBeFenced {
		return // its session may last far longer than the suspicion
	}
	for ctx.Err() == nil {
		c.followSilence(ctx)
		clock.Sleep(ctx, c.o.Clock, cutOffPollInterval)
	}
}

// followSilence returns when fewer than two brokers are silent. One proves nothing, because a lost machine can be
// both the only controller and a follower.
func (c *CutOff) followSilence(ctx context.Context) {
	defer c.suspects.Store(false)
	start := c.o.Clock.Now().Add(suspectAfter)
	for ctx.Err() == nil && len(c.listSilent()) >= 2 {
		now := c.o.Clock.Now()
		isDue := !now.Before(start) && now.Before(start.Add(suspectFor))
		mayBeReplaced := false
		if isDue {
			noQuorum, err := c.o.Confirm(ctx, c.o.Term)
			mayBeReplaced = err != nil && !noQuorum
		}
		c.suspects.Store(mayBeReplaced)
		clock.Sleep(ctx, c.o.Clock, cutOffPollInterval)
	}
}

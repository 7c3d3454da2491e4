// Package checker runs a broker's checks of the schemas that topics require. It keeps parsed schemas, confirms the
// registry's state, and counts the offenders. Package require makes the decisions.
package checker

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/require"
	"weir/internal/common/base/clock"
	"weir/internal/node/measure/traffic"
)

const (
	// confirmInterval spaces a broker's questions to the controllers and the registry's leader, however many wrong ids
	// arrive.
	confirmInterval = 50 * time.Millisecond
	// confirmTimeout is how long a batch holds up its connection while the registry loads or has no leader.
	confirmTimeout = 3 * time.Second
	// maxSuspects bounds the batches of trials that wait for their verdict.
	maxSuspects = 4096
)

// Registry is the broker's reader of the schemas.
type Registry interface {
	// Known returns nil until the schemas are loaded.
	Known() *registry.State
	// CatchUp returns a state with all that was registered before the call.
	CatchUp(context.Context) (*registry.State, error)
}

// Options make a Checker.
type Options struct {
	Registry Registry
	// Follow, if set, runs Registry from the first check on.
	Follow func(context.Context)
	Count  func(traffic.Offence)
	Clock  clock.Clock
	Logger *slog.Logger
}

// Checker implements recordcheck.Checker.
type Checker struct {
	o       Options
	load    require.Loader
	nothing registry.State

	needed      chan struct{} // closed at the first check
	markNeeded  func()
	hasSuspects chan struct{}

	mu          sync.Mutex
	nextConfirm time.Time
	suspects    []suspect
}

// suspect is a stored batch whose ids a trial could not judge at once.
type suspect struct {
	batch  traffic.Offence
	doubts require.Doubts
}

// New returns a checker, which needs Run.
func New(o Options) *Checker {
	c := &Checker{
		o: o, load: newCache(o.Logger).load, needed: make(chan struct{}), hasSuspects: make(chan struct{}, 1),
	}
	c.markNeeded = sync.OnceFunc(func() { close(c.needed) })
	return c
}

// Run settles the doubts of trials until ctx ends.
func (c *Checker) Run(ctx context.Context) {
	if !clock.Wait(ctx, c.o.Clock, c.needed) {
		return
	}
	var tasks clock.WaitGroup
	if c.o.Follow != nil {
		tasks.Go(c.o.Clock, func() { c.o.Follow(ctx) })
	}
	for clock.Wait(ctx, c.o.Clock, c.hasSuspects) {
		c.settle(ctx)
	}
	tasks.Wait(c.o.Clock)
}

// confirm returns a state with all that was registered before the call.
func (c *Checker) confirm(ctx context.Context) (*registry.State, error) {
	ctx, cancel := clock.WithTimeout(ctx, c.o.Clock, confirmTimeout)
	defer cancel()
	if wait := c.scheduleConfirm(); wait > 0 {
		clock.Sleep(ctx, c.o.Clock, wait)
	}
	return c.o.Registry.CatchUp(ctx)
}

// scheduleConfirm returns the time until the next confirmation, which all who wait for it share.
func (c *Checker) scheduleConfirm() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.o.Clock.Now()
	if !c.nextConfirm.After(now) {
		c.nextConfirm = now.Add(max(c.nextConfirm.Add(confirmInterval).Sub(now), 0))
	}
	return c.nextConfirm.Sub(now)
}

// record counts what an inspection has found in a batch that was stored or refused. The batch's Offset is its first.
func (c *Checker) record(batch traffic.Offence, in *require.Inspection) {
	c.count(batch, in.Findings)
	if !in.HasDoubts() {
		return
	}
	c.markNeeded()
	s := suspect{batch, in.Doubts()}
	c.mu.Lock()
	isFull := len(c.suspects) == maxSuspects
	if !isFull {
		c.suspects = append(c.suspects, s)
	}
	c.mu.Unlock()
	if isFull {
		c.count(batch, s.doubts.Settle(nil, c.load))
		return
	}
	select {
	case c.hasSuspects <- struct{}{}:
	default:
	}
}

func (c *Checker) settle(ctx context.Context) {
	c.mu.Lock()
	suspects := c.suspects
	c.suspects = nil
	c.mu.Unlock()
	if len(suspects) == 0 {
		return
	}
	state, err := c.confirm(ctx)
	if err != nil {
		c.o.Logger.Debug("cannot confirm the schemas for a trial; its records count as unchecked", "err", err)
	}
	for _, s := range suspects {
		c.count(s.batch, s.doubts.Settle(state, c.load))
	}
}

func (c *Checker) count(o traffic.Offence, found require.Findings) {
	o.Records, o.Unchecked = found.Offending, found.Unchecked
	if o.IsRefused {
		o.Unchecked = 0 // none of them was stored
	}
	if len(found.Faults) > 0 {
		o.Reason = found.Faults[0].Message
		if !o.IsRefused {
			o.Offset += int64(found.Faults[0].Index)
		}
	}
	if o.Records > 0 || o.Unchecked > 0 {
		c.o.Count(o)
	}
}

// Package lease decides when a broker's leaders may acknowledge writes with acks=1 without their followers.
//
// Weir replaces a silent leader after about a second. If that leader went on acknowledging, it would later truncate
// all those records. So it acknowledges alone only for a short term after the metadata quorum has confirmed that its
// image is current. Otherwise a write waits until the ISR has it, or the lease is renewed.
//
// The lease binds no controller, and no promise about acks=all depends on it.
package lease

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/clock"
	"weir/internal/base/wake"
	"weir/internal/metadata/image"
	"weir/internal/replication/isr"
)

// idleTimeout is how long renewals continue after the last write with acks=1.
const idleTimeout = 10 * time.Minute

// Options configures a Lease.
type Options struct {
	// Term must not exceed the shortest pause after which a node is declared silent.
	Term time.Duration
	// MayBeFenced reports whether the controller may replace this broker before its session ends.
	MayBeFenced func() bool
	// MayHandOver reports whether this broker may soon give up a partition, because its replicas do not reach it.
	MayHandOver func(replicas []int32) bool
	// Heartbeat returns when the controller has responded to a heartbeat that was sent after the call.
	Heartbeat func(context.Context) error
	// ProbeOutage reports whether so many voters refuse connections that no controller can respond.
	ProbeOutage func(ctx context.Context, timeout time.Duration) bool
	// Confirm returns nil if the image is current. With an error, noQuorum means that no leader can be replaced.
	Confirm func(ctx context.Context, timeout time.Duration) (noQuorum bool, err error)
	Image   func() *image.Image
	Clock   clock.Clock
	Logger  *slog.Logger
}

// grant is the result of a renewal.
type grant struct {
	until    time.Time
	noQuorum bool
}

// Lease implements partition.Lease for all replicas of a broker. Its methods may be called from any goroutine.
type Lease struct {
	o     Options
	grant atomic.Pointer[grant]
	used  atomic.Bool // since the last renewal began
	wake  chan struct{}

	mu      sync.Mutex
	waiters []func()
}

// New returns a Lease that is not valid before Run has renewed it.
func New(o Options) *Lease {
	l := &Lease{o: o, wake: make(chan struct{}, 1)}
	l.grant.Store(&grant{})
	return l
}

// Covers reports whether the leader of a partition may acknowledge alone. It does not block.
func (l *Lease) Covers(id image.PartitionID, a isr.Assignment) bool {
	if !l.used.Load() {
		l.used.Store(true)
		wake.Signal(l.wake)
	}
	g := l.grant.Load()
	valid := l.o.Clock.Now().Before(g.until)
	if !valid && l.o.MayBeFenced() {
		return false
	}
	// The replicas of a slow disk learn of an election after the image is published.
	if p := l.o.Image().Partition(id); p != nil && p.LeaderEpoch > a.LeaderEpoch {
		return false
	}
	if valid && g.noQuorum {
		return true // a handover needs a controller
	}
	return !l.o.MayHandOver(a.Replicas)
}

// Notify calls recheck once, in a new goroutine, after the next attempt at a renewal.
func (l *Lease) Notify(recheck func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiters = append(l.waiters, recheck)
}

// Run renews the lease while it is in use, until ctx ends.
func (l *Lease) Run(ctx context.Context) {
	for clock.Wait(ctx, l.o.Clock, l.wake) {
		l.renewUntilIdle(ctx)
	}
}

func (l *Lease) renewUntilIdle(ctx context.Context) {
	var lastUse time.Time
	for ctx.Err() == nil {
		began := l.o.Clock.Now()
		wasUsed := l.used.Swap(false)
		if wasUsed {
			lastUse = began
		}
		if began.Sub(lastUse) > idleTimeout {
			return
		}
		interval := l.o.Term / 3
		if err := l.renew(ctx); err != nil {
			l.o.Logger.Debug("cannot confirm this broker's leaderships; acks=1 may wait for followers", "err", err)
			interval = l.o.Term / 10
		}
		l.notifyWaiters()
		clock.Sleep(ctx, l.o.Clock, max(interval-l.o.Clock.Now().Sub(began), 0))
	}
}

// renew counts the term from before its requests, so that responses that are read after a pause grant nothing.
func (l *Lease) renew(ctx context.Context) error {
	if !l.o.MayBeFenced() {
		return nil
	}
	began := l.o.Clock.Now()
	var heartbeatErr error
	if !began.Before(l.grant.Load().until) {
		// The controller may be about to fence this broker. A heartbeat prevents that, or waits for its commit.
		heartbeatErr = l.awaitHeartbeat(ctx)
	}
	asked := l.o.Clock.Now()
	noQuorum, err := l.o.Confirm(ctx, l.o.Term)
	switch {
	case noQuorum:
		// This and the next attempt may each wait a whole term for a silent voter.
		l.grant.Store(&grant{until: asked.Add(l.o.Term * 5 / 2), noQuorum: true})
	case err != nil:
		return err
	case heartbeatErr != nil:
		return heartbeatErr
	default:
		l.grant.Store(&grant{until: began.Add(l.o.Term)})
	}
	return nil
}

// awaitHeartbeat gives up early only if no controller can respond. A quorum that needs this node's vote may have
// replaced this broker's leaders while it was paused, and the wait lets the image catch up.
func (l *Lease) awaitHeartbeat(ctx context.Context) error {
	limited, cancel := clock.WithTimeout(ctx, l.o.Clock, l.o.Term)
	defer cancel()
	clock.Go(l.o.Clock, func() {
		down := l.o.ProbeOutage(ctx, l.o.Term)
		if down {
			cancel()
		}
	})
	return l.o.Heartbeat(limited)
}

func (l *Lease) notifyWaiters() {
	l.mu.Lock()
	waiters := l.waiters
	l.waiters = nil
	l.mu.Unlock()
	for _, recheck := range waiters {
		clock.Go(l.o.Clock, recheck) // a replica on a hung disk must not delay the renewals
	}
}

// Package permit decides when a broker's leaders may acknowledge writes with acks=1 without their followers.
//
// Weir replaces a silent leader after about a second. If that leader went on acknowledging, it would later truncate
// all those records. So it acknowledges alone only for a short term after the metadata quorum has confirmed that its
// image is current. Otherwise a write waits until the ISR has it, or the permit is renewed.
// With one or two voters, that wait ends after Apache Kafka's session timeout; see hasGivenUp.
//
// cutoff.go guesses when this broker has in fact been replaced, so that it can send clients elsewhere.
//
// The permit binds no controller, and no promise about acks=all depends on it.
package permit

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

// Options configures a Permit.
type Options struct {
	// Term must not exceed the shortest pause after which a node is declared silent.
	Term time.Duration
	// MayBeFenced says that a controller may replace this broker before its session ends.
	MayBeFenced bool
	// CountVoters returns the size of the metadata quorum, or 0 if it is not known.
	CountVoters func() int
	// IsSilent reports whether another broker has stopped fetching from this one.
	IsSilent func(broker int32) bool
	// MayHandOver reports whether this broker may soon give up a partition, because its replicas do not reach it.
	MayHandOver func(replicas []int32) bool
	// Heartbeat returns when the controller has responded to a heartbeat that was sent after the call, or when
	// the context ends. Calls do not overlap.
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
	began time.Time // the start of the renewal, which orders those that overlap
	until time.Time
	// graceUntil is how long the permit can be renewed without a heartbeat. It is never before until.
	graceUntil time.Time
	// noQuorum means that no controller has confirmed the grant: none can respond, or this broker has given up.
	noQuorum bool
}

// Permit implements partition.Permit for all replicas of a broker. Its methods may be called from any goroutine.
type Permit struct {
	o     Options
	grant atomic.Pointer[grant]
	used  atomic.Bool // since the last renewal began
	wake  chan struct{}

	heartbeat *heartbeat // under way, or not yet collected; used by Run alone

	mu      sync.Mutex
	waiters []func()
	outage  time.Duration // how long renewals have failed, without the pauses of this process
}

// New returns a Permit that is not valid before Run has renewed it.
func New(o Options) *Permit {
	l := &Permit{o: o, wake: make(chan struct{}, 1)}
	l.grant.Store(&grant{})
	return l
}

// Covers reports whether the leader of a partition may acknowledge alone. It does not block.
func (l *Permit) Covers(id image.PartitionID, a isr.Assignment) bool {
	if !l.used.Load() {
		l.used.Store(true)
		wake.Signal(l.wake)
	}
	g := l.grant.Load()
	valid := l.o.Clock.Now().Before(g.until)
	if !valid && l.o.MayBeFenced {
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

// IsSilent reports whether another broker has stopped fetching from this one. It does not block.
func (l *Permit) IsSilent(broker int32) bool { return l.o.IsSilent(broker) }

// Notify calls recheck once, in a new goroutine, after the next attempt at a renewal.
func (l *Permit) Notify(recheck func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiters = append(l.waiters, recheck)
}

func (l *Permit) notifyWaiters() {
	l.mu.Lock()
	waiters := l.waiters
	l.waiters = nil
	l.mu.Unlock()
	for _, recheck := range waiters {
		clock.Go(l.o.Clock, recheck) // a replica on a hung disk must not delay the renewals
	}
}

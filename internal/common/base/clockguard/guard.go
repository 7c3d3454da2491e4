package clockguard

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/meaning"
)

const (
	// MaxSkewKey is the setting of the tolerance.
	MaxSkewKey = "weir.clock.max.skew.ms"
	// ReportKey is the name under which DescribeConfigs returns a broker's Verdict as JSON, if it is asked for.
	ReportKey meaning.Report[Verdict] = meaning.ReportClock

	// quietStart is long enough for a node to read its log and hear a controller.
	quietStart = 10 * time.Second
)

// Options configures a Guard.
type Options struct {
	NodeID int32
	Clock  clock.Clock
	Logger *slog.Logger
	// MaxSkew returns the tolerance; nil: DefaultMaxSkew.
	MaxSkew func() time.Duration
}

// Guard watches one node's clock. It has no goroutine and no timer, and is safe for concurrent use.
type Guard struct {
	o       Options
	started time.Time

	mu     sync.Mutex // guards all below; the clock is read under it, so that moments are in order
	core   *Core
	logged State
}

// New makes a Guard, which allows no deletion by time before it has seen a metadata batch.
func New(o Options) *Guard {
	if o.MaxSkew == nil {
		o.MaxSkew = func() time.Duration { return DefaultMaxSkew }
	}
	g := &Guard{o: o, started: o.Clock.Now(), logged: Trusted}
	g.core = NewCore(o.NodeID, g.moment())
	return g
}

func (g *Guard) moment() Moment {
	now := g.o.Clock.Now()
	return Moment{MonoMs: clock.Millis(now), WallMs: now.UnixMilli(), MaxSkewMs: g.o.MaxSkew().Milliseconds()}
}

// ObserveBatch takes the timestamp of a committed metadata batch.
func (g *Guard) ObserveBatch(author int32, timestampMs int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.core.ObserveBatch(g.moment(), author, timestampMs)
}

// Verdict returns the present verdict.
func (g *Guard) Verdict() Verdict {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.core.Judge(g.moment())
}

// DeletionTime is the only wall time that may decide that something is old enough to delete. It is for comparisons with
// timestamps alone: it may stand still or go back.
func (g *Guard) DeletionTime() time.Time { return time.UnixMilli(g.Verdict().DeletionMs) }

// StampTime is the latest time that it may be. What is stamped with it does not expire early when a slow clock is corrected.
func (g *Guard) StampTime() time.Time { return time.UnixMilli(g.Verdict().StampMs) }

// Bounds carries both times into a pure core. The zero value trusts the clock.
type Bounds struct{ Deletion, Stamp time.Time }

// Bounds returns the present bounds; those of a nil Guard are zero.
func (g *Guard) Bounds() Bounds {
	if g == nil {
		return Bounds{}
	}
	v := g.Verdict()
	return Bounds{Deletion: time.UnixMilli(v.DeletionMs), Stamp: time.UnixMilli(v.StampMs)}
}

// DeletionMs returns the deletion time of a step at now.
func (b Bounds) DeletionMs(now time.Time) int64 {
	if b.Deletion.IsZero() {
		return now.UnixMilli()
	}
	return min(now.UnixMilli(), b.Deletion.UnixMilli())
}

// StampMs returns the stamp time of a step at now.
func (b Bounds) StampMs(now time.Time) int64 { return max(now.UnixMilli(), b.Stamp.UnixMilli()) }

// Check logs a change of state and reports whether the node should resign, as Core.ShouldResign does.
func (g *Guard) Check(leading bool) (resign bool) {
	g.mu.Lock()
	m := g.moment()
	v, resign := g.core.Judge(m), g.core.ShouldResign(m, leading)
	starting := v.State == Unconfirmed && (v.RemainingMs == 0 || g.o.Clock.Now().Sub(g.started) < quietStart)
	changed := v.State != g.logged && !starting
	if changed {
		g.logged = v.State
	}
	g.mu.Unlock()
	if changed {
		g.log(v)
	}
	return resign
}

func (g *Guard) log(v Verdict) {
	ahead, remaining := seconds(v.AheadMs), seconds(v.RemainingMs)
	switch v.State {
	case Trusted:
		g.o.Logger.Info("the wall clock is trusted again; deletion by time follows it")
	case Stepped:
		g.o.Logger.Warn("the wall clock has jumped; deletion by time is suspended until the clock is set back or the hold ends",
			"by", ahead, "hold", remaining, "setting", MaxSkewKey)
	case Skewed:
		g.o.Logger.Warn("the wall clock differs from a controller's; deletion by time follows the earlier of the two",
			"ahead", ahead, "controller", v.Controller, "setting", MaxSkewKey)
	case Unconfirmed:
		if v.AheadMs == 0 {
			g.o.Logger.Info("this node may have written the newest metadata records itself; "+
				"deletion by time waits until another controller confirms the wall clock or the hold ends", "hold", remaining)
			return
		}
		level := slog.LevelWarn
		if v.AheadMs > 0 && v.AheadMs <= maxHoldMs { // an ordinary stop
			level = slog.LevelInfo
		}
		g.o.Logger.Log(context.Background(), level, "the wall clock is far from the newest metadata record, after a long stop or because it is wrong; "+
			"deletion by time ignores the difference until another controller confirms the clock or the hold ends",
			"ahead", ahead, "hold", remaining, "setting", MaxSkewKey)
	}
}

func seconds(ms int64) time.Duration { return clock.Duration(ms, time.Millisecond).Round(time.Second) }

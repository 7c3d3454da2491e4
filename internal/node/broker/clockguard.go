package broker

import (
	"context"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/clockguard"
	"weir/internal/node/metadata/quorum"
)

// maxSkew holds weir.clock.max.skew.ms, which the guard needs before the dynamic configuration is known.
type maxSkew struct{ ms atomic.Int64 }

func (m *maxSkew) set(ms int64)       { m.ms.Store(ms) }
func (m *maxSkew) get() time.Duration { return clock.Duration(m.ms.Load(), time.Millisecond) }

func (b *Broker) openClockGuard() {
	b.maxSkew.set(quorum.MaxClockSkewMs(b.currentConfig()))
	b.clockGuard = clockguard.New(clockguard.Options{NodeID: b.o.Node.NodeID, Clock: b.clock, Logger: b.logger, MaxSkew: b.maxSkew.get})
}

func (b *Broker) deletionTime() time.Time {
	return time.UnixMilli(b.clockGuard.Bounds().DeletionMs(b.clock.Now()))
}

func (b *Broker) stampTime() time.Time {
	return time.UnixMilli(b.clockGuard.Bounds().StampMs(b.clock.Now()))
}

// watchClock checks the wall clock until ctx ends.
func (b *Broker) watchClock(ctx context.Context) error {
	for ctx.Err() == nil {
		b.quorum.CheckClock()
		clock.Sleep(ctx, b.clock, b.tuning.ClockCheck)
	}
	return nil
}

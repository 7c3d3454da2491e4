package groups

import (
	"time"

	"weir/internal/base/clock"
)

// By default offsets do not expire. But while the node's groups are short of memory, those that Apache Kafka would have
// expired give way, the oldest first. All partitions follow one maximum age, which is halved until there is room.

const (
	// A shortage begins at scarcePercent, so that room is made before a client is refused.
	shortageEndsPercent = 70

	halvingInterval = time.Second
	// halvings makes the first maximum age about five years.
	halvings = 8
)

// checkShortage precedes a request that needs more memory.
func (g *Groups) checkShortage(now time.Time) {
	if g.o.Config.ShortageRetention == 0 || !g.o.Pool.IsAbove(scarcePercent) {
		return
	}
	began := g.shortSince.CompareAndSwap(nil, &now)
	if began {
		clock.Go(g.o.Clock, func() { g.rt.SubmitAll(makeRoomWrite, g.makeRoom, g.makeRoom) })
	}
}

// reviewShortage ends a shortage if there is room again. It returns the maximum age of unused offsets, or 0 for none.
func (g *Groups) reviewShortage(now time.Time) time.Duration {
	since := g.shortSince.Load()
	if since == nil {
		return 0
	}
	if !g.o.Pool.IsAbove(shortageEndsPercent) {
		g.shortSince.CompareAndSwap(since, nil)
		return 0
	}
	done := min(max(now.Sub(*since)/halvingInterval, 0), halvings)
	return g.o.Config.ShortageRetention << (halvings - done)
}

const makeRoomWrite = "make room for groups"

// makeRoom has a partition check its offsets at each maximum age. At the last one, its regular checks take over.
func (g *Groups) makeRoom(m *member, v groupView) (groupResult, error) {
	m.makeRoomAt = time.Time{}
	maxAge := g.reviewShortage(v.Now)
	if maxAge == 0 {
		return groupResult{}, nil
	}
	if maxAge > g.o.Config.ShortageRetention {
		m.makeRoomAt = v.Now.Add(halvingInterval)
	}
	m.core.CheckExpiryAt(v.Now)
	return groupResult{}, nil
}

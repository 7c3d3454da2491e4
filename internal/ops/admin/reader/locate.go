package reader

import (
	"cmp"
	"context"
	"math"
	"sync"
	"time"

	"weir/internal/ops/admin"
)

// Position is a place in each of several partitions.
type Position struct {
	Offsets []int64 // one for each of the first partitions; the others are at Time, or without one at Offset
	Offset  int64
	Time    *time.Time // the first record of this time or later
}

// Extent is a partition's range of offsets, and a position within it.
type Extent struct {
	Partition int32
	Low       int64
	High      int64
	At        int64
	Err       error
}

// Locate finds a position in each partition. One outside the log becomes its start or its end.
func (rd *Reader) Locate(ctx context.Context, partitions []admin.Partition, pos Position) []Extent {
	var lows, highs, found offsets
	var wg sync.WaitGroup
	wg.Go(func() { lows = rd.offsets(ctx, partitions, admin.LogStart) })
	wg.Go(func() { highs = rd.offsets(ctx, partitions, admin.HighWatermark) })
	if pos.Time != nil {
		wg.Go(func() { found = rd.offsets(ctx, partitions, admin.Query(pos.Time.UnixMilli())) })
	}
	wg.Wait()
	extents := make([]Extent, len(partitions))
	for i, p := range partitions {
		low, high, byTime := lows[p.Name()], highs[p.Name()], found[p.Name()]
		e := Extent{Partition: p.ID, Low: low.At, High: max(low.At, high.At), At: pos.Offset, Err: cmp.Or(low.Err, high.Err, byTime.Err)}
		switch {
		case i < len(pos.Offsets):
			e.At = pos.Offsets[i]
		case pos.Time != nil && byTime.At < 0:
			e.At = math.MaxInt64
		case pos.Time != nil:
			e.At = byTime.At
		}
		if e.Err == nil {
			e.At = min(max(e.At, e.Low), e.High)
		}
		extents[i] = e
	}
	return extents
}

package segment

import (
	"testing"

	"weir/internal/common/base/rng"
)

// Whatever is joined or dropped, a byte counts as intact only within the window after a check of it.
func TestIntactRangesCoverOnlyRecentChecks(t *testing.T) {
	var (
		ranges intactRanges
		until  [200]int64
		now    int64
	)
	random := rng.New(1)
	for range 5000 {
		now += random.Int64N(IntactMs / 20)
		ranges.expire(now)
		from := random.Int64N(int64(len(until)))
		to := min(from+1+random.Int64N(12), int64(len(until)))
		ranges.add(intactRange{from: from, to: to, next: 10 * to, untilMs: now + IntactMs}, IntactMs/2)
		for pos := from; pos < to; pos++ {
			until[pos] = now + IntactMs
		}
		if got := ranges.reach(from); got.to < to || got.next != 10*got.to {
			t.Fatalf("after a check of %d to %d the ranges reach to %+v", from, to, got)
		}
		for _, r := range ranges {
			for pos := r.from; pos < r.to; pos++ {
				if r.untilMs > until[pos] || r.untilMs <= now {
					t.Fatalf("at %d ms, %+v covers position %d, whose check ends at %d", now, r, pos, until[pos])
				}
			}
		}
	}
}

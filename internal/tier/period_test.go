package tier

import (
	"testing"

	"weir/internal/base/rng"
	"weir/internal/protocol/uuid"
)

func stamped(p Period, s *Segment) *Segment {
	s.ID = p.Stamp(s.ID)
	return s
}

func TestOnlyTheFirstPeriodIncludesCopiesOfOthers(t *testing.T) {
	periods := []Period{{}, {0: 1, 12: 1}, {0: 1, 12: 2}, {0: 1, 12: 1, 15: 1}}
	id := uuid.Random(rng.New(1))
	for i, made := range periods {
		s := stamped(made, &Segment{ID: id})
		for j, p := range periods {
			if got := p.Includes(s); got != (j == 0 || i == j) {
				t.Errorf("period %d includes a copy of period %d: %t", j, i, got)
			}
		}
	}
}

// The ids of stored copies must keep their meaning.
func TestStampTakesTheLastFourBytesOfAnID(t *testing.T) {
	id := uuid.UUID{0: 9, 11: 9, 12: 9, 15: 9}
	if got := (Period{0: 1, 11: 2, 12: 3, 15: 4}).Stamp(id); got != (uuid.UUID{0: 9, 11: 9, 12: 3, 15: 4}) {
		t.Errorf("got %v", got[:])
	}
	if got := (Period{}).Stamp(id); got != id {
		t.Errorf("the first period makes it %v", got[:])
	}
}

func TestLastStartCountsOnlyReadableCopiesOfThePeriod(t *testing.T) {
	p := Period{15: 1}
	v := NewView(
		segment(0, 9, 0, 0), stamped(p, segment(10, 19, 0, 10)), stamped(p, segment(20, 29, 0, 20)),
		segment(30, 39, 0, 30), stamped(p, in(CopyStarted, segment(40, 49, 0, 40))), stamped(p, segment(50, 59, 7, 50)),
	)
	for from, want := range map[int64]int64{0: 20, 20: 20, 25: 25, 35: 35} {
		if got := p.FindLastStart(v, history(0, 0), from); got != want {
			t.Errorf("from %d: got %d, want %d", from, got, want)
		}
	}
}

package tier

import (
	"fmt"
	"slices"
	"testing"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/epoch"
)

// history takes pairs of an epoch and its start.
func history(pairs ...int64) (h epoch.History) {
	for i := 0; i < len(pairs); i += 2 {
		h = append(h, epoch.Entry{Epoch: int32(pairs[i]), StartOffset: pairs[i+1]})
	}
	return h
}

// segment is finished, has ten bytes for each offset, and its last offset as its timestamp.
func segment(start, end int64, epochs ...int64) *Segment {
	return &Segment{
		ID: uuid.UUID{byte(start), byte(end), byte(epochs[0])}, StartOffset: start, EndOffset: end, Epochs: history(epochs...),
		Size: 10 * (end + 1 - start), MaxTimestamp: end, State: CopyFinished,
	}
}

func in(state State, s *Segment) *Segment {
	s.State, s.ID[3] = state, 1
	return s
}

// logOf has local segments like those of segment between the bounds, in epoch 0.
func logOf(bounds []int64, remote ...*Segment) *Log {
	end := bounds[len(bounds)-1]
	l := &Log{LastStable: end, HighWatermark: end, Epochs: history(0, 0), Remote: NewView(remote...)}
	for i, next := range bounds[1:] {
		l.Local = append(l.Local, Local{Base: bounds[i], Next: next, Size: 10 * (next - bounds[i]), Timestamp: next - 1})
	}
	return l
}

func TestLookupsFollowTheLeaderEpochs(t *testing.T) {
	// Epoch 2 began at 15 in an unclean election. Epoch 1 is another history.
	h := history(0, 0, 2, 15)
	v := NewView(segment(0, 9, 0, 0), segment(10, 19, 0, 10), segment(20, 29, 1, 20), segment(12, 24, 0, 12, 2, 15), in(CopyStarted, segment(25, 40, 2, 25)))
	var spans []string
	for s := range v.From(h, 3) {
		spans = append(spans, fmt.Sprint(s.StartOffset, "-", s.Last))
	}
	if want := []string{"0-9", "10-14", "12-24"}; !slices.Equal(spans, want) {
		t.Errorf("spans %v, want %v", spans, want)
	}
	if s, _ := v.Find(h, 13); s.StartOffset != 12 {
		t.Errorf("offset 13 is read from %d, not from the whole segment", s.StartOffset)
	}
	if _, found := v.Find(h, 27); found || v.Highest(h) != 24 {
		t.Errorf("found offset 27: %t; highest %d", found, v.Highest(h))
	}
	for from, want := range map[int64]int64{0: 25, 12: 25, 30: 30} {
		if got := v.Covered(h, from); got != want {
			t.Errorf("covered from %d to %d, want %d", from, got, want)
		}
	}
	for name, after := range map[string]*Segment{"a gap": segment(16, 24, 2, 16), "an unfinished copy": in(CopyStarted, segment(15, 24, 2, 15))} {
		if got := NewView(segment(0, 9, 0, 0), segment(10, 19, 0, 10), after).Covered(h, 0); got != 10 {
			t.Errorf("a segment that fits in part, with %s after it, covers up to %d", name, got)
		}
	}
	if got := v.Covered(history(0, 5), 0); got != 0 {
		t.Errorf("offsets without an epoch are covered to %d", got)
	}
}

func TestCopyable(t *testing.T) {
	for name, c := range map[string]struct {
		lag         Limits
		stable, now int64
		want        int
		due         int64
	}{
		"at once":                {Limits{0, -1}, 45, 50, 3, Never},
		"an open transaction":    {Limits{0, -1}, 29, 50, 1, Never},
		"by age":                 {Limits{25, -1}, 45, 50, 1, 54},
		"by size":                {Limits{1000, 150}, 45, 50, 2, 1039},
		"no limit applies":       {Limits{-1, -1}, 45, 50, 3, Never},
		"timestamps lie ahead":   {Limits{1000, -1}, 45, 5, 3, Never},
		"only a size, not there": {Limits{-1, 1000}, 45, 50, 0, Never},
	} {
		l := logOf([]int64{0, 10, 20, 30, 40, 45}, segment(0, 14, 0, 0), in(CopyStarted, segment(10, 19, 0, 10)))
		l.LastStable = c.stable
		if ready, due := l.Copyable(c.lag, c.now); len(ready) != c.want || due != c.due || c.want > 0 && ready[0].Base != 10 {
			t.Errorf("%s: %v, due at %d", name, ready, due)
		}
	}
}

func TestRetentionCountsEachOffsetOnce(t *testing.T) {
	for name, c := range map[string]struct {
		retention Limits
		now, hw   int64
		want      Expiry
	}{
		"no limits":           {Limits{-1, -1}, 1e9, 45, Expiry{0, false, Never}},
		"exactly the size":    {Limits{-1, 351}, 0, 45, Expiry{0, false, Never}},
		"one segment over":    {Limits{-1, 350}, 0, 45, Expiry{10, false, Never}},
		"into the local tier": {Limits{-1, 50}, 0, 45, Expiry{40, false, Never}},
		"by age":              {Limits{100, -1}, 120, 45, Expiry{20, false, 130}},
		"everything":          {Limits{100, -1}, 1000, 45, Expiry{40, true, Never}},
		"not yet committed":   {Limits{100, -1}, 1000, 39, Expiry{30, false, Never}},
	} {
		l := logOf([]int64{20, 30, 40, 45}, segment(0, 9, 0, 0), segment(10, 19, 0, 10), segment(20, 29, 0, 20), segment(12, 17, 0, 12),
			in(CopyStarted, segment(10, 19, 0, 10)), in(DeleteStarted, segment(0, 9, 0, 0)), segment(0, 19, 7, 0))
		l.HighWatermark = c.hw
		if got := l.Expire(c.retention, c.now); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestAFollowersLogStartClosesOnlyAGap(t *testing.T) {
	for highest, want := range map[int64]int64{0: 0, 12: 12, 25: 20} {
		l := logOf([]int64{30, 35}, segment(20, 29, 0, 20))
		l.HighestStart = highest
		if start := l.Expire(Limits{-1, -1}, 0).Start; start != want {
			t.Errorf("with a follower that starts at %d the log starts at %d, want %d", highest, start, want)
		}
	}
}

func TestARecordedDeletionClosesAGap(t *testing.T) {
	var c Catalog
	apply := func(s *Segment, states ...State) {
		for _, state := range states {
			record := *s
			record.State = state
			c.Apply(&record)
		}
	}
	l := logOf([]int64{30, 35})
	apply(segment(20, 29, 0, 20), CopyStarted, CopyFinished)
	apply(segment(10, 19, 0, 10), CopyStarted, DeleteStarted)
	l.Remote = c.View(uuid.Zero, 0)
	if from, to, found := l.Gap(); !found || from != 0 || to != 20 || l.Expire(Limits{-1, -1}, 0).Start != 0 {
		t.Errorf("gap from %d to %d; %+v", from, to, l.Expire(Limits{-1, -1}, 0))
	}
	apply(segment(0, 9, 0, 0), CopyStarted, CopyFinished, DeleteStarted, DeleteFinished)
	l.Remote = c.View(uuid.Zero, 0)
	if start := l.Expire(Limits{-1, -1}, 0).Start; start != 10 {
		t.Errorf("the log starts at %d", start)
	}
}

func TestGarbage(t *testing.T) {
	for name, c := range map[string]struct {
		s    *Segment
		now  int64
		want bool
	}{
		"below the start":             {segment(0, 9, 0, 0), 0, true},
		"reaches the start":           {segment(0, 10, 0, 0), 1000, false},
		"a later leader's":            {segment(0, 9, 3, 0), 1000, false},
		"half deleted":                {in(DeleteStarted, segment(30, 39, 2, 30)), 0, true},
		"unfinished, but copied":      {in(CopyStarted, segment(5, 19, 0, 5)), 0, true},
		"unfinished, the only copy":   {in(CopyStarted, segment(15, 24, 0, 15)), 1000, false},
		"finished twice":              {segment(12, 19, 0, 12), 1000, false},
		"another history":             {segment(30, 39, 1, 30), 139, false},
		"another history, expired":    {segment(30, 39, 1, 30), 140, true},
		"partly this log's, and old":  {segment(25, 39, 0, 25), 1000, false},
		"unfinished, another history": {in(CopyStarted, segment(30, 39, 1, 30)), 140, true},
	} {
		l := logOf([]int64{30, 45}, segment(10, 19, 0, 10), c.s)
		l.Start, l.Epochs, l.LeaderEpoch = 10, history(0, 9, 2, 30), 2
		if got, _ := l.Garbage(10, 100, c.now); slices.Contains(got, c.s) != c.want || len(got) > 1 {
			t.Errorf("%s: %d segments are garbage", name, len(got))
		}
	}
}

func TestAReplacedCopyClosesNoGap(t *testing.T) {
	l := logOf([]int64{30, 35}, segment(20, 29, 0, 20))
	l.Remote.expired = 30
	if start := l.Expire(Limits{-1, -1}, 0).Start; start != 0 {
		t.Errorf("the log start has risen to %d", start)
	}
}

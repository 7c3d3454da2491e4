package isr

import (
	"slices"
	"testing"
	"time"

	"weir/internal/node/metadata/racks"
)

// Broker 1 leads, and broker 6 has no rack.
var sites = map[int32]string{1: "a", 2: "a", 3: "b", 4: "b", 5: "c"}

// stretched returns a leader with ten records, whose followers have fetched up to the given offsets.
func stretched(rule racks.Rule, isr []int32, ends map[int32]int64, now time.Time) *Leader {
	l := NewLeader(Start{Self: 1, Assignment: Assignment{Replicas: []int32{1, 2, 3, 4, 5, 6}, ISR: isr, Racks: rule}, MinISR: 2, Now: now})
	l.Appended(10, now)
	for id := int32(2); id <= 6; id++ {
		if end, ok := ends[id]; ok {
			l.Fetched(Fetch{Follower: id, Offset: end, Now: now})
		}
	}
	return l
}

func TestLeaderKeepsRacks(t *testing.T) {
	two, late := []int32{1, 2, 3, 4}, time.Minute
	for name, c := range map[string]struct {
		isr       []int32
		ends      map[int32]int64
		silent    []int32
		waited    time.Duration
		proposing []int32
	}{
		"one of a site leaves":            {two, map[int32]int64{2: 10, 3: 10, 4: 5}, nil, late, []int32{1, 2, 3}},
		"the furthest of a site stays":    {two, map[int32]int64{2: 10, 3: 4, 4: 5}, nil, late, []int32{1, 2, 4}},
		"rather than one that is silent":  {two, map[int32]int64{2: 10, 3: 4, 4: 5}, []int32{4}, late, []int32{1, 2, 3}},
		"the last of a site stays":        {two[:3], map[int32]int64{2: 10, 3: 4}, nil, late, nil},
		"until another takes its place":   {two[:3], map[int32]int64{2: 10, 3: 4, 4: 10}, nil, late, []int32{1, 2, 4}},
		"a third site makes up for it":    {[]int32{1, 3, 5}, map[int32]int64{3: 4, 5: 10}, nil, late, []int32{1, 5}},
		"a broker without a rack doesn't": {[]int32{1, 3, 6}, map[int32]int64{3: 4, 6: 10}, nil, late, nil},
		"one site shrinks as always":      {two[:2], map[int32]int64{2: 4}, nil, late, []int32{1}},
		"a silent broker leaves early":    {two, map[int32]int64{2: 10, 3: 10, 4: 5}, []int32{4}, 0, []int32{1, 2, 3}},
		"a silent site stays whole":       {two, map[int32]int64{2: 10, 3: 4, 4: 5}, []int32{3, 4}, 0, nil},
	} {
		now := time.Unix(1, 0)
		l := stretched(racks.New(2, false, sites), c.isr, c.ends, now)
		var got []int32
		p := l.Propose(now.Add(c.waited), time.Second, func(id int32) (b Broker, ok bool) {
			if slices.Contains(c.silent, id) {
				b.Contact = Silent
			}
			return b, true
		})
		if p != nil {
			for _, m := range p.ISR {
				got = append(got, m.ID)
			}
		}
		if !slices.Equal(got, c.proposing) {
			t.Errorf("%s: proposed %v, want %v", name, got, c.proposing)
		}
	}
}

func TestStrictRuleHoldsTheHighWatermark(t *testing.T) {
	now := time.Unix(1, 0)
	l := stretched(racks.New(2, true, sites), []int32{1, 2, 3}, map[int32]int64{2: 10, 3: 4}, now)
	l.Committed(Assignment{Replicas: l.Assignment().Replicas, ISR: []int32{1, 2}, PartitionEpoch: 1}, now)
	if l.Enough() || l.HighWatermark() != 4 {
		t.Fatalf("with one site: enough %t, high watermark %d", l.Enough(), l.HighWatermark())
	}
	if l.SetRacks(racks.New(2, false, sites)); !l.Enough() || l.HighWatermark() != 10 {
		t.Fatalf("no longer strict: enough %t, high watermark %d", l.Enough(), l.HighWatermark())
	}
}

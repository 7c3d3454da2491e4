package tier

import (
	"slices"
	"testing"
)

func TestBothTiersExpireByArrival(t *testing.T) {
	remote, foreign := segment(0, 9, 0, 0), segment(10, 19, 7, 10)
	remote.ArrivedMs, foreign.ArrivedMs = 500, 500
	l := logOf([]int64{10, 20, 30}, remote, foreign)
	l.LeaderEpoch, l.Local[0].ArrivedMs, l.Local[1].ArrivedMs = 8, 600, 700
	for now, want := range map[int64]Expiry{600: {0, false, 601}, 601: {10, false, 701}, 701: {20, false, 801}} {
		if got := l.Expire(Limits{100, -1}, now); got != want {
			t.Errorf("at %d: %+v, want %+v", now, got, want)
		}
		if garbage, _ := l.Garbage(0, 100, now); slices.Contains(garbage, foreign) != (now > 600) {
			t.Errorf("at %d: %d segments are garbage", now, len(garbage))
		}
	}
}

func TestCatalogKeepsTheArrival(t *testing.T) {
	const uploadMs = 900
	for arrivedMs, want := range map[int64]int64{500: 500, 0: uploadMs, 5000: uploadMs} {
		s := segment(0, 9, 0, 0)
		s.ArrivedMs, s.EventTime = arrivedMs, uploadMs
		var c Catalog
		for _, s.State = range []State{CopyStarted, CopyFinished} {
			record, err := ParseRecord(AppendRecord(nil, s))
			if err != nil {
				t.Fatal(err)
			}
			c.Apply(record)
			s.EventTime++
		}
		if got := c.View(s.Partition.TopicID, 0).Segments()[0].ArrivedMs; got != want {
			t.Errorf("%d is read as %d, want %d", arrivedMs, got, want)
		}
	}
}

package fetch

import (
	"maps"
	"slices"
	"testing"
	"time"

	"weir/internal/common/protocol/records"
)

func TestDefaultSlots(t *testing.T) {
	for _, c := range []struct{ cores, brokers, want int }{
		{0, 3, 1}, {2, 0, 1}, {2, 2, 1}, {2, 3, 1}, {4, 3, 1}, {8, 3, 2}, {32, 3, 8}, {32, 6, 3}, {32, 100, 1}, {256, 3, 8},
	} {
		if got := defaultSlots(c.cores, c.brokers); got != c.want {
			t.Errorf("%+v: %d fetchers for each leader", c, got)
		}
	}
}

func TestFetchersFollowTheCores(t *testing.T) {
	follow(t, func(t *testing.T, e *env, l *fakeLeader) {
		e.o.Cores, e.o.Fetch.MaxBytesGrows = 32, true
		e.replay(topic("a", t1), part(t1, 0, 2, 3, 2, 1))
		mine := e.get(t1, 0)
		for i, c := range []struct {
			what    string
			records []records.Metadata
			slots   int
		}{
			{"three brokers", []records.Metadata{broker(1, false), broker(2, false), broker(3, false)}, 8},
			{"a fenced one more", []records.Metadata{broker(4, true)}, 5},
			{"the default is written", []records.Metadata{brokerSetting("", "num.replica.fetchers", "1")}, 1},
			{"a broker more after that", []records.Metadata{broker(5, false)}, 1},
		} {
			e.replay(c.records...)
			l.produce("v")
			time.Sleep(time.Second) // virtual: the fetch under way ends
			e.fetchers.mu.Lock()
			slots, used := e.fetchers.slots, slices.Collect(maps.Keys(e.fetchers.set))
			e.fetchers.mu.Unlock()
			want := fetcherKey{leader: 2, slot: slotOf(replicaKey(mine), c.slots)}
			if slots != c.slots || !slices.Equal(used, []fetcherKey{want}) {
				t.Errorf("%s: %d slots and fetchers %v, want %d and %v", c.what, slots, used, c.slots, want)
			}
			if end := mine.Log().LogEnd(); end != int64(i+1) {
				t.Errorf("%s: log end %d", c.what, end)
			}
		}
	})
}

func TestResponseLimitKeepsOneFetcher(t *testing.T) {
	e := newEnv(t)
	e.o.Cores, e.o.Fetch.MaxBytesGrows = 32, false
	e.replay(broker(1, false), broker(2, false))
	if e.fetchers.slots != 1 {
		t.Errorf("%d fetchers for each leader", e.fetchers.slots)
	}
}

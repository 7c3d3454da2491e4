package quota

import (
	"strconv"
	"testing"
	"time"
)

func defaultWindow() Window { return Window{Samples: 11, SampleMs: 1000} }

// perClientID returns the quota of a client under a default for all client ids.
func perClientID(user, id string, limit float64) Quota {
	var l Limits
	l.Set(Level{ID: Default}, Client{}, limit)
	q, _ := l.Find(Client{User: user, ID: id})
	return q
}

func TestObedientProducerGetsItsRate(t *testing.T) {
	l, q := NewLedger(defaultWindow()), perClientID("u", "c", 10_000)
	now, sent := int64(0), 0.0
	for ; now < 600_000; sent += 1000 {
		now += 1 + int64(l.Record(q, now, 1000))
	}
	if rate := sent / float64(now) * 1000; rate < 9500 || rate > 11_000 {
		t.Errorf("%.0f bytes per second at a quota of 10000", rate)
	}
}

func TestWorkThrottleIsAtMostOneSample(t *testing.T) {
	l, q := NewLedger(defaultWindow()), perClientID("u", "c", 1) // 100 ms in 10 s
	for i, c := range []struct {
		work time.Duration
		want int32
	}{{100 * time.Millisecond, 0}, {5 * time.Millisecond, 500}, {time.Second, 1000}} {
		if got := l.RecordWork(q, 0, c.work); got != c.want {
			t.Errorf("request %d: throttled for %d ms, want %d", i, got, c.want)
		}
	}
}

func TestWithheldResponsesAreNotCounted(t *testing.T) {
	l, q := NewLedger(defaultWindow()), perClientID("u", "c", 1000)
	for i, c := range []struct {
		size  float64
		other bool
		want  int32
		send  bool
	}{{6000, false, 0, true}, {6000, false, 2000, false}, {4000, true, 0, false}, {4000, false, 0, true}, {100, false, 100, false}} {
		if got, send := l.Admit(q, 0, c.size, c.other); got != c.want || send != c.send {
			t.Errorf("response %d: throttled for %d ms, sent: %v", i, got, send)
		}
	}
}

func TestConsumerProgressesWithAnyResponseSize(t *testing.T) {
	for _, size := range []float64{500, 10_000, 10_070, 10_999, 11_000, 50_000, 1e6} {
		l, q := NewLedger(defaultWindow()), perClientID("u", "c", 1000)
		now, got := int64(0), 0.0
		for now < 3_600_000 {
			throttleMs, send := l.Admit(q, now, size, false)
			if now += 1 + int64(throttleMs); send {
				got += size
			}
		}
		// Responses of nearly a whole window reach only half the rate, in Kafka too: the first retry comes too early.
		if rate := got / float64(now) * 1000; rate < 490 || rate > 1100 {
			t.Errorf("responses of %v bytes: %.0f bytes per second at a quota of 1000", size, rate)
		}
	}
}

func TestInventedClientIDsAreBounded(t *testing.T) {
	l := NewLedger(Window{Samples: 2, SampleMs: 1000})
	for i := range MaxGroups + 100 {
		l.Record(perClientID("mallory", strconv.Itoa(i), 10), 0, 1)
	}
	if l.Len() != MaxGroups+1 {
		t.Fatalf("%d groups", l.Len())
	}
	if l.Record(perClientID("mallory", "new", 10), 0, 1) == 0 {
		t.Error("a new client id escapes the quota")
	}
	if l.Record(perClientID("alice", "app", 10), 0, 1) != 0 {
		t.Error("another user is throttled")
	}
	for i := range MaxGroups + 100 {
		l.Record(perClientID(strconv.Itoa(i), "app", 10), 0, 1)
	}
	if l.Len() != 2*MaxGroups+1 {
		t.Fatalf("%d groups", l.Len())
	}
	var limits Limits
	limits.Set(Level{ID: Named}, Client{ID: "vip"}, 10)
	if q, _ := limits.Find(Client{User: "bob", ID: "vip"}); l.Record(q, 0, 1) != 0 {
		t.Error("a configured client id shares the overflow")
	}
	if l.Expire(2000); l.Len() != 0 {
		t.Errorf("%d idle groups are left", l.Len())
	}
}

func TestMutations(t *testing.T) {
	l, q := NewLedger(defaultWindow()), perClientID("u", "c", 2) // a burst of 22
	for i, c := range []struct {
		nowMs   int64
		strict  bool
		take    []int
		granted int
		want    int32
	}{
		{0, true, []int{22, 8}, 2, 0}, // an empty bucket is not in debt yet
		{0, true, []int{1}, 0, 4000},
		{1000, false, []int{2, 2}, 2, 5000},
		{6000, true, []int{100, 1}, 1, 50_000},
		{50_000, true, []int{1}, 0, 6000}, // a debt outlives the window
		{1_000_000, false, []int{23}, 1, 500},
	} {
		a, granted := l.Allow(q, c.nowMs, c.strict), 0
		for _, n := range c.take {
			if a.Take(n) {
				granted++
			}
		}
		if l.Settle(q, c.nowMs, a); granted != c.granted || a.ThrottleMs() != c.want {
			t.Errorf("request %d: %d granted, throttled for %d ms", i, granted, a.ThrottleMs())
		}
	}
	if l.Expire(1_020_000); l.Len() != 0 {
		t.Error("a full bucket is kept")
	}
}

func TestSpendingBeyondTheWindowIsRepaid(t *testing.T) {
	l, q := NewLedger(defaultWindow()), perClientID("u", "c", 1000)
	if room, wait := l.Room(q, 0); room != 10_000 || wait != 0 {
		t.Fatalf("a new client has room for %d bytes after %d ms", room, wait)
	}
	l.Spend(q, 0, 61_000)
	l.Admit(q, 1000, 1, false)
	if room, wait := l.Room(q, 40_000); room != 0 || wait != 10_000 {
		t.Errorf("in debt: room for %d bytes after %d ms", room, wait)
	}
	if room, wait := l.Room(perClientID("u", "c", 100_000), 41_000); room != 90_000 || wait != 0 {
		t.Errorf("with a higher quota: room for %d bytes after %d ms", room, wait)
	}
}

func TestRoomIsSharedWithOtherFetches(t *testing.T) {
	l, q := NewLedger(defaultWindow()), perClientID("u", "c", 1000)
	l.Admit(q, 0, 6000, false)
	if room, _ := l.Room(q, 0); room != 4000 {
		t.Errorf("room for %d bytes", room)
	}
	if l.Spend(q, 0, 4000); l.Record(q, 0, 1000) != 1000 {
		t.Error("what was spent does not count for others")
	}
}

package epoch

import (
	"slices"
	"testing"
)

func TestPendingWrites(t *testing.T) {
	tracker := NewTracker(History{{1, 10}})
	begin := func(e Entry) { tracker.Update(func(h History) History { return h.Begin(e) }) }
	expect := func(why string, durable int64, want ...Entry) *Write {
		t.Helper()
		w := tracker.PendingWrite(durable)
		if (w == nil) != (want == nil) || w != nil && !slices.Equal(w.History, want) {
			t.Fatalf("%s: %+v, want %v", why, w, want)
		}
		return w
	}
	expect("it was read from the file", 100)
	begin(Entry{1, 15})
	expect("nothing has changed", 100)
	begin(Entry{2, 20})
	begin(Entry{3, 30})
	expect("epoch 3 is not durable", 25, Entry{1, 10}, Entry{2, 20}).Done()
	overtaken := expect("epoch 3 was left out", 30, Entry{1, 10}, Entry{2, 20}, Entry{3, 30})
	tracker.Update(func(h History) History { return h.Below(30) })
	overtaken.Done()
	expect("the log was truncated during the write", 30, Entry{1, 10}, Entry{2, 20})
	expect("the write has failed", 30, Entry{1, 10}, Entry{2, 20}).Done()
	expect("all is stored", 30)
	tracker.Replace(tracker.History())
	expect("the file is damaged", 30, Entry{1, 10}, Entry{2, 20})
}

func TestUpdateKeepsAConcurrentChange(t *testing.T) {
	tracker, raced := NewTracker(History{{1, 10}}), false
	tracker.Update(func(h History) History {
		if !raced {
			raced = true
			tracker.Update(func(h History) History { return h.From(15) })
		}
		return h.Begin(Entry{2, 20})
	})
	if got := tracker.History(); !slices.Equal(got, History{{1, 15}, {2, 20}}) {
		t.Error(got)
	}
}

package bench

import (
	"testing"
	"time"
)

func TestLongestGap(t *testing.T) {
	now := time.Now()
	ago := func(hours time.Duration) time.Time { return now.Add(-hours * time.Hour) }
	w := gapWriters{{acks: []time.Time{ago(20), ago(9), ago(4), ago(3), ago(2)}}}
	for since, want := range map[time.Duration]time.Duration{40: 20, 10: 11, 9: 5, 5: 5, 4: 2, 1: 2} {
		if got := w.longestGap(ago(since)) / time.Hour; got != want {
			t.Errorf("in the last %d hours: %d, want %d", since, got, want)
		}
	}
}

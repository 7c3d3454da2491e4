package isr

import (
	"testing"
	"time"
)

func TestOnlyAMemberThatStopsFetchingStallsTheLeader(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(1000+second, 0) }
	for name, c := range map[string]struct {
		isr        []int32
		minISR     int32
		appendAt   int64
		fetchEvery int64 // seconds; each fetch gets one record further
		want       bool
	}{
		"it has stopped":                 {[]int32{1, 2}, 2, 1, 100, true},
		"it is slow":                     {[]int32{1, 2}, 2, 1, 4, false},
		"it has lacked nothing till now": {[]int32{1, 2}, 2, 56, 100, false},
		"it is outside the ISR":          {[]int32{1}, 1, 1, 100, false},
		"the ISR is too small":           {[]int32{1, 2}, 3, 1, 100, false},
	} {
		a := Assignment{Replicas: []int32{1, 2, 3}, ISR: c.isr}
		l := NewLeader(Start{Self: 1, Assignment: a, MinISR: c.minISR, Now: at(0)})
		for second := range int64(60) {
			if second == c.appendAt {
				l.Appended(1000, at(second))
			}
			if second%c.fetchEvery == 0 {
				l.Fetched(Fetch{Follower: 2, Offset: second / c.fetchEvery, Now: at(second)})
			}
			isDue := second > c.appendAt+5
			if got := l.IsStalled(at(second)); got != (c.want && isDue) {
				t.Fatalf("%s: after %d s, IsStalled is %t", name, second, got)
			}
		}
	}
}

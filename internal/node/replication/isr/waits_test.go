package isr

import (
	"testing"
	"time"
)

func TestWaitsOfFollowers(t *testing.T) {
	const member, catchingUp, drained, unheard = 2, 3, 4, 5
	at := func(ms int64) time.Time { return time.UnixMilli(1000 + ms) }
	a := Assignment{Replicas: []int32{1, 2, 3, 4, 5}, ISR: []int32{1, member, unheard}, Drained: []int32{drained}}
	l := NewLeader(Start{Self: 1, Assignment: a, MinISR: 1, Now: at(0)})
	expect := func(follower int32, offset, ms int64, want Wait) {
		t.Helper()
		l.Fetched(Fetch{Follower: follower, Offset: offset, Now: at(ms)})
		got, ok := l.TakeWait(follower, at(ms))
		if ok != (want != Wait{}) || ok && got != want {
			t.Errorf("follower %d at %d ms: got %+v, %t; want %+v", follower, ms, got, ok, want)
		}
	}
	for _, id := range []int32{member, catchingUp, drained} {
		expect(id, 0, 0, Wait{})
	}
	l.Appended(1, at(10))
	expect(member, 0, 11, Wait{})
	l.Appended(2, at(20))
	expect(member, 1, 40, Wait{30 * time.Millisecond, 2})
	expect(member, 2, 50, Wait{})
	expect(catchingUp, 2, 60, Wait{})
	expect(unheard, 2, 70, Wait{}) // it had to find the new leader first
	expect(drained, 0, 1010, Wait{time.Second, 1})
	expect(drained, 2, 2010, Wait{2 * time.Second, 2})

	expect(member, 3, 3000, Wait{}) // it has read a record before the leader noted the append
	l.Appended(3, at(3001))
	expect(member, 3, 3001, Wait{})
}

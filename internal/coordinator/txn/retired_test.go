package txn

import (
	"testing"
	"time"
)

func TestNewProducerReplacesARetiredID(t *testing.T) {
	c := New(&Config{MaxTimeout: time.Hour, AbortEvery: time.Second, Expiration: time.Hour, ExpireEvery: time.Hour})
	s := Step{Now: time.UnixMilli(1_800_000_000_000), State: NewState(), NewID: 7}
	initialize := func(was, want Identity) {
		t.Helper()
		r, is, err := c.Init(s, "id", 60_000, was)
		if s.State = s.State.Apply(r.Records); is != want {
			t.Errorf("%v got %v (%v), want %v", was, is, err, want)
		}
	}
	initialize(NoIdentity(), Identity{7, 0})
	s.RetiredBelow, s.NewID = 100, 100
	initialize(Identity{7, 0}, Identity{7, 1})
	initialize(NoIdentity(), Identity{100, 0})
	initialize(Identity{7, 1}, NoIdentity())
	s.NewID = 101
	initialize(NoIdentity(), Identity{100, 1})
}

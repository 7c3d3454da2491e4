package txn

import (
	"testing"
	"time"

	"weir/internal/common/base/clockguard"
)

func TestIDsExpireByTheGuardedTimes(t *testing.T) {
	const day = 24 * time.Hour
	truth := time.UnixMilli(1_800_000_000_000)
	c := New(&Config{MaxTimeout: time.Hour, AbortEvery: time.Second, Expiration: day, ExpireEvery: time.Hour})
	s := Step{Now: truth.Add(-30 * day), Wall: clockguard.Bounds{Stamp: truth}, State: NewState(), NewID: 7}
	r, _, _ := c.Init(s, "id", 60_000, NoIdentity())
	s.State = s.State.Apply(r.Records)
	c.Activate(s)
	for expired, age := range []time.Duration{day - time.Second, day} {
		s.Now, s.Wall = s.Now.Add(60*day), clockguard.Bounds{Deletion: truth.Add(age)}
		if got := len(c.Due(s).Records); got != expired {
			t.Errorf("%d ids expired after %v", got, age)
		}
	}
}

package txn

import (
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/storage/checkpoint"
)

func TestTimeoutIgnoresWallClockSteps(t *testing.T) {
	for _, step := range []time.Duration{time.Hour, -time.Hour} {
		start := time.UnixMilli(1_800_000_000_000)
		c := New(&Config{MaxTimeout: time.Hour, AbortEvery: time.Second, Expiration: 24 * time.Hour, ExpireEvery: time.Hour})
		s := Step{Now: clock.Skew(start, 0), State: NewState(), NewID: 7}
		r, is, _ := c.Init(s, "id", 60_000, NoIdentity())
		s.State = s.State.Apply(r.Records)
		r, err := c.Add(s, "id", 7, is.Epoch, []checkpoint.TopicPartition{{Topic: "t"}}, 0)
		if err != nil {
			t.Fatal(err)
		}
		s.State = s.State.Apply(r.Records)
		for aborted, after := range []time.Duration{59 * time.Second, 61 * time.Second} {
			s.Now = clock.Skew(start.Add(after), step)
			if got := len(c.Due(s).Ended); got != aborted {
				t.Errorf("step %v: %d transactions aborted after %v", step, got, after)
			}
		}
	}
}

package network

import (
	"testing"
	"time"

	"weir/internal/common/base/clock"
)

func TestWorkCountsOnceAndAlsoAfterAWait(t *testing.T) {
	now := clock.NewManual(time.Unix(1, 0))
	c := new(Conn)
	c.metering.work = StartWorkTimer(t.Context(), now)
	work := func() { now.Advance(time.Second) }
	c.Work(work)
	c.metering.work.Done()
	now.Advance(time.Hour)
	c.Work(work)
	if got := c.metering.work.Stop(); got != 2*time.Second {
		t.Errorf("got %v", got)
	}
}

package network

import (
	"testing"
	"time"

	"weir/internal/common/base/clock"
)

func TestWorkLeavesOutWaitsAndEarlierRequests(t *testing.T) {
	now := clock.NewManual(time.Unix(1e9, 0))
	c := &Conn{srv: &Server{o: Options{Clock: now}}, handlerCtx: t.Context()}
	earlier := c.beginWork()
	work := c.beginWork()
	earlier.Done()
	now.Advance(time.Second)
	c.Pause(func() { now.Advance(time.Minute) })
	now.Advance(time.Second)
	work.Done()
	c.Pause(func() { now.Advance(time.Minute) })
	if got := StartWorkTimer(work, now).Stop(); got != 2*time.Second {
		t.Errorf("got %s of work, want 2s", got)
	}
}

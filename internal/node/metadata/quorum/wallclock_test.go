package quorum

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
)

func TestBrokerSessionsIgnoreWallClockSteps(t *testing.T) {
	for _, step := range []time.Duration{15 * time.Second, -300 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			c := &clock.Skewed{Clock: clock.System{}}
			n := startWithClock(t, c, newDisk(t), 1<<30)
			defer n.stop(t)
			n.register(t, 1)
			fenced := func() bool {
				b, _ := n.Images().Image().Broker(1)
				return b.Fenced
			}
			c.StepWall(step)
			if time.Sleep(8 * time.Second); fenced() {
				t.Errorf("step %v: fenced within the session timeout", step)
			}
			if time.Sleep(3 * time.Second); !fenced() {
				t.Errorf("step %v: not fenced after the session timeout", step)
			}
		})
	}
}

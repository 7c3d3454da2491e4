package clock

import (
	"testing"
	"time"
)

func TestWallStepMovesTimestampsOnly(t *testing.T) {
	for _, step := range []time.Duration{time.Hour, -time.Hour} {
		m := NewManual(time.UnixMilli(1_800_000_000_000))
		c := &Skewed{Clock: m}
		before := c.Now()
		c.StepWall(step)
		m.Advance(time.Second)
		now := c.Now()
		if got := now.UnixMilli() - before.UnixMilli(); got != step.Milliseconds()+1000 {
			t.Errorf("step %v: the timestamp moved by %d ms", step, got)
		}
		if now.Sub(before) != time.Second || Millis(now) != 1_800_000_001_000 || !FromMillis(Millis(now)).Equal(now) {
			t.Errorf("step %v: %v elapsed, monotonic reading %d", step, now.Sub(before), Millis(now))
		}
	}
}

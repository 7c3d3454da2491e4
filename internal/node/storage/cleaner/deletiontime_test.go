package cleaner

import (
	"testing"
	"time"

	"weir/internal/common/config"
)

func TestDeleteHorizonPassesByDeletionTime(t *testing.T) {
	e := newEnv(t, nil)
	trusted := start
	e.cleaner.o.DeletionTime = func() time.Time { return trusted }
	e.puts("a=1", "a=", "b=1")
	e.roll()
	e.clean()

	e.clock.Advance(time.Hour)
	e.puts("b=2")
	e.roll()
	e.clean()
	e.expect("1-1(horizon+10000)[1:a=null] 3-3[3:b=2]")

	trusted = e.clock.Now()
	e.puts("b=3")
	e.roll()
	e.clean()
	e.expect("4-4[4:b=3]")
}

func TestSuspendedDeletionKeepsBothCompactionLags(t *testing.T) {
	for minLagMs, want := range map[int64]string{0: "1-1[1:a=2]", 500: "0-0[0:a=1] 1-1[1:a=2]"} {
		e := newEnv(t, func(c *config.Topic) {
			c.MinCleanableDirtyRatio, c.MinCompactionLagMs, c.MaxCompactionLagMs = 1, minLagMs, 1000
		})
		e.cleaner.o.DeletionTime = func() time.Time { return start }
		e.puts("a=1", "a=2")
		e.roll()
		e.clock.Advance(time.Hour)
		e.cleaner.Step(t.Context())
		e.expect(want)
	}
}

func TestSuspendedDeletionDoesNotShortenAHorizon(t *testing.T) {
	e := newEnv(t, nil)
	e.cleaner.o.DeletionTime = func() time.Time { return start.Add(-time.Hour) }
	e.puts("a=1", "a=")
	e.roll()
	e.clean()
	e.expect("1-1(horizon+10000)[1:a=null]")
}

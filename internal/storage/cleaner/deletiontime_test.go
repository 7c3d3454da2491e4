package cleaner

import (
	"testing"
	"time"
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

func TestSuspendedDeletionDoesNotShortenAHorizon(t *testing.T) {
	e := newEnv(t, nil)
	e.cleaner.o.DeletionTime = func() time.Time { return start.Add(-time.Hour) }
	e.puts("a=1", "a=")
	e.roll()
	e.clean()
	e.expect("1-1(horizon+10000)[1:a=null]")
}

package statemachine

import (
	"testing"
	"time"
)

// The driver notices commits only between polls.
func TestPollReturnsWhileADeadlineIsAlwaysDue(t *testing.T) {
	const total = 10_000
	fired := 0
	f := newFixture(t, func(o *Options[string, string]) {
		o.Due = func() (time.Time, string, Write[string, string]) {
			if fired == total {
				return time.Time{}, "", nil
			}
			return o.Clock.Now(), "deadline", func(View[string]) (Result[string], error) {
				fired++
				return Result[string]{}, nil
			}
		}
	})
	f.lead(1)
	if fired == total {
		t.Fatal("one poll met every deadline")
	}
	for fired < total {
		before := fired
		next, err := f.m.Poll()
		if err != nil || fired == before || fired < total && !next.Equal(f.clock.Now()) {
			t.Fatalf("after %d deadlines: next poll at %v, %v", fired, next, err)
		}
	}
}

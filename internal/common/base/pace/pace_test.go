package pace

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
)

func mustTake(t *testing.T, turns *Turns, topic string) *Turn {
	turn := new(Turn)
	err := turn.Take(t.Context(), turns, topic)
	if err != nil {
		t.Error(err)
	}
	return turn
}

func TestLongCheckGivesWayWithoutStarving(t *testing.T) {
	const step, long = 50 * time.Microsecond, 30 * time.Millisecond
	for _, c := range []struct {
		isPolite bool
		spent    int
		wait     time.Duration
		yields   int
	}{
		{isPolite: true, yields: int(long / step)},
		{isPolite: true, wait: 3 * time.Millisecond, yields: 10},
		{spent: CostlySteps, wait: 3 * time.Millisecond, yields: 10},
		{wait: 3 * time.Millisecond, yields: 0},
	} {
		now, yields := clock.NewManual(time.Unix(1e9, 0)), 0
		turns := NewTurns(now, 2)
		turns.yield = func() {
			yields++
			now.Advance(c.wait)
		}
		turn := mustTake(t, turns, "t")
		turn.IsPolite = c.isPolite
		turn.Spend(c.spent)
		work := func(d time.Duration) {
			for range d / step {
				now.Advance(step)
				turn.Spend(stepsPerPause)
			}
		}
		work(undisturbedTime)
		if yields != 0 {
			t.Errorf("%+v: a short check has given way %d times", c, yields)
		}
		work(long)
		if yields != c.yields {
			t.Errorf("%+v: a long check has given way %d times", c, yields)
		}
	}
}

func TestCostlyTopicGetsHalfOfTheCores(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const cores, crowd = 4, 40
		turns, running := NewTurns(clock.System{}, cores), make(chan *Turn, crowd)
		for range crowd {
			go func() { running <- mustTake(t, turns, "costly") }()
		}
		endAll := func(steps int) {
			for range len(running) {
				turn := <-running
				turn.Spend(steps)
				turn.End()
			}
		}
		for _, round := range []struct{ running, steps int }{
			{cores, CostlySteps}, {cores, CostlySteps + 1}, {cores / 2, CostlySteps + 1}, {cores / 2, 0}, {cores, 0},
		} {
			synctest.Wait()
			if len(running) != round.running {
				t.Fatalf("%d checks run, want %d", len(running), round.running)
			}
			for range cores { // a wait here would be a deadlock
				mustTake(t, turns, "neighbour").End()
			}
			endAll(round.steps)
		}
		for synctest.Wait(); len(running) > 0; synctest.Wait() {
			endAll(0)
		}
		if len(turns.topics) != 0 {
			t.Errorf("idle topics are remembered: %v", turns.topics)
		}
	})
}

func TestTurnsComeInOrderOfArrival(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns := NewTurns(clock.System{}, 1)
		first := mustTake(t, turns, "t")
		var order []int
		var all sync.WaitGroup
		for i := range 5 {
			all.Go(func() {
				turn := mustTake(t, turns, "t")
				order = append(order, i)
				turn.Spend(CostlySteps + 1)
				turn.End()
			})
			synctest.Wait()
		}
		first.End()
		all.Wait()
		if !slices.Equal(order, []int{0, 1, 2, 3, 4}) {
			t.Errorf("the order is %v", order)
		}
	})
}

func TestOnlyALongWaitEndsWithItsContext(t *testing.T) {
	for wait, want := range map[time.Duration]error{patience / 2: nil, 2 * patience: context.Canceled} {
		t.Run(fmt.Sprint(wait), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				turns := NewTurns(clock.System{}, 1)
				slow := mustTake(t, turns, "t")
				time.AfterFunc(wait, slow.End)
				ctx, cancel := context.WithCancel(t.Context())
				cancel()
				var turn Turn
				err := turn.Take(ctx, turns, "t")
				if !errors.Is(err, want) {
					t.Errorf("got %v, want %v", err, want)
				}
				turn.End()
				mustTake(t, turns, "t").End() // it would wait for ever if the turn had gone to the one that left
			})
		})
	}
}

type timedContext struct {
	context.Context
	paused time.Duration
}

func (c *timedContext) Pause(wait func()) {
	began := time.Now()
	wait()
	c.paused += time.Since(began)
}

func TestOwnerOfTheContextLearnsOfTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns, ctx := NewTurns(clock.System{}, 1), &timedContext{Context: t.Context()}
		time.AfterFunc(time.Minute, mustTake(t, turns, "t").End)
		var turn Turn
		err := turn.Take(ctx, turns, "t")
		if err != nil || ctx.paused != time.Minute {
			t.Errorf("paused for %v: %v", ctx.paused, err)
		}
	})
}

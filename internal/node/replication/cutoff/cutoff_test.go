package cutoff

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
)

// outage is what a broker sees of the other nodes.
type outage struct {
	silent      []int32
	isConfirmed bool
	noQuorum    bool
	hasOptedOut bool
}

func (o outage) confirm(ctx context.Context, timeout time.Duration) (bool, error) {
	if o.isConfirmed {
		return false, nil
	}
	clock.Sleep(ctx, clock.System{}, timeout)
	return o.noQuorum, context.DeadlineExceeded
}

func (o outage) watch(t *testing.T, isOver *atomic.Bool) *Monitor {
	listSilent := func() []int32 {
		if isOver.Load() {
			return nil
		}
		return o.silent
	}
	c := New(Options{
		MayBeFenced: !o.hasOptedOut, ListSilent: listSilent, Confirm: o.confirm, ConfirmTimeout: 600 * time.Millisecond,
		Clock: clock.System{},
	})
	go c.Run(t.Context())
	return c
}

// expectSuccessors checks at every tenth of a second.
func expectSuccessors(t *testing.T, c *Monitor, length time.Duration, want ...int32) {
	t.Helper()
	for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if got := c.PossibleSuccessors(); !slices.Equal(got, want) {
			t.Fatalf("at %s: got the successors %v, want %v", time.Now().Format("04:05.0"), got, want)
		}
	}
}

func TestCutOffBrokerSuspectsSuccessorsForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isOver atomic.Bool
		c := outage{silent: []int32{2, 3}}.watch(t, &isOver)
		expectSuccessors(t, c, 2*time.Second)
		time.Sleep(500 * time.Millisecond)
		expectSuccessors(t, c, 29*time.Second, 2, 3)
		time.Sleep(2 * time.Second)
		expectSuccessors(t, c, time.Minute)
	})
}

func TestSuspicionEndsWithTheCutAndBeginsAgainWithTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isOver atomic.Bool
		c := outage{silent: []int32{2, 3}}.watch(t, &isOver)
		for range 3 {
			expectSuccessors(t, c, 2*time.Second)
			time.Sleep(time.Second)
			expectSuccessors(t, c, 20*time.Second, 2, 3)
			isOver.Store(true)
			expectSuccessors(t, c, 2*time.Second)
			isOver.Store(false)
		}
	})
}

func TestBrokerThatCannotHaveBeenReplacedSuspectsNothing(t *testing.T) {
	both := []int32{2, 3}
	for name, o := range map[string]outage{
		"a single node":                          {isConfirmed: true},
		"only the controllers are silent":        {},
		"only the controllers are stopped":       {noQuorum: true},
		"the only controller is also a follower": {silent: []int32{2}},
		"the controller responds":                {silent: both, isConfirmed: true},
		"the others are no quorum":               {silent: both, noQuorum: true},
		"early detection is off":                 {silent: both, hasOptedOut: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				expectSuccessors(t, o.watch(t, new(atomic.Bool)), time.Minute)
			})
		})
	}
}

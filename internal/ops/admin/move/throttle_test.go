package move

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/moving"
	fake "weir/test/harness/fakecluster"
)

// configsOfOneCopy are its record, and two rates with theirs.
const configsOfOneCopy = 5

// before makes a change ahead of each request of a kind.
func before(key kmsg.Key, do change) change {
	return func(s *fake.State) {
		s.Before = func(req kmsg.Request) {
			if req.Key() == key.Int16() {
				do(s)
			}
		}
	}
}

func expectRate(c *fake.Cluster, want int64) {
	c.Helper()
	if got := mustList(c)[0].Rate; got != want {
		c.Fatalf("the throttle is %d, want %d", got, want)
	}
}

func TestThrottledMoveLeavesTheTopicsOfOthersAlone(t *testing.T) {
	for name, hide := range map[string]change{
		"hidden":     deny("u", describe, describeConfigs, alterConfigs),
		"unreadable": deny("u", describeConfigs, alterConfigs),
		"read-only":  deny("u", alterConfigs),
	} {
		t.Run(name, func(t *testing.T) {
			fake.Run(t, func(c *fake.Cluster) {
				mustStart(c, planCopy("u", 1, 4))
				c.Do(hide)
				c.Expect(planCopy("t", 1, 3).Run(c.Ctx, c.Client, func([]Running) { c.Do(finish) }), "")
				c.Sleep(moving.StartGrace)
				finishOther := func([]Running) { c.Do(func(s *fake.State) { fake.Finish(&s.U) }) }
				c.Expect(Wait(c.Ctx, c.Client, finishOther), "")
				c.ExpectConfigs("t", 0)
				c.ExpectConfigs("u", 2)
				c.ExpectConfigs("", configsOfOneCopy)
			})
			fake.Run(t, func(c *fake.Cluster) {
				mustStart(c, planDisk("u"))
				c.Do(hide)
				mustStart(c, planCopy("t", 1, 3))
				c.ExpectConfigs("", configsOfOneCopy+3)
			})
		})
	}
}

func TestTwoMovesOfOnePartitionLeaveNoThrottle(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		start := moving.Start{Unix: time.Now().Unix(), Rate: 1000}
		slow := moving.Ledger{}.Begin(start, planCopy("t", 1, 4).Moves, nil, configs{}.of)
		records, lists := slow[:configsOfOneCopy], slow[configsOfOneCopy:]
		k := newEngine(c.Client)
		c.Expect(k.apply(c.Ctx, records, nil), "")
		mustStart(c, planCopy("t", 1, 3))
		c.Expect(k.apply(c.Ctx, lists, nil), "")
		c.Do(finish)
		c.Expect(Wait(c.Ctx, c.Client, nil), "")
		expectNoThrottles(c)
	})
}

func TestThrottleOfAnEarlierMoveDoesNotApply(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		p := planCopy("t", 1, 3)
		mustStart(c, p)
		c.Do(reassign())
		c.Sleep(moving.StartGrace)
		p.Rate = 7
		mustStart(c, p)
		expectRate(c, 7)
	})
}

func TestThrottleReturnsIfItIsReleasedDuringTheStart(t *testing.T) {
	for _, resource := range []string{"", "t"} {
		release := before(kmsg.AlterPartitionAssignments, func(s *fake.State) { clear(s.Configs[resource]) })
		runAfter(t, resource, release, func(c *fake.Cluster) {
			mustStart(c, planCopy("t", 1, 3))
			expectRate(c, 1000)
		})
	}
}

func TestTidyBearsChangesBetweenItsReadAndItsWrite(t *testing.T) {
	key := balance.FollowerSide.ReplicasKey()
	for name, meanwhile := range map[string]change{
		"the other item goes": set("t", key, "0:3"),
		"the topic goes":      func(s *fake.State) { delete(s.Configs, "t") },
	} {
		runAfter(t, name, set("t", key, "1:4"), func(c *fake.Cluster) {
			mustStart(c, planCopy("t", 1, 3))
			c.Do(finish)
			c.Do(before(kmsg.IncrementalAlterConfigs, func(s *fake.State) {
				meanwhile(s)
				s.Before = nil
			}))
			c.Expect(Tidy(c.Ctx, c.Client), "")
			expectNoThrottles(c)
		})
	}
	runAfter(t, "the other item stays", set("t", key, "1:4"), func(c *fake.Cluster) {
		c.Expect(planCopy("t", 1, 3).Run(c.Ctx, c.Client, func([]Running) { c.Do(finish) }), "")
		c.ExpectConfigs("t", 1)
	})
}

func TestNewRateReplacesOnlyWhatItWarnedOf(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		_, err := ProposeRate(c.Ctx, c.Client, 7)
		c.Expect(err, "nothing is moving")
		c.Do(reassign(1, 3))
		_, err = ProposeRate(c.Ctx, c.Client, 0)
		c.Expect(err, "at least 1 B/s")

		c.Do(set("3", moving.Sending.Key(), "5")) // it sends nothing
		r, err := ProposeRate(c.Ctx, c.Client, 7)
		c.Expect(err, "")
		expectText(c, r.Warnings, "")
		c.Do(set("3", moving.Receiving.Key(), "5"))
		c.Expect(r.Apply(c.Ctx, c.Client), "has set a throttle meanwhile")
		expectRate(c, 0)

		r, err = ProposeRate(c.Ctx, c.Client, 7)
		c.Expect(err, "")
		c.Expect(r.Apply(c.Ctx, c.Client), "")
		c.Do(set("2", moving.Sending.Key(), "5")) // it does not lead
		expectRate(c, 7)
		c.Do(deny("t", describeConfigs))
		expectRate(c, -1)
	})
}

func TestNewRateEndsWithTheRunThatItWasFor(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		c.Do(beginRebalance)
		c.Expect(RateChange{Rate: 7}.Apply(c.Ctx, c.Client), "")
		expectRate(c, 7)
		c.Expect(Cancel(c.Ctx, c.Client, mustList(c)[:1]), "")
		expectNoThrottles(c)
	})
}

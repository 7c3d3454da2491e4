package move

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
	fake "weir/test/harness/fakecluster"
)

// The fake cannot respond slowly, because time stands still during a request.
func TestBatchWaitsLongerForASilentBrokerBeforeItGivesUp(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		c.Do(func(s *fake.State) { s.Sick = ids{3} })
		r := newRunner(newEngine(c.Client), Run{})
		r.Plan = planCopy("t", 1, 3)
		var timeouts []time.Duration
		r.Observe = func(Progress) { timeouts = append(timeouts, r.brokerTimeout) }
		c.Expect(r.execute(c.Ctx, state{}), "broker 3 does not respond")
		if !slices.Contains(timeouts, slowTimeout) || r.brokerTimeout != quickTimeout {
			t.Errorf("the timeouts were %v, and then %v", timeouts, r.brokerTimeout)
		}
	})
}

func TestBatchKeepsThePlannedDiskOfASilentBroker(t *testing.T) {
	runAfter(t, "silent", func(s *fake.State) { s.Sick = ids{3} }, func(c *fake.Cluster) {
		p := planCopy("t", 1, 3)
		p.dirs = map[balance.Replica]string{{ID: p.Moves[0].ID, Broker: 3}: "/b"}
		run := Run{Plan: p}
		c.Expect(run.Execute(c.Ctx, c.Client), "does not respond")
		expectChosen(c, "/b")
	})
}

func TestPlanningIsRetriedAfterALongWaitForOthers(t *testing.T) {
	runAfter(t, "long", reassign(1, 4), func(c *fake.Cluster) {
		end, failure := time.Now().Add(2*retryTimeout), errors.New("no controller")
		run := Run{Leaving: ids{2}}
		run.Observe = func(Progress) {
			if time.Now().After(end) {
				c.Do(finish)
			}
		}
		run.Replan = func(context.Context) (_ Plan, err error) {
			err, failure = failure, nil
			return Plan{}, err
		}
		c.Expect(run.Execute(c.Ctx, c.Client), "")
	})
}

func TestCancellationRemovesItsThrottlesBeforeItAsksACordonedBroker(t *testing.T) {
	runAfter(t, "cordoned", set("2", cordonKey, "/b"), func(c *fake.Cluster) {
		ctx, interrupt := context.WithCancel(c.Ctx)
		defer interrupt()
		x := testRun{moves: newMoves(ids{1, 2}, ids{1, 3}), leaving: ids{2}}
		x.polled = func(s *fake.State) {
			s.After = func(res kmsg.Response) {
				altered, ok := res.(*kmsg.IncrementalAlterConfigsResponse)
				if !ok || altered.Resources[0].ResourceName != "2" {
					return
				}
				altered.Resources[0].ErrorCode = kerr.RequestTimedOut.Code
				if len(s.Configs["t"]) > 0 {
					t.Errorf("t still has %v", s.Configs["t"])
				}
			}
			interrupt()
		}
		c.Expect(x.execute(ctx, c), context.Canceled.Error())
		x.expectPrinted(c, "broker 2 stays cordoned")
		expectNoThrottles(c)
	})
}

func TestRunNamesTheOldBrokersWhoseRatesItCannotChange(t *testing.T) {
	runAfter(t, "old", func(s *fake.State) { s.OldKafka, s.Sick = true, ids{2} }, func(c *fake.Cluster) {
		x := testRun{moves: newMoves(ids{1, 2}, ids{1, 3})}
		x.polled = func(s *fake.State) {
			finish(s)
			s.Fenced = ids{3}
		}
		c.Expect(x.execute(c.Ctx, c), "")
		x.expectPrinted(c, "broker 2 does not respond, so the throttle may not apply")
		x.expectPrinted(c, "no response from broker 3, so a throttle stays there")
		c.Do(func(s *fake.State) { s.Fenced = nil })
		c.Expect(CancelRun(c.Ctx, c.Client, "", Observer{}), "")
		expectNoThrottles(c)
		c.ExpectConfigs("3", 0)
	})
}

func TestCancelReachesADiskMoveOfAHiddenTopic(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		c.Do(func(s *fake.State) { s.ToSecond = []balance.Replica{planDisk("t").DirMoves[0].Replica} })
		c.Do(deny("t", describe, describeConfigs))
		c.Expect(Cancel(c.Ctx, c.Client, mustList(c)), "")
		if left := mustList(c); len(left) > 0 {
			t.Errorf("%+v", left)
		}
	})
}

func TestSilentBrokersReplicaDoesNotCountAsMissing(t *testing.T) {
	runAfter(t, "silent", func(s *fake.State) { s.Sick = ids{2} }, func(c *fake.Cluster) {
		c.Expect(newEngine(c.Client).awaitArrival(c.Ctx, planDisk("t")), "broker 2 does not describe its disks")
	})
}

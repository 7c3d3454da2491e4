package rebalance

import (
	"context"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/meaning"
	"weir/internal/cli"
	"weir/internal/metadata/balance"
	fake "weir/test/harness/fakecluster"
)

type ids = []int32

func newMoves(from, to ids) []balance.Move {
	return []balance.Move{{ID: balance.ID{Topic: "t"}, From: from, To: to}}
}

func execute(c *fake.Cluster, o Options, moves []balance.Move) error {
	o.Rate = 1000
	return Proposal{Plan: balance.Plan{Moves: moves}}.Execute(c.Ctx, &cli.Env{Stderr: io.Discard}, c.Client, o)
}

func TestProposalsAroundUnfitBrokers(t *testing.T) {
	for name, x := range map[string]struct {
		leaving, drained, sick ids
		keyless, want          string
	}{
		"a drained holder":            {drained: ids{2}, want: "broker 2 is drained"},
		"it leaves, and is sick":      {leaving: ids{2}, drained: ids{2}, sick: ids{2}},
		"only it knows the sizes":     {leaving: ids{1}, drained: ids{1}, sick: ids{1}, want: "sizes from broker 1"},
		"all targets are drained":     {leaving: ids{2}, drained: ids{2, 3, 4}, want: "broker 3 is drained"},
		"a target without OAuth keys": {leaving: ids{2}, keyless: "4", want: "cannot verify OAuth tokens"},
	} {
		t.Run(name, func(t *testing.T) {
			fake.Run(t, func(c *fake.Cluster) {
				c.Do(func(s *fake.State) {
					s.Drained, s.Sick = x.drained, x.sick
					if x.keyless != "" {
						s.Configs[x.keyless][meaning.ReportOAuth] = `{"listeners":[{"missing_keys":"refused"}]}`
					}
				})
				_, err := Propose(c.Ctx, c.Client, Options{Leaving: x.leaving, IgnoreTraffic: true})
				c.Expect(err, x.want)
			})
		})
	}
}

func TestNewFactorUsesNoDrainedBroker(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		c.Do(func(s *fake.State) {
			s.Drained = ids{3, 4, 77}
			s.U.Leader, s.U.Replicas = 3, ids{3} // so it describes its disks
		})
		_, _, err := PlanFactor(c.Ctx, c.Client, "t", 3)
		c.Expect(err, "broker 3 is drained")
	})
}

func TestUnknowableDrainsAreAskedForOnce(t *testing.T) {
	for _, hide := range []func(*fake.State){
		func(s *fake.State) { s.NoDrains = true },
		func(s *fake.State) { s.Deny("", kmsg.ACLOperationDescribeConfigs) },
	} {
		fake.Run(t, func(c *fake.Cluster) {
			r := &runner{Client: c.Client}
			c.Do(hide)
			c.Expect(r.readDrains(c.Ctx), "")
			c.Do(func(s *fake.State) { s.Sick = ids{1, 2, 3, 4} })
			c.Expect(r.readDrains(c.Ctx), "")
		})
	}
}

func TestBatchSkipsATargetThatWasDrainedMeanwhile(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		drain := func(Progress) { c.Do(func(s *fake.State) { s.Drained = ids{2} }) }
		c.Expect(execute(c, Options{Observe: drain}, newMoves(ids{1, 2}, ids{2, 1})), "")
		c.ExpectReplicas(1, 2)
	})
}

func TestElectionGivesWayToANewDrain(t *testing.T) {
	moves := newMoves(ids{1, 2}, ids{2, 1})
	drainAtElection := func(s *fake.State) {
		s.Before = func(req kmsg.Request) {
			if req.Key() == kmsg.ElectLeaders.Int16() {
				s.Drained = ids{2}
			}
		}
	}
	fake.Run(t, func(c *fake.Cluster) {
		c.Do(drainAtElection)
		c.Expect(execute(c, Options{}, moves), "")
	})
	fake.Run(t, func(c *fake.Cluster) {
		c.Do(drainAtElection)
		steps := Steps{&runner{Client: c.Client}}
		c.Expect(steps.Reassign(c.Ctx, moves), "")
		c.Expect(steps.Elect(c.Ctx, moves), "")
	})
}

func TestElectionSkipsADeletedTopic(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		c.Do(func(s *fake.State) { delete(s.Configs, "t") })
		c.Expect(Steps{&runner{Client: c.Client}}.Elect(c.Ctx, newMoves(ids{1}, ids{2})), "")
	})
}

func TestRevertReordersOnlyTheOldAndRegisteredReplicas(t *testing.T) {
	for _, x := range []struct{ now, from, want ids }{
		{ids{1, 3}, ids{3, 1}, ids{3, 1}},
		{ids{1, 77}, ids{77, 1}, ids{1, 77}},
		{ids{1, 2}, ids{3, 1}, ids{1, 2}},
	} {
		fake.Run(t, func(c *fake.Cluster) {
			c.Do(func(s *fake.State) { s.T.Replicas, s.T.ISR = x.now, ids{1} })
			c.Expect(Steps{&runner{Client: c.Client}}.Revert(c.Ctx, newMoves(x.from, ids{1, 4})), "")
			c.ExpectReplicas(x.want...)
		})
	}
}

func TestStepsWithoutMovesSendNothing(t *testing.T) {
	var s Steps // it has no client
	ctx := t.Context()
	_, readErr := s.ReadConfigs(ctx)
	for _, err := range []error{readErr, s.Reassign(ctx, nil), s.Revert(ctx, nil), s.Elect(ctx, nil)} {
		if err != nil {
			t.Error(err)
		}
	}
}

func TestSamplePassesOnTheThrottleAndAnInterruption(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	c := &balance.Cluster{Brokers: []balance.Broker{{ID: 1}}}
	err := (&runner{o: Options{Rate: 7}}).weighTraffic(ctx, c, nil)
	if err == nil || c.Brokers[0].Throttle != 7 {
		t.Error(err, c.Brokers)
	}
}

func TestProposalReadsNothingFromASickBrokerThatIsDrained(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		c.Do(func(s *fake.State) {
			s.Drained, s.Sick = ids{1}, ids{1}
			s.T.Leader, s.U.Leader = 2, 2
		})
		_, err := Propose(c.Ctx, c.Client, Options{Leaving: ids{1}})
		c.Expect(err, "")
	})
}

package rebalance

import (
	"context"
	"testing"

	"weir/internal/base/meaning"
	"weir/internal/metadata/balance"
	fake "weir/test/harness/fakecluster"
)

type ids = []int32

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

func TestSamplePassesOnTheThrottle(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	c := &balance.Cluster{Brokers: []balance.Broker{{ID: 1}}}
	err := weighTraffic(ctx, nil, Options{Rate: 7}, c, nil)
	if err != nil || c.Brokers[0].Throttle != 7 {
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

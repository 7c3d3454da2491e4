package rebalance

import (
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/move"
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

func TestOnlyApacheKafkaCannotCordonADeadBroker(t *testing.T) {
	for _, isKafka := range []bool{false, true} {
		fake.Run(t, func(c *fake.Cluster) {
			c.Do(func(s *fake.State) { s.Fenced, s.NoDrains = ids{2}, isKafka })
			p, err := Propose(c.Ctx, c.Client, Options{Leaving: ids{2}, IgnoreTraffic: true})
			c.Expect(err, "")
			isTold := strings.Contains(strings.Join(p.Review.Notes, " "), "cannot cordon broker 2")
			if isTold != isKafka || len(p.Review.Warnings) > 0 {
				t.Errorf("on Apache Kafka: %t; review: %+v", isKafka, p.Review)
			}
		})
	}
}

func TestNewFactorWarnsOnlyOfALargeCopyAtFullSpeed(t *testing.T) {
	for size, want := range map[int64]int{move.LargeCopy - 1: 0, move.LargeCopy: 1} {
		fake.Run(t, func(c *fake.Cluster) {
			c.Do(func(s *fake.State) {
				s.After = func(res kmsg.Response) {
					if dirs, ok := res.(*kmsg.DescribeLogDirsResponse); ok && len(dirs.Dirs[0].Topics) > 0 {
						dirs.Dirs[0].Topics[0].Partitions[0].Size = size
					}
				}
			})
			_, plan, err := PlanFactor(c.Ctx, c.Client, "t", 3)
			c.Expect(err, "")
			if len(plan.Warnings) != want {
				t.Errorf("%d bytes: %q", size, plan.Warnings)
			}
		})
	}
}

func TestResumedRunKeepsItsThrottle(t *testing.T) {
	const slow = 3_000_000
	for _, x := range []struct {
		earlier, asked, want int64
		isNoted              bool
	}{{slow, 0, slow, false}, {slow, slow, slow, false}, {slow, 9000, 9000, true}, {0, 0, balance.DefaultRate, false}} {
		fake.Run(t, func(c *fake.Cluster) {
			c.Do(func(s *fake.State) {
				if x.earlier > 0 {
					s.Edit(balance.RunRecord{}.Claim("killed", nil)...)
					s.Edit(balance.RunRecord{}.Throttle(nil, x.earlier)...)
				}
			})
			p, err := Propose(c.Ctx, c.Client, Options{Rate: x.asked, IgnoreTraffic: true})
			c.Expect(err, "")
			isNoted := strings.Contains(strings.Join(p.Review.Notes, " "), "replaces the unfinished run's 3 MB/s")
			if got := p.toMoves().Rate; got != x.want || isNoted != x.isNoted {
				t.Errorf("%+v: the rate is %d, with the notes %q", x, got, p.Review.Notes)
			}
		})
	}
}

package admin

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/node/metadata/racks"
	"weir/internal/ops/admin/client"
)

// logModel returns the end of a log at a time in seconds.
type logModel func(seconds float64) (int64, error)

func growing(from, perSecond float64) logModel {
	return func(seconds float64) (int64, error) { return int64(from + perSecond*seconds), nil }
}

// inBursts gains 2,000 records every period, first at a given time.
func inBursts(first, period float64) logModel {
	return func(seconds float64) (int64, error) { return 2000 * int64((seconds+period-first)/period), nil }
}

func failingFrom(limit float64, before logModel) logModel {
	return func(seconds float64) (int64, error) {
		if seconds >= limit {
			return 0, errors.New("no response")
		}
		return before(seconds)
	}
}

func newClusterWithoutThird() *Cluster {
	p := Partition{Topic: "t", Leader: 1, Replicas: ids{1, 2, 3}, InSync: ids{1, 2}}
	return newDrainedCluster(Topic{Name: "t", MinInSync: 2, Partitions: []Partition{p}}, 3)
}

func TestLagOfADrainedBroker(t *testing.T) {
	for name, x := range map[string]struct {
		leader, drained logModel
		change          func(*Cluster)
		trend           Trend
		says            string
		seconds         float64 // that the measurement takes
	}{
		"idle": {leader: growing(9, 0), drained: growing(9, 0), trend: KeepsUp, says: "^it keeps up with its leaders$"},
		"heavy load, with 0.9 s in flight": {
			leader: growing(9e5, 1e6), drained: growing(0, 1e6), trend: KeepsUp, seconds: 1,
		},
		"a hiccup": {leader: growing(1000, 500), drained: inBursts(2, 60), trend: KeepsUp, seconds: 2},
		"half the rate": {
			leader: growing(20000, 500), drained: growing(0, 250), trend: FallsBehind, seconds: 3,
			says: `20750 records behind in 1 partition \(t-0\); the lag grows.* write 500 .* copies 250; ` +
				`if another broker fails, writes to 1 partition can stop .* about 1 min 23 s$`,
		},
		"twice the rate": {
			leader: growing(20000, 500), drained: growing(0, 1000), trend: CatchesUp, seconds: 3,
			says: "catch up in about 37 s; .* take about 19 s$",
		},
		"stuck": {
			leader: growing(20000, 0), drained: growing(0, 0), trend: FallsBehind, seconds: 10,
			says: "stored nothing in 10 s.* can stop until it has caught up$",
		},
		"two large fetches": {
			leader: growing(20000, 500), drained: inBursts(1, 8), trend: FallsBehind, seconds: 10, says: "copies 250;",
		},
		"one large fetch": {
			leader: growing(20000, 500), drained: inBursts(5, 8), trend: FallsBehind, seconds: 10,
			says: "copies roughly 400; .* roughly 58 s$",
		},
		"one large fetch, and few writes": {
			leader: growing(20000, 5), drained: inBursts(5, 8), trend: UnknownTrend, seconds: 10,
			says: "18050 records behind.*whether the lag grows is unknown",
		},
		"it does not respond": {
			leader: growing(9, 0), drained: failingFrom(0, nil), trend: UnknownTrend,
			says: `^whether it keeps up with 1 partition is unknown \(no response\)$`,
		},
		"its leader responds once": {
			leader: failingFrom(0.1, growing(9, 0)), drained: growing(0, 0), trend: UnknownTrend, seconds: 10,
			says: "^whether it keeps up .*no response",
		},
		"it stops responding": {
			leader: growing(20000, 500), drained: failingFrom(2.1, growing(0, 0)), trend: FallsBehind, seconds: 10,
			says: "21000 records behind",
		},
		"it is down": {
			change: func(c *Cluster) { c.Brokers[2].State = Down }, trend: UnknownTrend, says: "^it is down",
		},
		"its leader is silent": {
			change: func(c *Cluster) { c.Brokers[0].State = Silent }, trend: UnknownTrend, says: "broker 1 is down or",
		},
		"a move adds it": {
			change: func(c *Cluster) {
				c.Reassignments = []Reassignment{{Partition: c.Topics[0].Partitions[0], Adding: ids{3}}}
			},
			trend: KeepsUp,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, began := newClusterWithoutThird(), time.Now()
			if x.change != nil {
				x.change(c)
			}
			w := lagWatch{cluster: c, broker: 3}
			w.read = func(_ context.Context, broker int32, asked []client.Partition) (partitionOffsets, error) {
				end, err := map[int32]logModel{1: x.leader, 3: x.drained}[broker](time.Since(began).Seconds())
				if err != nil {
					return nil, err
				}
				return partitionOffsets{asked[0]: end}, nil
			}
			lag := w.run(t.Context(), LongLagWatch)
			text, took := strings.Join(c.DescribeLag(lag, racks.Rule{}), "; "), time.Since(began).Seconds()
			if lag.Trend() != x.trend || !regexp.MustCompile(x.says).MatchString(text) || took != x.seconds {
				t.Errorf("%s: %s after %v s: %s", name, lag.Trend(), took, text)
			}
		})
	}
}

func TestFetchesFromTwoLeadersDoNotPassForAHighRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := newClusterWithoutThird(), time.Now()
		second := Partition{Topic: "t", ID: 1, Leader: 2, Replicas: ids{2, 1, 3}, InSync: ids{2, 1}}
		c.Topics[0].Partitions = append(c.Topics[0].Partitions, second)
		w := lagWatch{cluster: c, broker: 3}
		w.read = func(_ context.Context, broker int32, asked []client.Partition) (partitionOffsets, error) {
			ends := partitionOffsets{}
			for _, p := range asked {
				model := growing(20000, 400)
				if broker == 3 {
					model = inBursts(4+2*float64(p.Partition), 16)
				}
				ends[p], _ = model(time.Since(began).Seconds())
			}
			return ends, nil
		}
		if lag := w.run(t.Context(), LongLagWatch); lag.Trend() != FallsBehind || len(lag.Behind) != 2 {
			t.Errorf("%+v", lag)
		}
	})
}

func TestCostOfASecondFailure(t *testing.T) {
	strict := racks.New(2, true, map[int32]string{1: "a", 2: "b", 3: "c"})
	for _, x := range []struct {
		minISR int
		rule   racks.Rule
		says   string
	}{
		{minISR: 1, says: "cannot replace that one's copy of 1 partition"},
		{minISR: 1, rule: strict, says: "can stop"},
		{minISR: 2, says: "can stop"},
		{minISR: 3, says: "already wait for it"},
	} {
		c := newClusterWithoutThird()
		c.Topics[0].MinInSync = x.minISR
		got := c.describeExposure(DrainLag{Behind: c.Topics[0].Partitions}, x.rule)
		if len(got) != 1 || !strings.Contains(got[0], x.says) {
			t.Errorf("min.insync.replicas=%d: %q", x.minISR, got)
		}
	}
}

func TestPreviewNamesPartitionsThatEndUpInOneRack(t *testing.T) {
	for _, x := range []struct {
		racks    string // of brokers 1 to 3
		minRacks int
		isNamed  bool
	}{
		{racks: "east,east,west", isNamed: true},
		{racks: "east,east,west", minRacks: 2}, // it stays in sync
		{racks: "east,north,west"},
		{racks: "east,east,east"},
		{racks: "east,,west", isNamed: true}, // the second broker may be in the east
		{racks: ",,west"},
		{racks: "east,east,"},
	} {
		c, byBroker := newClusterWithoutThird(), map[int32]string{}
		for i, rack := range strings.Split(x.racks, ",") {
			c.Brokers[i].Rack, byBroker[c.Brokers[i].ID] = rack, rack
		}
		for _, isr := range []ids{{1, 2, 3}, {1, 2}} { // a slow broker may have dropped out before its drain
			c.Topics[0].Partitions[0].InSync = isr
			text := strings.Join(c.PreviewDrain(3, racks.New(x.minRacks, false, byBroker)).Describe(), " ")
			if strings.Contains(text, "in-sync replicas of 1 partition will then be in one rack") != x.isNamed {
				t.Errorf("%+v with the ISR %v: %s", x, isr, text)
			}
		}
	}
}

func TestPreviewStatesTheCostForABrokerThatIsOutOfSync(t *testing.T) {
	c := newClusterWithoutThird()
	describe := func(broker int32) string { return strings.Join(c.PreviewDrain(broker, racks.Rule{}).Describe(), " ") }
	if text := describe(3); !regexp.MustCompile("1 partition, and stays outside.*writes can stop").MatchString(text) {
		t.Errorf("a spare replica: %s", text)
	}
	if text := describe(4); text != "Broker 4 leads no partition." {
		t.Errorf("no replica: %s", text)
	}
	c.Topics[0].MinInSync = 3
	if text := describe(3); text != "Broker 3 leads no partition." {
		t.Errorf("a replica that is needed: %s", text)
	}
}

func TestStoppedDrainedBrokerIsShownWithItsCost(t *testing.T) {
	c := newClusterWithoutThird()
	c.Brokers[2].State = Down
	lag := (&lagWatch{cluster: c, broker: 3}).run(t.Context(), LongLagWatch)
	text := strings.Join(c.DescribeLag(lag, racks.Rule{}), "; ")
	if !regexp.MustCompile("^it is down.*if another broker fails.*1 partition can stop").MatchString(text) {
		t.Error(text)
	}
}

package balance

import (
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// These tests run single steps, because in a whole plan a later step often hides the mistake of an earlier one.

// addBusy adds a partition of a megabyte, with a rate in kB/s.
func (c *Cluster) addBusy(rate int64, replicas ...int32) *Cluster {
	c.add(megabyte, replicas...).Rate = 1000 * rate
	return c
}

// beginPlan returns a planner as it is before its first step.
func beginPlan(c *Cluster, goal Goal) *planner {
	pl := newPlanner(c, goal, DefaultTolerance)
	pl.listBusy()
	pl.weigh((*part).largeBytes)
	for _, p := range pl.busy {
		p.on[0].led += p.Rate
	}
	return pl
}

func (pl *planner) hasChanged() bool {
	return slices.ContainsFunc(pl.parts, func(p *part) bool {
		return !slices.EqualFunc(p.on, p.Replicas, func(n *node, id int32) bool { return n.ID == id })
	})
}

// hindrances are changes of which each alone must stop a step.
type hindrances map[string]func(*planner)

func (h hindrances) check(t *testing.T, c *Cluster, step func(*planner)) {
	t.Helper()
	pl := beginPlan(c, Even)
	step(pl)
	if !pl.hasChanged() {
		t.Error("the step does nothing even without a hindrance")
	}
	for name, hinder := range h {
		pl := beginPlan(c, Even)
		hinder(pl)
		step(pl)
		if pl.hasChanged() {
			t.Errorf("%s: %v", name, pl.result(pl.parts).Moves)
		}
	}
}

func changeParts(change func(*part)) func(*planner) {
	return func(pl *planner) {
		for _, p := range pl.parts {
			change(p)
		}
	}
}

func closeNode(i int) func(*planner) { return func(pl *planner) { pl.nodes[i].Role = Closed } }

func forbidMoreTraffic(pl *planner) { pl.maxLed = 0 }

var (
	makeUnhealthy = changeParts(func(p *part) { p.healthy = false })
	makeTooFast   = changeParts(func(p *part) { p.tooFast = true })
	makeNoisy     = changeParts(func(p *part) { p.Partition = withNoise(*p.Partition) })
)

func withNoise(p Partition) *Partition {
	p.Noise = p.Rate
	return &p
}

func TestStepExchangesWrites(t *testing.T) {
	c := newCluster(2, 0).addBusy(10, 0).addBusy(10, 0).addBusy(0, 1).addBusy(0, 1)
	hindrances{
		"out of sync":  makeUnhealthy,
		"too fast":     makeTooFast,
		"noise":        makeNoisy,
		"leader limit": forbidMoreTraffic,
		"decommission": func(pl *planner) { pl.goal = Evacuate },
		"full target":  func(pl *planner) { pl.nodes[1].Space = 0 },
		"full source":  func(pl *planner) { pl.nodes[0].Space = 0 },
		"no site":      func(pl *planner) { pl.minRacks, pl.nodes[0].Rack = 2, "a" },
	}.check(t, c, func(pl *planner) { pl.levelWrites(1) })
	hindrances{
		"out of checks": func(pl *planner) { pl.checks = 1 },
	}.check(t, c, func(pl *planner) {
		x := newExchanger(pl)
		x.mayAdd = true
		x.relieve(pl.nodes[0], pl.open)
	})
}

func TestStepPricesAnExchange(t *testing.T) {
	for name, test := range map[string]struct {
		goal   Goal
		bytes  float64
		copies int64
		want   bool
	}{
		"cheap":                        {Even, 20, 0, true},
		"dear":                         {Even, 21, 0, false},
		"a further copy":               {Even, 0, 1, false},
		"more bytes in a decommission": {Evacuate, 1, 0, false},
	} {
		x := exchanger{planner: &planner{goal: test.goal}, mean: 100, meanBytes: 100}
		if x.isAffordable(10, test.bytes, test.copies) != test.want {
			t.Error(name)
		}
	}
}

func TestStepKeepsBytesAndCountsInAnExchange(t *testing.T) {
	x := exchanger{planner: &planner{}, meanBytes: 100}
	for name, test := range map[string]struct {
		from, to    int64
		small, want bool
	}{
		"both get even":        {110, 90, false, true},
		"the source is light":  {100, 90, false, false},
		"the target is heavy":  {110, 100, false, false},
		"a small one for none": {110, 90, true, false},
	} {
		give := offer{part: &part{small: test.small}, weight: 10}
		if x.keepsBalance(give, offer{}, &node{load: test.from}, &node{load: test.to}) != test.want {
			t.Error(name)
		}
	}
}

func TestStepLevelsBytes(t *testing.T) {
	h := hindrances{
		"too fast":     makeTooFast,
		"leader limit": forbidMoreTraffic,
		"decommission": func(pl *planner) { pl.goal = Evacuate },
	}
	level := func(pl *planner) { pl.levelAgain(pl.parts) }
	h.check(t, newCluster(2, 0).addBusy(10, 0).addBusy(10, 0), level)

	// Only a swap helps here, and it brings traffic back to the heavy broker.
	c := newCluster(2, 0).addBusy(0, 0).addBusy(0, 0).addBusy(10, 1).addBusy(10, 1)
	c.Partitions[0].Bytes, c.Partitions[1].Bytes = 2*megabyte, 2*megabyte
	h.check(t, c, level)
}

func TestStepSpreadsAFollowerIfTheLeaderWouldOverload(t *testing.T) {
	hindrances{"a closed follower": closeNode(2)}.check(t, newCluster(3, 2).addBusy(10, 0, 2), func(pl *planner) {
		forbidMoreTraffic(pl)
		pl.spreadOverRacks(pl.parts[0])
	})
}

func TestStepShiftsLeaders(t *testing.T) {
	c := newCluster(2, 0).addBusy(10, 0, 1).addBusy(10, 0, 1)
	hindrances{
		"out of sync":     makeUnhealthy,
		"closed leader":   closeNode(0),
		"closed follower": closeNode(1),
		"busy follower":   func(pl *planner) { pl.nodes[1].led = 10_000 },
		"tolerated":       func(pl *planner) { pl.tolerance = 2 },
	}.check(t, c, func(pl *planner) { pl.newLeaderShifter(0).pass() })
	hindrances{"noise": makeNoisy}.check(t, c, func(pl *planner) { pl.levelBusyLeaders(false, 1) })
}

func TestStepChainsLeaders(t *testing.T) {
	c := newCluster(3, 0).addBusy(10, 0, 1).addBusy(10, 0, 1).addBusy(10, 1, 2)
	hindrances{
		"out of sync":   makeUnhealthy,
		"closed middle": closeNode(1),
		"closed end":    closeNode(2),
		"busy middle":   func(pl *planner) { pl.nodes[1].led, pl.open = 20_000, pl.open[:1] },
		"busy end":      func(pl *planner) { pl.nodes[2].led = 10_000 },
		"low enough":    func(pl *planner) { pl.nodes[0].led = 15_000 },
		"one fills it":  func(pl *planner) { pl.tolerance = 2 },
	}.check(t, c, func(pl *planner) { pl.relieveBusiest(15_000) })
}

func TestStepKeepsTheCurrentLeadersIfThePreferredWouldOverload(t *testing.T) {
	c := newCluster(2, 0).addBusy(10, 0, 1).addBusy(10, 0, 1).addBusy(1, 1)
	c.Partitions[1].Leader = 1
	c.Partitions[2].Leader = 0 // metadata from the end of a move
	hindrances{
		"out of sync": makeUnhealthy,
		"no overload": func(pl *planner) { pl.parts = pl.parts[1:] },
	}.check(t, c, func(pl *planner) { pl.limitLeaders(11_000) })
}

func TestStepsStayBelowTheLeaderLimit(t *testing.T) {
	pl := beginPlan(newCluster(1, 0).addBusy(10, 0), Even)
	pl.maxLed = 10_000
	if high, ceiling := pl.newLeaderShifter(0).high, pl.ceiling(10_000); max(high, ceiling) > pl.maxLed {
		t.Error(high, ceiling)
	}
}

func TestStepCountsNoGainAtTheCostOfABusierBroker(t *testing.T) {
	before, after := profile{loads: []float64{100, 90, 10}}, profile{loads: []float64{140, 50, 10}}
	if new(planner).isWorthwhile(before, after, 1) {
		t.Error("the busiest broker gets busier")
	}
}

func TestStepIgnoresTrafficWithoutAnOpenBroker(t *testing.T) {
	c := newCluster(1, 0).addBusy(10, 0)
	c.Brokers[0].Role = Closed
	if NewPlan(c, Even, DefaultTolerance).WeighsTraffic {
		t.Error("there is nothing to weigh")
	}
}

func TestBatchesLeaveHalfOfEachThrottle(t *testing.T) {
	move := func(rate int64, from, to int32) Move {
		return Move{From: []int32{from, 9}, To: []int32{to, 9}, Rate: rate, leader: from}
	}
	for name, test := range map[string]struct {
		second  Move
		batches int
	}{
		"other brokers": {move(60, 3, 4), 1},
		"same sender":   {move(1, 1, 4), 2},
		"same receiver": {move(1, 3, 2), 2},
		"no writes":     {move(0, 1, 2), 1},
		"no copy":       {move(60, 1, 1), 1},
		"a later wave":  {Move{wave: leadersLast}, 2},
	} {
		if got := Batches([]Move{move(60, 1, 2), test.second}, 100); len(got) != test.batches {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestStalledDisksAreListedOnlyOnRequest(t *testing.T) {
	res := &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{
		{}, {ErrorCode: kerr.RequestTimedOut.Code}, {ErrorCode: kerr.KafkaStorageError.Code},
	}}
	if len(DisksOf(res)) != 1 || len(DisksWithStalled(res)) != 2 {
		t.Error(DisksOf(res), DisksWithStalled(res))
	}
}

func TestRatesGoWithTheirLastUser(t *testing.T) {
	key, shared, copying := LeaderSide.RateKey(), MoveKey(RateRecord, string(LeaderSide), "5"), MoveKey(CopyRecord, "x")
	own := RunRecord{rates: []rate{{LeaderSide, "5"}}}
	for name, test := range map[string]struct {
		RunRecord
		defaults map[string]string
		want     []Edit
	}{
		"the run's":         {own, map[string]string{key: "5"}, []Edit{{Key: key}}},
		"the run's, needed": {own, map[string]string{key: "5", copying: ""}, []Edit{record(shared)}},
		"a move's":          {RunRecord{}, map[string]string{key: "5", shared: ""}, []Edit{{Key: key}, {Key: shared}}},
		"a move's, needed":  {RunRecord{}, map[string]string{key: "5", shared: "", copying: ""}, nil},
		"an operator's":     {own, map[string]string{key: "6"}, nil},
	} {
		if got := test.leaveRates(test.defaults); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestRatesComeOnlyFromMeters(t *testing.T) {
	c := newCluster(2, 0).addBusy(0, 0).addBusy(0, 1)
	m := Meter{ID: c.Partitions[0].ID}
	m.Record(500, 1000)
	m.Record(600, 2000)
	c.Brokers[0].Sample = &Sample{Meters: []Meter{m}}
	c.SetRates()
	if c.Partitions[0].Rate != 100 || c.Partitions[1].Rate != 0 {
		t.Errorf("%+v", c.Partitions)
	}
}

func TestStepBoundsItsOffers(t *testing.T) {
	c := newCluster(2, 0)
	for range 2 * maxScanned {
		c.addBusy(1, 0)
	}
	for maxCopies, want := range []int{0, exchangeSample} {
		x := newExchanger(beginPlan(c, Even))
		offers := x.collectOffers(slices.All(x.parts), x.nodes[0], x.nodes[1], int64(maxCopies))
		if len(offers) != want || x.checks > maxScanned {
			t.Errorf("%d offers after %d checks, want %d", len(offers), x.checks, want)
		}
	}
}

func TestStepCopiesOnlyAFewBusyReplicasEarly(t *testing.T) {
	for busy, want := range map[int]int{1: 1, 6: 2} {
		moves := slices.Repeat([]Move{{From: []int32{0}, To: []int32{1}}}, 12)
		for i := range busy {
			moves[i].Rate = 100
		}
		new(planner).orderForRelief(moves, 0)
		if early := slices.IndexFunc(moves, func(m Move) bool { return m.wave != busyCopies }); early != want {
			t.Errorf("%d are early, of %d busy ones", early, busy)
		}
	}
}

func TestStepLevelsIdleLeadersIfRequiredOrFarApart(t *testing.T) {
	for _, test := range []struct {
		idle           int
		required, want bool
	}{{2, false, false}, {2, true, true}, {10, false, true}} {
		c := newCluster(2, 0).addBusy(10, 0, 1).addBusy(10, 1, 0)
		for range test.idle {
			c.addBusy(0, 0, 1)
		}
		pl := beginPlan(c, Even)
		pl.levelBusyLeaders(test.required, 1)
		if pl.hasChanged() != test.want {
			t.Errorf("%+v", test)
		}
	}
}

func TestStepPutsTrafficBeforeLeaderCounts(t *testing.T) {
	c := newCluster(2, 0).addBusy(20, 0).addBusy(10, 1, 0).addBusy(10, 1, 0).addBusy(0, 1)
	pl := beginPlan(c, Even)
	pl.levelBusyLeaders(true, 1)
	if pl.nodes[0].led != pl.nodes[1].led {
		t.Error(pl.result(pl.parts).Moves)
	}
}

func TestStepsHaveNoLeaderLimitWhileBrokersAreEmptied(t *testing.T) {
	for goal, role := range map[Goal]Role{Even: Leaving, Evacuate: Open} {
		c := newCluster(2, 0).addBusy(10, 0).addBusy(10, 1)
		c.Brokers[0].Role = role
		pl := newPlanner(c, goal, DefaultTolerance)
		pl.plan()
		if pl.maxLed != unlimited {
			t.Errorf("goal %d: the limit is %d", goal, pl.maxLed)
		}
	}
}

func TestStepMakesNoNeedlessExchangeEvenOfEmptyReplicas(t *testing.T) {
	c := newCluster(2, 0).addBusy(10, 0).addBusy(10, 0).addBusy(0, 1).addBusy(0, 1)
	for i := range c.Partitions {
		c.Partitions[i].Bytes = 0
	}
	hindrances{"decommission": func(pl *planner) { pl.goal = Evacuate }}.check(t, c, func(pl *planner) {
		pl.levelWrites(1)
	})
	x := newExchanger(beginPlan(c, Even))
	x.mayAdd, x.writes[1] = true, 9000
	if give, _ := x.bestExchange(x.nodes[0], x.nodes[1]); give != nil {
		t.Error("the exchange mostly reverses the gap")
	}
}

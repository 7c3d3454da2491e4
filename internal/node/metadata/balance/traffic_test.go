package balance

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"weir/test/harness/testseed"
)

// skewedCluster has been in use for a while. In most cases some of its brokers have just joined.
func skewedCluster(r *rand.Rand) *Cluster {
	old := 3 + r.IntN(6)
	c := newCluster(old+r.IntN(3), []int{0, 0, 3}[r.IntN(3)])
	factor, sizes, rates := []int{1, 2, 3, 3, 3}[r.IntN(5)], r.IntN(3), r.IntN(3)
	for i := range len(c.Brokers) * (8 + r.IntN(25)) {
		var replicas []int32
		for j := range factor {
			replicas = append(replicas, int32((i+j)%old))
		}
		rate := 10_000.0
		switch {
		case rates == 0 && r.IntN(10) == 0:
			rate *= 36
		case rates == 1:
			rate *= math.Exp(1.5 * r.NormFloat64())
		case rates == 2:
			rate /= 0.005 + r.Float64()
		}
		bytes := []float64{megabyte, r.ExpFloat64() * megabyte, rate * (50 + 100*r.Float64())}[sizes]
		c.add(int64(bytes), replicas...).Rate = int64(rate)
	}
	return c
}

func (c *Cluster) busiest(moves []Move) (traffic, writes int64) {
	for _, l := range c.Loads(moves) {
		traffic, writes = max(traffic, l.Traffic), max(writes, l.Writes)
	}
	return traffic, writes
}

// bestPossible is a lower bound for the busiest broker's traffic. No plan may be able to reach it.
func (c *Cluster) bestPossible() float64 {
	var rates []int64
	for _, p := range c.Partitions {
		rates = append(rates, p.Rate)
	}
	slices.Sort(rates)
	slices.Reverse(rates)
	brokers := len(slices.DeleteFunc(slices.Clone(c.Brokers), func(b Broker) bool { return b.Role != Open }))
	sum := func(rates []int64) (total float64) {
		for _, rate := range rates {
			total += float64(rate)
		}
		return total
	}
	bound := sum(rates) / float64(brokers)
	for k := 0; k*brokers < len(rates); k++ { // some broker leads k+1 of the k*brokers+1 busiest partitions
		bound = max(bound, sum(rates[k*brokers-k:k*brokers+1]))
	}
	if len(c.Partitions[0].Replicas) == 1 {
		bound = max(bound, c.leastTrafficBesideHottest(brokers))
	}
	return bound
}

// leastTrafficBesideHottest applies if every replica leads. The broker with the hottest partition must still hold its
// share of the bytes, at best in fractions of the partitions that have the least traffic for their size.
func (c *Cluster) leastTrafficBesideHottest(brokers int) float64 {
	hottest := slices.MaxFunc(c.Partitions, func(a, b Partition) int { return cmp.Compare(a.Rate, b.Rate) })
	traffic, missing := float64(hottest.Rate), -float64(hottest.Bytes)
	for _, p := range c.Partitions {
		missing += float64(p.Bytes) / float64(brokers) * (1 - DefaultTolerance)
	}
	quietestFirst := func(a, b Partition) int { return cmp.Compare(a.Rate*b.Bytes, b.Rate*a.Bytes) }
	for _, p := range slices.SortedFunc(slices.Values(c.Partitions), quietestFirst) {
		if p.ID != hottest.ID && missing > 0 {
			traffic += float64(p.Rate) * min(missing/float64(p.Bytes), 1)
			missing -= float64(p.Bytes)
		}
	}
	return traffic
}

// resample returns the cluster as a sample sees it, if each interval's writes vary by the given fraction.
func (c *Cluster) resample(r *rand.Rand, variation float64) *Cluster {
	seen := *c
	seen.Partitions = slices.Clone(c.Partitions)
	for i, p := range c.Partitions {
		var m Meter
		var size int64
		for second := range int64(Readings) {
			m.Record(size, 1000*second)
			size += int64(float64(p.Rate) * max(1+variation*r.NormFloat64(), 0))
		}
		seen.Partitions[i].Rate, seen.Partitions[i].Noise = m.Estimate()
	}
	return &seen
}

func (c *Cluster) withoutTraffic() *Cluster {
	idle := *c
	idle.Partitions = slices.Clone(c.Partitions)
	for i := range idle.Partitions {
		idle.Partitions[i].Rate, idle.Partitions[i].Noise = 0, 0
	}
	return &idle
}

const skewedCases = 400

func TestSkewedTrafficIsEvenedOut(t *testing.T) {
	var near, nearBlind int
	var copied, copiedBlind float64
	for seed := range uint64(skewedCases) {
		c := skewedCluster(rand.New(rand.NewPCG(seed, 1)))
		plan, blind := NewPlan(c, Even, DefaultTolerance), NewPlan(c.withoutTraffic(), Even, DefaultTolerance)
		checkMoves(t, c, Even, plan.Moves)
		before, _ := c.busiest(nil)
		after, _ := c.busiest(plan.Moves)
		afterBlind, _ := c.busiest(blind.Moves)
		if after > before {
			t.Errorf("seed %d: the busiest broker goes from %d to %d", seed, before, after)
		}
		if float64(after) <= 1.15*c.bestPossible() {
			near++
		}
		if float64(afterBlind) <= 1.15*c.bestPossible() {
			nearBlind++
		}
		copied += float64(plan.Copied())
		copiedBlind += float64(blind.Copied())
	}
	t.Logf("%d of %d are within 15 %% of the best, and %d without a sample; %.2f times as much is copied",
		near, skewedCases, nearBlind, copied/copiedBlind)
	if near < skewedCases*95/100 || copied > 1.5*copiedBlind {
		t.Error("the limits are 95 % and 1.5 times")
	}
}

func TestSecondRunMovesNothing(t *testing.T) {
	for _, variation := range []float64{0, 0.1, 0.25, 0.5} {
		var misled []uint64
		for seed := range testseed.Scale[uint64](40, skewedCases/2) {
			r := rand.New(rand.NewPCG(seed, 1))
			c := skewedCluster(r)
			first := NewPlan(c.resample(r, variation), Even, DefaultTolerance)
			if len(first.Moves) == 0 { // noise may hide a real gain, which another sample is free to find
				first = NewPlan(c, Even, DefaultTolerance)
			}
			c.apply(first)
			again := NewPlan(c.resample(r, variation), Even, DefaultTolerance)
			if again.Copied() > 0 {
				t.Errorf("seed %d, variation %v: it copies %d bytes", seed, variation, again.Copied())
			}
			if len(again.Moves) > 0 {
				misled = append(misled, seed)
			}
		}
		// Five intervals of wildly varying writes look steady now and then, which may cost a change of leaders.
		if len(misled) > 0 && variation < 0.5 || len(misled) > 2 {
			t.Errorf("variation %v: leaders change with the seeds %v", variation, misled)
		}
	}
}

func TestPlanWithoutSampleCopiesNothingBack(t *testing.T) {
	for seed := range testseed.Scale[uint64](80, skewedCases) {
		c := skewedCluster(rand.New(rand.NewPCG(seed, 1)))
		if len(c.Partitions[0].Replicas) == 1 { // every move takes traffic along, so bytes may have had to give way
			continue
		}
		c.apply(NewPlan(c, Even, DefaultTolerance))
		if copied := NewPlan(c.withoutTraffic(), Even, DefaultTolerance).Copied(); copied > 0 {
			t.Errorf("seed %d: %d bytes", seed, copied)
		}
	}
}

func TestIdleClusterIgnoresTraffic(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		c, goal := randomCluster(r), []Goal{Even, Evacuate}[r.IntN(2)]
		want := NewPlan(c, goal, DefaultTolerance)
		for i := range c.Partitions {
			c.Partitions[i].Rate = r.Int64N(idleRate / int64(len(c.Partitions)))
		}
		if plan := NewPlan(c, goal, DefaultTolerance); !reflect.DeepEqual(plan, want) {
			t.Fatalf("seed %d: %+v, want %+v", seed, plan, want)
		}
	}
}

func TestTrafficKeepsTheRulesOfRacksAndSpace(t *testing.T) {
	for seed := range uint64(1000) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			c, goal, tight := randomCluster(r), []Goal{Even, Even, Evacuate}[r.IntN(3)], r.IntN(2) == 0
			for i := 0; tight && i < len(c.Brokers); i++ {
				c.Brokers[i].Space = r.Int64N(1 << 32)
			}
			for i := range c.Partitions {
				c.Partitions[i].Rate = r.Int64N(2) * r.Int64N(1<<(10+r.IntN(12)))
			}
			plan := NewPlan(c, goal, DefaultTolerance)
			if !reflect.DeepEqual(plan, NewPlan(c, goal, DefaultTolerance)) {
				t.Fatal("the same input gave two plans")
			}
			checkMoves(t, c, goal, plan.Moves)
			if blind := NewPlan(c.withoutTraffic(), goal, DefaultTolerance); len(plan.Stuck) > len(blind.Stuck) {
				t.Errorf("stuck: %v; without a sample: %v", plan.Stuck, blind.Stuck)
			}
		})
	}
}

// sixHotPartitions has 60 equal partitions on three of four brokers. Six of them take 80 % of 100 kB/s.
func sixHotPartitions(r *rand.Rand) *Cluster {
	c := newCluster(4, 0).stripe(60, 3, func() int64 { return 2 * megabyte })
	for i := range c.Partitions {
		c.Partitions[i].Rate = 20_000 / 54
	}
	for leader := range 3 {
		for _, i := range r.Perm(20)[:2] {
			c.Partitions[3*i+leader].Rate = 80_000 / 6
		}
	}
	return c
}

func TestFourthBrokerTakesItsShareOfSixHotPartitions(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		c := sixHotPartitions(r)
		plan := NewPlan(c.resample(r, 0.1), Even, DefaultTolerance)
		// At best, the busiest broker leads 26.7 % and has 25 % of the writes to replicas.
		if traffic, writes := c.busiest(plan.Moves); traffic > 29_000 || writes > 3*28_000 {
			t.Errorf("seed %d: the busiest leads %d B/s, and writes %d B/s", seed, traffic, writes)
		}
		if plan.Copied() > 45*2*megabyte {
			t.Errorf("seed %d: it copies %d replicas, and 45 are enough", seed, plan.Copied()/2/megabyte)
		}
		var early Plan
		for _, batch := range Batches(plan.Moves, DefaultRate) {
			if early.Copied()+(Plan{Moves: batch}).Copied() > plan.Copied()/5 {
				break
			}
			early.Moves = append(early.Moves, batch...)
		}
		// Its share of the 18 hot replicas is four or five.
		if writes := c.Loads(early.Moves)[3].Writes; writes < 4*(80_000/6) {
			t.Errorf("seed %d: after a fifth of the bytes, the new broker writes %d B/s", seed, writes)
		}
	}
}

func TestLeadershipsMoveFirstAndOverloadNoBroker(t *testing.T) {
	for seed := range uint64(100) {
		c := skewedCluster(rand.New(rand.NewPCG(seed, 1)))
		moves := NewPlan(c, Even, DefaultTolerance).Moves
		firstCopy := slices.IndexFunc(moves, func(m Move) bool { return len(m.Adding()) > 0 })
		if firstCopy < 0 {
			continue
		}
		before, _ := c.busiest(nil)
		if after, _ := c.busiest(moves[:firstCopy]); after > before {
			t.Errorf("seed %d: the busiest broker goes from %d to %d", seed, before, after)
		}
	}
	c := newCluster(4, 0).stripe(60, 3, func() int64 { return megabyte })
	for i := 0; i < len(c.Partitions); i += 3 {
		c.Partitions[i].Rate = 10_000
	}
	first := Batches(NewPlan(c, Even, DefaultTolerance).Moves, DefaultRate)[0]
	if (Plan{Moves: first}).Copied() > 0 || c.Loads(first)[0].Traffic >= 200_000 {
		t.Errorf("the first batch is %v", first)
	}
}

func TestDecommissionSpreadsBusyPartitions(t *testing.T) {
	near := 0
	for seed := range uint64(100) {
		c := skewedCluster(rand.New(rand.NewPCG(seed, 1)))
		if len(c.Brokers) == 3 {
			c.Brokers = newCluster(4, 0).Brokers
		}
		c.apply(NewPlan(c, Even, DefaultTolerance))
		c.Brokers[0].Role = Leaving
		plan := NewPlan(c, Evacuate, DefaultTolerance)
		checkMoves(t, c, Evacuate, plan.Moves)
		if after, _ := c.busiest(plan.Moves); float64(after) <= 1.15*c.bestPossible() {
			near++
		}
		if c.apply(plan); len(NewPlan(c, Evacuate, DefaultTolerance).Moves) > 0 {
			t.Errorf("seed %d: a second plan has moves", seed)
		}
	}
	if t.Log(near, "of 100 are within 15 % of the best"); near < 85 {
		t.Error("the limit is 85")
	}
}

func TestLeaderCountsAreEvenedOutBesideOneBusyPartition(t *testing.T) {
	c := newCluster(3, 0)
	for range 30 {
		c.add(megabyte, 0, 1, 2)
	}
	c.Partitions[0].Rate = 100_000
	plan := NewPlan(c, Even, DefaultTolerance)
	for id, l := range c.Loads(plan.Moves) {
		if l.Leaders != 10 {
			t.Errorf("broker %d has %+v", id, l)
		}
	}
	if plan.Unsteady || len(plan.Hot) != 1 || plan.Hot[0].ID != c.Partitions[0].ID {
		t.Errorf("hot: %v", plan.Hot)
	}
	c.Partitions[0].Noise = 100_000
	if plan := NewPlan(c, Even, DefaultTolerance); !plan.Unsteady || len(plan.Hot) > 0 {
		t.Errorf("a burst counts as steady or hot: %+v", plan)
	}
}

func TestCopiesCanCatchUpAtTheThrottle(t *testing.T) {
	for throttle, tooFast := range map[int64]int{40_000: 6, 100_000: 0} {
		c := sixHotPartitions(rand.New(rand.NewPCG(1, 0)))
		for i := range c.Brokers {
			c.Brokers[i].Throttle = throttle
		}
		plan := NewPlan(c, Even, DefaultTolerance)
		if len(plan.TooFast) != tooFast {
			t.Errorf("at %d B/s, too fast: %v", throttle, plan.TooFast)
		}
		for _, batch := range Batches(plan.Moves, throttle) {
			flows := map[Flow]int64{}
			for _, m := range batch {
				for _, id := range m.Adding() {
					flows[Flow{id, FollowerSide}] += m.Rate
					flows[Flow{m.From[0], LeaderSide}] += 3 * m.Rate
				}
			}
			for f, rate := range flows {
				if rate > throttle/2 {
					t.Errorf("at %d B/s, producers take %d B/s of %+v", throttle, rate, f)
				}
			}
		}
	}
}

func TestMeter(t *testing.T) {
	for name, test := range map[string]struct {
		sizes       []int64 // a second apart
		rate, noise int64
	}{
		"steady":       {[]int64{500, 600, 700, 800}, 100, 0},
		"retention":    {[]int64{500, 600, 50, 150, 250}, 100, 0},
		"burst":        {[]int64{0, 0, 500, 500, 500, 500}, 100, 100},
		"one interval": {[]int64{0, 100}, 100, 100},
		"shrinking":    {[]int64{300, 200, 100}, 0, 0},
	} {
		var m Meter
		for i, size := range test.sizes {
			m.Record(size, 1000*int64(i))
			m.Record(size, 1000*int64(i)) // a broker that has not responded since
		}
		if rate, noise := m.Estimate(); rate != test.rate || noise != test.noise {
			t.Errorf("%s: %d ± %d", name, rate, noise)
		}
	}
}

package balance

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"weir/test/harness/testseed"
)

const megabyte = 1 << 20

func newCluster(brokers, racks int) *Cluster {
	c := &Cluster{}
	for i := range brokers {
		c.Brokers = append(c.Brokers, Broker{ID: int32(i), Space: math.MaxInt64})
		if racks > 0 {
			c.Brokers[i].Rack = fmt.Sprint("rack", i%racks)
		}
	}
	return c
}

func (c *Cluster) add(bytes int64, replicas ...int32) *Partition {
	n := len(c.Partitions)
	id := ID{Topic: fmt.Sprint("t", n/60), Partition: int32(n % 60)}
	c.Partitions = append(c.Partitions, Partition{ID: id, Bytes: bytes, Leader: replicas[0], Replicas: replicas, ISR: replicas})
	return &c.Partitions[n]
}

// stripe adds partitions with three replicas to the first brokers.
func (c *Cluster) stripe(partitions, brokers int32, size func() int64) *Cluster {
	for i := range partitions {
		c.add(size(), i%brokers, (i+1)%brokers, (i+2)%brokers)
	}
	return c
}

func (c *Cluster) apply(plan Plan) {
	targets := map[ID][]int32{}
	for _, m := range plan.Moves {
		targets[m.ID] = m.To
	}
	for i := range c.Partitions {
		if p := &c.Partitions[i]; targets[p.ID] != nil {
			to := targets[p.ID]
			p.Replicas, p.ISR, p.Leader = to, Without(to, Without(p.Replicas, p.ISR...)...), to[0]
		}
	}
}

// requireEven applies a plan that has to come within 10 % of even with at most 1.2 times the minimum copied.
func requireEven(t *testing.T, c *Cluster, plan Plan) {
	t.Helper()
	before, after := c.Loads(nil), c.Loads(plan.Moves)
	open := slices.DeleteFunc(slices.Clone(c.Brokers), func(b Broker) bool { return b.Role != Open })
	var bytes, minimum float64
	for _, l := range before {
		bytes += float64(l.Bytes) / float64(len(open))
	}
	leaders := float64(len(c.Partitions)) / float64(len(open))
	for _, b := range open {
		minimum += max(0, bytes-float64(before[b.ID].Bytes))
		if l := after[b.ID]; math.Abs(float64(l.Bytes)-bytes) > bytes/10 || math.Abs(float64(l.Leaders)-leaders) > leaders/10 {
			t.Fatalf("broker %d of %d has %+v; the mean is %.0f bytes and %.1f leaders", b.ID, len(open), l, bytes, leaders)
		}
	}
	if float64(plan.Copied()) > 1.2*minimum || len(plan.Stuck) > 0 {
		t.Fatalf("copies %d bytes, the minimum is %.0f; stuck: %v", plan.Copied(), minimum, plan.Stuck)
	}
	c.apply(plan)
}

func TestGrowAndShrink(t *testing.T) {
	for seed := range uint64(200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			size := []func() int64{
				func() int64 { return megabyte },
				func() int64 { return r.Int64N(megabyte) },
				func() int64 { return int64(r.ExpFloat64() * megabyte) },
				func() int64 { return r.Int64N(2) * megabyte },
				func() int64 { return 0 },
			}[seed%5]
			c := newCluster(6, 0).stripe(72+r.Int32N(200), 3, size)
			requireEven(t, c, NewPlan(c, Even, DefaultTolerance))
			for _, i := range r.Perm(6)[:2] {
				c.Brokers[i].Role = Leaving
			}
			requireEven(t, c, NewPlan(c, Evacuate, DefaultTolerance))
		})
	}
}

func TestNewBrokersGetAShareOfEveryTopic(t *testing.T) {
	c := newCluster(6, 3).stripe(600, 3, func() int64 { return megabyte })
	requireEven(t, c, NewPlan(c, Even, DefaultTolerance))
	for topic := range slices.Chunk(c.Partitions, 60) {
		loads := (&Cluster{Partitions: topic}).Loads(nil)
		for _, b := range c.Brokers {
			if n := loads[b.ID].Replicas; n < 24 || n > 36 {
				t.Errorf("broker %d has %d replicas of %s, want about 30", b.ID, n, topic[0].Topic)
			}
		}
	}
}

func TestBalancedClusterGetsAnEmptyPlan(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	for _, c := range []*Cluster{
		{},
		newCluster(3, 0),
		newCluster(6, 0).stripe(1, 6, func() int64 { return megabyte }),
		newCluster(6, 3).stripe(600, 6, func() int64 { return megabyte + r.Int64N(megabyte/4) }),
	} {
		if plan := NewPlan(c, Even, DefaultTolerance); len(plan.Moves) > 0 {
			t.Errorf("%d partitions: %v", len(c.Partitions), plan.Moves)
		}
	}
}

func TestSwapsWhenNoSingleMoveHelps(t *testing.T) {
	c := newCluster(2, 0)
	for range 2 {
		c.add(10*megabyte, 0)
		c.add(5*megabyte, 1)
	}
	if loads := c.Loads(NewPlan(c, Even, DefaultTolerance).Moves); loads[0] != loads[1] {
		t.Error(loads)
	}
}

func TestObstacles(t *testing.T) {
	for want, harm := range map[Obstacle]func(*Cluster, *Partition){
		NoLeader:      func(_ *Cluster, p *Partition) { p.Leader = -1 },
		Reassigning:   func(_ *Cluster, p *Partition) { p.Removing = []int32{0} },
		Unregistered:  func(_ *Cluster, p *Partition) { p.Replicas = []int32{0, 9} },
		TooFewBrokers: func(c *Cluster, _ *Partition) { c.Brokers[2].Role = Closed },
		NoSpace:       func(c *Cluster, _ *Partition) { c.Brokers[2].Space = megabyte - 1 },
	} {
		c := newCluster(3, 0)
		c.Brokers[0].Role = Leaving
		harm(c, c.add(megabyte, 0, 1))
		plan := NewPlan(c, Evacuate, DefaultTolerance)
		if !reflect.DeepEqual(plan, Plan{Stuck: []Stuck{{ID{Topic: "t0", Partition: 0}, want}}}) {
			t.Errorf("%s: %+v", want, plan)
		}
	}
}

func randomCluster(r *rand.Rand) *Cluster {
	c := newCluster(1+r.IntN(10), r.IntN(5))
	for i := range c.Brokers {
		c.Brokers[i].Role = []Role{Open, Open, Open, Open, Closed, Leaving}[r.IntN(6)]
	}
	used := 1 + r.IntN(len(c.Brokers))
	for range r.IntN(80) {
		var replicas []int32
		for _, id := range r.Perm(used)[:1+r.IntN(min(used, 4))] {
			replicas = append(replicas, int32(id))
		}
		switch p := c.add(r.Int64N(1<<(20+r.IntN(12))), replicas...); r.IntN(20) {
		case 0:
			p.Leader = -1
		case 1:
			p.Adding = replicas[1:]
		case 2:
			p.ISR = replicas[:1]
		}
	}
	return c
}

func (c *Cluster) racksOf(ids []int32) int {
	racks := map[string]bool{}
	for _, id := range ids {
		if b := c.Brokers[id]; b.Role != Leaving {
			racks[b.Rack] = true
		}
	}
	return len(racks)
}

func checkMoves(t *testing.T, c *Cluster, goal Goal, moves []Move) {
	t.Helper()
	copied, taken := map[int32]int64{}, map[Role]int64{}
	for _, m := range moves {
		p := c.Partitions[slices.IndexFunc(c.Partitions, func(p Partition) bool { return p.ID == m.ID })]
		distinct := len(slices.Compact(slices.Sorted(slices.Values(m.To))))
		if !m.CanStart(p) || distinct != len(m.From) || len(m.To) != distinct || c.racksOf(m.To) < c.racksOf(m.From) {
			t.Fatalf("%v to %v is invalid", m.From, m.To)
		}
		for _, id := range m.Adding() {
			if copied[id] += m.Bytes; c.Brokers[id].Role != Open || copied[id] > c.Brokers[id].Space {
				t.Fatalf("%s goes to %+v", m.ID, c.Brokers[id])
			}
		}
		for _, id := range Without(m.From, m.To...) {
			if taken[c.Brokers[id].Role] += m.Bytes; c.Brokers[id].Role == Closed {
				t.Fatalf("%s leaves %+v", m.ID, c.Brokers[id])
			}
		}
	}
	if goal == Evacuate && taken[Open] > taken[Leaving]/5 {
		t.Fatalf("evacuating %d bytes moves %d others", taken[Leaving], taken[Open])
	}
}

func TestRandomClusters(t *testing.T) {
	for seed := range testseed.Scale[uint64](200, 1000) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			c, goal, tight := randomCluster(r), []Goal{Even, Even, Evacuate}[r.IntN(3)], r.IntN(4) == 0
			if tight {
				c.Brokers[len(c.Brokers)-1].Space = r.Int64N(1 << 28)
			}
			plan := NewPlan(c, goal, DefaultTolerance)
			if !reflect.DeepEqual(plan, NewPlan(c, goal, DefaultTolerance)) {
				t.Fatal("the same input gave two plans")
			}
			checkMoves(t, c, goal, plan.Moves)
			c.apply(plan)
			for _, p := range c.Partitions {
				left := slices.ContainsFunc(p.Replicas, func(id int32) bool { return c.Brokers[id].Role == Leaving })
				if left != slices.ContainsFunc(plan.Stuck, func(s Stuck) bool { return s.ID == p.ID }) {
					t.Fatalf("%s is on %v; stuck: %v", p.ID, p.Replicas, plan.Stuck)
				}
			}
			if again := NewPlan(c, goal, DefaultTolerance); len(again.Moves) > 0 && !tight {
				t.Fatalf("a second plan moves %v", again.Moves)
			}
		})
	}
}

func TestRacksAreRepairedOnlyIfEveryBrokerHasOne(t *testing.T) {
	c := newCluster(4, 2)
	c.add(megabyte, 0, 2)
	if moves := NewPlan(c, Even, DefaultTolerance).Moves; len(moves) != 1 || c.racksOf(moves[0].To) != 2 {
		t.Errorf("with racks: %v", moves)
	}
	c.Brokers[3].Rack = ""
	if moves := NewPlan(c, Even, DefaultTolerance).Moves; len(moves) != 0 {
		t.Errorf("with a broker that has none: %v", moves)
	}
}

func largeCluster(partitions int32) *Cluster {
	r := rand.New(rand.NewPCG(1, 0))
	c := newCluster(100, 5).stripe(partitions, 80, func() int64 { return int64(r.ExpFloat64() * 100 * megabyte) })
	c.Brokers[0].Role = Leaving
	return c
}

func TestCostIsLinear(t *testing.T) {
	var checks []int
	few := testseed.Scale[int32](4000, 20_000)
	for _, partitions := range []int32{few, 10 * few} {
		c := largeCluster(partitions)
		pl := newPlanner(c, Even, DefaultTolerance)
		requireEven(t, c, pl.plan())
		checks = append(checks, pl.checks)
	}
	if t.Log("placements considered:", checks); checks[1] > 15*checks[0] {
		t.Error("ten times the partitions cost more than fifteen times as much")
	}
}

func BenchmarkPlan(b *testing.B) {
	for _, racks := range []string{"equal", "unequal"} {
		c := largeCluster(200_000)
		for i := 0; racks == "unequal" && i < len(c.Brokers); i++ {
			c.Brokers[i].Rack = fmt.Sprint(min(i, 81) % 3)
		}
		b.Run(racks+" racks", func(b *testing.B) {
			for b.Loop() {
				NewPlan(c, Even, DefaultTolerance)
			}
		})
	}
}

func TestBatchesAreBounded(t *testing.T) {
	moves := NewPlan(largeCluster(10_000), Even, DefaultTolerance).Moves
	for _, rate := range []int64{1, DefaultRate, math.MaxInt64} {
		seen := map[ID]bool{}
		for _, batch := range Batches(moves, rate) {
			bytes, copies := map[int32]int64{}, map[int32]int{}
			for i, m := range batch {
				if seen[m.ID] || 3*i >= MaxThrottled {
					t.Fatalf("rate %d: %s is repeated, or overfills its batch", rate, m.ID)
				}
				seen[m.ID] = true
				for _, id := range m.Adding() {
					if bytes[id]/batchSeconds >= rate || copies[id] >= batchCopies {
						t.Fatalf("rate %d: broker %d already copies %d replicas, %d bytes", rate, id, copies[id], bytes[id])
					}
					bytes[id], copies[id] = bytes[id]+m.Bytes, copies[id]+1
				}
			}
		}
		if len(seen) != len(moves) {
			t.Errorf("rate %d: %d of %d moves", rate, len(seen), len(moves))
		}
	}
}

// Even brokers are in one site, and odd ones in the other.
func TestSites(t *testing.T) {
	for name, test := range map[string]struct {
		replicas, leaving []int32
		inSecondSite      int
		obstacle          Obstacle
	}{
		"a lost site keeps its replicas":    {[]int32{0, 2, 1, 3}, []int32{1, 3, 5, 7}, 2, SiteNeeded},
		"a broker is replaced in its site":  {[]int32{0, 2, 1, 3}, []int32{1}, 2, ""},
		"a site that is too small gives up": {[]int32{0, 2, 1, 3}, []int32{1, 5, 7}, 1, ""},
		"three and one become two and two":  {[]int32{0, 2, 4, 1}, nil, 2, ""},
	} {
		c := newCluster(8, 2)
		c.MinRacks = 2
		p := c.add(megabyte, test.replicas...)
		for _, id := range test.leaving {
			c.Brokers[id].Role = Leaving
		}
		plan := NewPlan(c, Even, DefaultTolerance)
		c.apply(plan)
		var obstacle Obstacle
		for _, s := range plan.Stuck {
			obstacle = s.Obstacle
		}
		odd := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return id%2 == 0 })
		if len(odd) != test.inSecondSite || obstacle != test.obstacle {
			t.Errorf("%s: replicas %v, obstacle %q", name, p.Replicas, obstacle)
		}
	}
}

package balance

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"weir/test/harness/testseed"
)

// addTopic adds a topic whose partitions take the given assignments in turn.
func (c *Cluster) addTopic(partitions int, rate int64, assignments ...[]int32) *Cluster {
	topic := fmt.Sprint("topic", len(c.Partitions))
	for i := range partitions {
		p := c.add(0, assignments[i%len(assignments)]...)
		p.ID, p.Rate = ID{Topic: topic, Partition: int32(i)}, rate
	}
	return c
}

// leadersByTopic returns how many of each topic's partitions each broker leads.
func (c *Cluster) leadersByTopic() map[string][]int {
	counts := map[string][]int{}
	for _, p := range c.Partitions {
		if counts[p.Topic] == nil {
			counts[p.Topic] = make([]int, len(c.Brokers))
		}
		counts[p.Topic][p.Replicas[0]]++
	}
	return counts
}

// requireSpread rebalances the cluster. No broker may then lead more of a topic, and a second plan must be empty.
func requireSpread(t *testing.T, c *Cluster, most int) Plan {
	t.Helper()
	plan := NewPlan(c, Even, DefaultTolerance)
	checkMoves(t, c, Even, plan.Moves)
	c.apply(plan)
	for topic, counts := range c.leadersByTopic() {
		if slices.Max(counts) > most {
			t.Errorf("%s is led %v, want at most %d", topic, counts, most)
		}
	}
	if again := NewPlan(c, Even, DefaultTolerance); len(again.Moves) > 0 {
		t.Errorf("a second plan moves %v", again.Moves)
	}
	return plan
}

// topicForEachBroker has as many topics as brokers. Each is led entirely by one, and followed by the next ones.
func topicForEachBroker(brokers, factor int32, partitions int, rate int64) *Cluster {
	c := newCluster(int(brokers), 0)
	for leader := range brokers {
		var replicas []int32
		for i := range factor {
			replicas = append(replicas, (leader+i)%brokers)
		}
		c.addTopic(partitions, rate, replicas)
	}
	return c
}

func TestFourthBrokerLeadsItsShareOfEveryTopic(t *testing.T) {
	for _, rate := range []int64{0, 10_000} {
		c := newCluster(4, 0)
		for range 12 {
			c.addTopic(12, rate, []int32{0, 1, 2}, []int32{1, 2, 0}, []int32{2, 0, 1})
		}
		requireSpread(t, c, 3)
	}
}

func TestTopicsThatOneBrokerLeadsAreSpread(t *testing.T) {
	for name, test := range map[string]struct {
		factor           int32
		partitions, most int
	}{
		"every broker follows":       {4, 12, 3},
		"three replicas":             {3, 12, 4},
		"only a cycle of four helps": {2, 12, 6},
		"two partitions":             {4, 2, 1},
	} {
		for _, rate := range []int64{0, 10_000} {
			t.Run(fmt.Sprint(name, " at ", rate), func(t *testing.T) {
				plan := requireSpread(t, topicForEachBroker(4, test.factor, test.partitions, rate), test.most)
				if slices.ContainsFunc(plan.Moves, func(m Move) bool { return len(m.Adding()) > 0 }) {
					t.Errorf("it copies: %v", plan.Moves)
				}
			})
		}
	}
}

func TestSlightlyUnevenTopicsStartNoPlan(t *testing.T) {
	first, second := []int32{0, 1}, []int32{1, 0}
	for led, starts := range map[int]bool{7: false, 8: true} {
		c := newCluster(2, 0)
		c.addTopic(12, 0, slices.Concat(slices.Repeat([][]int32{first}, led), slices.Repeat([][]int32{second}, 12))...)
		c.addTopic(12, 0, slices.Concat(slices.Repeat([][]int32{second}, led), slices.Repeat([][]int32{first}, 12))...)
		if moves := NewPlan(c, Even, DefaultTolerance).Moves; len(moves) > 0 != starts {
			t.Errorf("a broker leads %d of 12: %v", led, moves)
		}
	}
}

func TestFewExchangesOfBusyLeadersStartNoPlan(t *testing.T) {
	c := topicForEachBroker(2, 2, 4, 10_000).addTopic(100, 10_000, []int32{0, 1}, []int32{1, 0})
	if moves := NewPlan(c, Even, DefaultTolerance).Moves; len(moves) > 0 {
		t.Error(moves)
	}
}

func TestStepSpreadsTopicLeaders(t *testing.T) {
	hindrances{
		"out of sync":   makeUnhealthy,
		"closed broker": closeNode(1),
		"decommission":  func(pl *planner) { pl.goal = Evacuate },
		"unequal traffic": func(pl *planner) {
			for _, p := range pl.parts[:12] {
				quieter := *p.Partition
				quieter.Rate = 1
				p.Partition = &quieter
			}
		},
	}.check(t, topicForEachBroker(2, 2, 12, 10_000), func(pl *planner) { pl.spreadTopicLeaders() })
}

// manyTopics has topics of various sizes and rates, whose leaders crowd on some of the brokers.
func manyTopics(r *rand.Rand, topics int, busy bool) *Cluster {
	c := newCluster(3+r.IntN(8), 0)
	for range topics {
		assignments := make([][]int32, 1+r.IntN(6))
		factor := 1 + r.IntN(3)
		for i := range assignments {
			for _, id := range r.Perm(len(c.Brokers))[:factor] {
				assignments[i] = append(assignments[i], int32(id))
			}
		}
		var rate int64
		if busy && r.IntN(2) == 0 {
			rate = 1000 << r.IntN(6)
		}
		c.addTopic(1+r.IntN(30), rate, assignments...)
	}
	return c
}

func sumOfSquares(counts []int) (sum int) {
	for _, count := range counts {
		sum += count * count
	}
	return sum
}

func TestSpreadingKeepsTotalsAndTrafficAndHarmsNoTopic(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 2))
		c := manyTopics(r, 2+r.IntN(20), seed%2 == 0)
		pl := beginPlan(c, Even)
		pl.spreadTopicLeaders()
		plan := pl.result(pl.parts)
		before, after, topicsBefore := c.Loads(nil), c.Loads(plan.Moves), c.leadersByTopic()
		for id, was := range before {
			now := after[id]
			if now.Leaders != was.Leaders || now.Replicas != was.Replicas {
				t.Fatalf("seed %d: broker %d goes from %+v to %+v", seed, id, was, now)
			}
			if pl.busy == nil {
				continue
			}
			even := pl.newLeaderShifter(0)
			if now.Traffic > max(was.Traffic, even.high) || now.Traffic < min(was.Traffic, even.low) {
				t.Fatalf("seed %d: broker %d leads %d B/s after %d B/s", seed, id, now.Traffic, was.Traffic)
			}
		}
		c.apply(plan)
		for topic, counts := range c.leadersByTopic() {
			if sumOfSquares(counts) > sumOfSquares(topicsBefore[topic]) {
				t.Fatalf("seed %d: %s goes from %v to %v", seed, topic, topicsBefore[topic], counts)
			}
		}
	}
}

func TestSecondRunSpreadsNothing(t *testing.T) {
	for seed := range testseed.Scale[uint64](60, 300) {
		r := rand.New(rand.NewPCG(seed, 2))
		c := manyTopics(r, 2+r.IntN(20), seed%2 == 0)
		c.apply(NewPlan(c.resample(r, 0.2), Even, DefaultTolerance))
		if again := NewPlan(c.resample(r, 0.2), Even, DefaultTolerance); len(again.Moves) > 0 {
			t.Errorf("seed %d: a second plan has %d moves", seed, len(again.Moves))
		}
	}
}

func TestCostOfSpreadingIsLinear(t *testing.T) {
	blocked := func(partitions int) *Cluster { // nothing leads back to the first broker
		c := topicForEachBroker(40, 3, partitions, 0)
		c.Partitions = c.Partitions[:38*partitions]
		return c
	}
	for name, build := range map[string]func(int) *Cluster{
		"quiet":   func(partitions int) *Cluster { return topicForEachBroker(40, 3, partitions, 0) },
		"busy":    func(partitions int) *Cluster { return topicForEachBroker(40, 3, partitions, 1000) },
		"blocked": blocked,
	} {
		var checks []int
		for _, partitions := range []int{60, 600} {
			pl := beginPlan(build(partitions), Even)
			pl.spreadTopicLeaders()
			checks = append(checks, pl.checks)
		}
		if checks[1] > 15*checks[0] {
			t.Errorf("%s: ten times the partitions cost %d checks instead of %d", name, checks[1], checks[0])
		}
		if name == "blocked" && checks[1] > 40*600 {
			t.Errorf("failed searches are repeated: %d checks", checks[1])
		}
	}
}

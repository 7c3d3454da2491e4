package balance

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// troubledCluster has skewed traffic, a closed broker, and partitions that are out of sync, stalled or leaderless.
func troubledCluster(r *rand.Rand) *Cluster {
	c := skewedCluster(r)
	c.Brokers[1].Role = Closed
	for i := range c.Partitions {
		switch p := &c.Partitions[i]; r.IntN(16) {
		case 0, 1, 2:
			p.ISR = p.Replicas[:1]
		case 3:
			p.ISR, p.Leader = p.Replicas[len(p.Replicas)-1:], p.Replicas[len(p.Replicas)-1]
		case 4:
			p.Leader = -1
		case 5:
			c.Stalls = append(c.Stalls, Stall{p.ID, EveningOut})
		}
	}
	return c
}

func (c *Cluster) partitionOf(m Move) Partition {
	return c.Partitions[slices.IndexFunc(c.Partitions, func(p Partition) bool { return p.ID == m.ID })]
}

func TestTrafficMovesOnlyHealthyPartitionsToOpenBrokers(t *testing.T) {
	for seed := range uint64(300) {
		c := troubledCluster(rand.New(rand.NewPCG(seed, 1)))
		moves := NewPlan(c, Even, DefaultTolerance).Moves
		checkMoves(t, c, Even, moves)
		for _, m := range moves {
			p := c.partitionOf(m)
			if len(p.ISR) < len(p.Replicas) || slices.Contains(c.Stalls, Stall{p.ID, EveningOut}) {
				t.Fatalf("seed %d: %+v moves to %v", seed, p, m.To)
			}
			if m.To[0] == 1 && p.Leader != 1 {
				t.Fatalf("seed %d: the closed broker gets the leadership of %+v", seed, p)
			}
			if p.Leader == 1 && m.To[0] != 1 {
				t.Fatalf("seed %d: the closed broker loses the leadership of %+v", seed, p)
			}
		}
	}
}

func TestTrafficCopiesNothingThatCannotCatchUp(t *testing.T) {
	for seed := range uint64(100) {
		c := skewedCluster(rand.New(rand.NewPCG(seed, 1)))
		for i := range c.Brokers {
			c.Brokers[i].Rack, c.Brokers[i].Throttle = "", 100_000
		}
		for _, m := range NewPlan(c, Even, DefaultTolerance).Moves {
			if len(m.Adding()) > 0 && m.Rate*int64(len(m.From)) > 100_000 {
				t.Fatalf("seed %d: %+v", seed, m)
			}
		}
	}
}

// The leaders are not the preferred ones, as after a restart, and the replicas ignore the racks.
func TestTrafficOfTheBusiestNeverRisesWhileRacksAndLeadersAreRepaired(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 1))
		c := skewedCluster(r)
		c.apply(NewPlan(c, Even, DefaultTolerance))
		for i := range c.Brokers {
			c.Brokers[i].Rack = []string{"a", "b", "c"}[r.IntN(3)]
		}
		for i := 0; seed%2 == 0 && i < len(c.Partitions); i++ {
			c.Partitions[i].Replicas = slices.Sorted(slices.Values(c.Partitions[i].Replicas))
		}
		before, _ := c.busiest(nil)
		if after, _ := c.busiest(NewPlan(c, Even, DefaultTolerance).Moves); after > before {
			t.Errorf("seed %d: the busiest broker goes from %d to %d", seed, before, after)
		}
	}
}

func TestTrafficGivesADecommissionNoOtherWork(t *testing.T) {
	for seed := range uint64(100) {
		c := skewedCluster(rand.New(rand.NewPCG(seed, 1)))
		c.Brokers = append(c.Brokers, Broker{ID: int32(len(c.Brokers)), Role: Leaving})
		if moves := NewPlan(c, Evacuate, DefaultTolerance).Moves; len(moves) > 0 {
			t.Fatalf("seed %d: the broker is empty, but there are %d moves", seed, len(moves))
		}
	}
}

func TestTrafficOfAPartitionWithoutKnownBrokers(t *testing.T) {
	c := sixHotPartitions(rand.New(rand.NewPCG(1, 0)))
	lost := c.add(megabyte, 9)
	lost.Rate = 5000
	if plan := NewPlan(c, Even, DefaultTolerance); targetsOf(plan.Moves)[lost.ID] != nil || !plan.WeighsTraffic {
		t.Errorf("%+v", plan)
	}
}

package balance

import (
	"math/rand/v2"
	"testing"
)

// The fourth broker joins the first one's rack, so each of the two holds half as much as the others.
func TestWritesAreEvenedOutInTheLargerRack(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		c := newCluster(4, 3).stripe(48, 3, func() int64 { return 900_000 + r.Int64N(200_000) })
		for _, i := range r.Perm(48)[:4] {
			c.Partitions[i].Rate = 11_000
		}
		plan := NewPlan(c.resample(r, 0.05), Even, DefaultTolerance)
		checkMoves(t, c, Even, plan.Moves)
		if loads := c.Loads(plan.Moves); loads[0].Writes != loads[3].Writes {
			t.Errorf("seed %d: the rack's brokers write %d and %d B/s", seed, loads[0].Writes, loads[3].Writes)
		}
		c.apply(plan)
		if again := NewPlan(c.resample(r, 0.05), Even, DefaultTolerance); len(again.Moves) > 0 {
			t.Errorf("seed %d: a second plan moves %v", seed, again.Moves)
		}
		if copied := NewPlan(c.withoutTraffic(), Even, DefaultTolerance).Copied(); copied > 0 {
			t.Errorf("seed %d: a plan without a sample copies %d bytes back", seed, copied)
		}
	}
}

// The brokers of the smaller racks are the busiest, and none of their replicas can leave its rack.
func TestWritesAreEvenedOutInTheLargerRackOfALargeCluster(t *testing.T) {
	const old, joining = 60, 20
	r := rand.New(rand.NewPCG(1, 0))
	c := newCluster(old+joining, 3).stripe(6000, old, func() int64 { return 900_000 + r.Int64N(200_000) })
	for i := range joining {
		c.Brokers[old+i].Rack = c.Brokers[0].Rack
	}
	for _, i := range r.Perm(6000)[:200] {
		c.Partitions[i].Rate = 10_000
	}
	loads := c.Loads(NewPlan(c, Even, DefaultTolerance).Moves)
	for _, b := range c.Brokers {
		if writes := loads[b.ID].Writes; b.Rack == c.Brokers[0].Rack && writes != 50_000 {
			t.Errorf("broker %d writes %d B/s, want its share of 50000", b.ID, writes)
		}
	}
}

func TestStepKeepsTheBytesThatARackAllows(t *testing.T) {
	x := exchanger{planner: &planner{tolerance: 0.08}, meanBytes: 100, rackBytes: map[int]float64{1: 50}}
	for change, want := range map[int64]bool{-4: false, -2: true, 2: true, 4: false} {
		if x.keepsBytes(&node{rack: 1, load: 50}, change) != want {
			t.Errorf("a change of %d bytes, want %t", change, want)
		}
	}
}

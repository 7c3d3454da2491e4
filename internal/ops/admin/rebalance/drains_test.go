package rebalance

import (
	"strings"
	"testing"

	"weir/internal/node/metadata/balance"
)

// newDrainedCluster has five brokers, of which the third is drained and out of sync.
func newDrainedCluster() *balance.Cluster {
	c := &balance.Cluster{}
	for id := int32(1); id <= 5; id++ {
		c.Brokers = append(c.Brokers, balance.Broker{ID: id})
	}
	for i := range int32(20) {
		p := balance.Partition{ID: balance.ID{Topic: "t", Partition: i}}
		for next := range int32(3) {
			id := (i+next)%5 + 1
			p.Replicas = append(p.Replicas, id)
			if id != 3 {
				p.ISR = append(p.ISR, id)
			}
		}
		p.Leader = p.ISR[0]
		c.Partitions = append(c.Partitions, p)
	}
	c.SetDisks(nil)
	closeDrained(c, []int32{3})
	return c
}

func TestDecommissionDuringADrain(t *testing.T) {
	for _, leaving := range []int32{3, 4} {
		c := newDrainedCluster()
		c.Broker(leaving).Role = balance.Leaving
		plan := balance.NewPlan(c, balance.Evacuate, balance.DefaultTolerance)
		if len(plan.Stuck) > 0 || c.Loads(plan.Moves)[leaving].Replicas > 0 {
			t.Errorf("broker %d is not emptied: %+v", leaving, plan)
		}
		for _, m := range plan.Moves {
			if m.Favours(3) {
				t.Errorf("broker %d leaves, and the drained one gains: %+v", leaving, m)
			}
		}
	}
}

func TestEveningOutWaitsOnlyForADrainedBrokerWithReplicas(t *testing.T) {
	loads := newDrainedCluster().Loads(nil)
	if err := checkEvenOut(loads, []int32{3}); err == nil || !strings.Contains(err.Error(), "weir drain 3 --undo") {
		t.Errorf("got %v", err)
	}
	if err := checkEvenOut(loads, []int32{6}); err != nil {
		t.Error(err)
	}
}

func TestOnlyNewReplicasOnADrainedBrokerGetAWarning(t *testing.T) {
	c := newDrainedCluster()
	var moves []balance.Move
	for _, p := range c.Partitions[:4] { // the last is not on broker 3 yet
		moves = append(moves, balance.Move{ID: p.ID, To: []int32{1, 3}})
	}
	c.Drained = []int32{2, 3}
	flawed := c.Review(balance.Intent{Moves: moves}).Flaws[balance.DrainedTarget]
	if len(flawed) != 1 || flawed[0].Partition != 3 {
		t.Errorf("got %v", flawed)
	}
}

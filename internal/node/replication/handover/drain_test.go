package handover

import (
	"testing"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

func TestSlowDiskIsHandedOverIfADrainedBrokerCanStepIn(t *testing.T) {
	both := Brokers{2: true, 3: true}
	for name, c := range map[string]struct {
		isr              []int32
		drained, healthy Brokers
		want             bool
	}{
		"it can":                {[]int32{1, 2}, Brokers{3: true}, both, true},
		"it merely lags":        {[]int32{1, 2}, nil, both, false},
		"it is not healthy":     {[]int32{1, 2}, Brokers{3: true}, Brokers{2: true}, false},
		"none of them can lead": {[]int32{1}, both, both, false},
	} {
		p := &image.Partition{Replicas: []int32{1, 2, 3}, ISR: c.isr, Leader: 1, Directories: make([]uuid.UUID, 3)}
		s := Situation{Self: 1, Replicas: []Replica{{Partition: p, MinISR: 2, Fault: Slow}}}
		s.Active, s.Drained = both, c.drained
		if plan := s.Plan(c.healthy); plan.Empty() == c.want || len(p.ISR) != len(c.isr) {
			t.Errorf("%s: got the plan %+v", name, plan)
		}
	}
}

func TestDrainedReplicaThatIsStillBeingAddedCannotStepIn(t *testing.T) {
	both := Brokers{2: true, 3: true}
	p := &image.Partition{Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}, Adding: []int32{3}, Leader: 1}
	p.Directories = make([]uuid.UUID, 3)
	s := Situation{Self: 1, Replicas: []Replica{{Partition: p, MinISR: 2, Fault: Slow}}}
	s.Active, s.Drained = both, Brokers{3: true}
	if plan := s.Plan(both); !plan.Empty() {
		t.Errorf("got the plan %+v", plan)
	}
}

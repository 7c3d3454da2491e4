package balance

import (
	"fmt"
	"testing"
)

func TestResize(t *testing.T) {
	racks := func(names ...string) (brokers []Broker) {
		for i, name := range names {
			brokers = append(brokers, Broker{ID: int32(i + 1), Rack: name, Space: 100})
		}
		return brokers
	}
	on := func(replicas ...int32) Partition {
		return Partition{Leader: replicas[0], Replicas: replicas, ISR: replicas}
	}
	for name, tc := range map[string]struct {
		brokers    []Broker
		partitions []Partition
		factor     int
		want       string
	}{
		"adds in another rack":   {racks("a", "a", "b"), []Partition{on(1)}, 2, "[1 3]"},
		"spreads new replicas":   {racks("", "", ""), []Partition{on(1), on(1)}, 2, "[1 2][1 3]"},
		"ignores partial racks":  {racks("a", "a", ""), []Partition{on(1), on(1)}, 2, "[1 2][1 3]"},
		"thins the crowded rack": {racks("a", "b", "a"), []Partition{on(1, 2, 3)}, 2, "[1 2]"},
		"keeps the leader":       {racks("", "", ""), []Partition{{Leader: 3, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2, 3}}}, 1, "[3]"},
		"keeps what is in sync":  {racks("a", "b", "a"), []Partition{{Leader: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 3}}}, 2, "[1 3]"},
		"drops the cordoned": {[]Broker{{ID: 1}, {ID: 2}, {ID: 3, Role: Closed}},
			[]Partition{on(1, 2, 3)}, 2, "[1 2]"},
		"skips what is right": {racks("", ""), []Partition{on(1, 2), on(2)}, 2, "[2 1]"},
		"too few brokers":     {racks("", ""), []Partition{on(1)}, 3, string(TooFewBrokers)},
		"no leader":           {racks("", ""), []Partition{{Leader: -1, Replicas: []int32{1, 2}}}, 1, string(NoLeader)},
		"no space": {racks("", ""),
			[]Partition{{Bytes: 101, Leader: 1, Replicas: []int32{1}}}, 2, string(NoSpace)},
	} {
		for i := range tc.partitions {
			tc.partitions[i].ID = ID{Topic: "t", Partition: int32(i)}
		}
		plan, got := Resize(&Cluster{Brokers: tc.brokers, Partitions: tc.partitions}, "t", tc.factor), ""
		for _, m := range plan.Moves {
			got += fmt.Sprint(m.To)
		}
		for _, s := range plan.Stuck {
			got += string(s.Obstacle)
		}
		if got != tc.want {
			t.Errorf("%s: got %s, want %s", name, got, tc.want)
		}
	}
}

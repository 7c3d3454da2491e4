package admin

import "testing"

func TestHealth(t *testing.T) {
	for _, x := range []struct {
		name           string
		minInSync      int
		leader         int32
		inSync, adding []int32
		silent         int32
		want, observed Health
	}{
		{"all in sync", 2, 1, []int32{1, 2, 3}, nil, 0, Healthy, Healthy},
		{"a minimum above the replicas", 5, 1, []int32{1, 2, 3}, nil, 0, Healthy, Healthy},
		{"one behind", 2, 1, []int32{1, 2}, nil, 0, UnderReplicated, UnderReplicated},
		{"two behind", 2, 1, []int32{1}, nil, 0, BelowMinISR, BelowMinISR},
		{"unknown minimum", 0, 1, []int32{1}, nil, 0, UnderReplicated, UnderReplicated},
		{"grows from two", 2, 1, []int32{1, 2}, []int32{3}, 0, Reassigning, Reassigning},
		{"grows from one", 2, 1, []int32{1}, []int32{2, 3}, 0, Reassigning, Reassigning},
		{"silent follower", 2, 1, []int32{1, 2, 3}, nil, 3, Healthy, UnderReplicated},
		{"silent leader", 2, 1, []int32{1, 2, 3}, nil, 1, Healthy, LeaderSilent},
		{"no leader", 2, -1, nil, nil, 0, Leaderless, Leaderless},
	} {
		c := Cluster{Brokers: []Broker{{ID: 1, State: Up}, {ID: 2, State: Up}, {ID: 3, State: Up}}}
		if x.silent > 0 {
			c.Brokers[x.silent-1].State = Silent
		}
		topic, p := Topic{MinInSync: x.minInSync}, Partition{Leader: x.leader, Replicas: []int32{1, 2, 3}, InSync: x.inSync}
		if x.adding != nil {
			c.Reassignments = []Reassignment{{Partition: p, Adding: x.adding}}
		}
		if got, observed := c.Health(topic, p), c.ObservedHealth(topic, p); got != x.want || observed != x.observed {
			t.Errorf("%s: health %d and observed %d, want %d and %d", x.name, got, observed, x.want, x.observed)
		}
	}
}

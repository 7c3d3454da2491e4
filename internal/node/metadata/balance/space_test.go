package balance

import (
	"fmt"
	"testing"
)

func TestPlansLeaveSpaceForRunningMovesAndSplitNoReplica(t *testing.T) {
	a, b := ID{Topic: "a"}, ID{Topic: "b"}
	for _, x := range []struct {
		name  string
		disks []Disk
		fits  bool
	}{
		{"space for both", []Disk{{Free: 2300}}, true},
		{"space for one", []Disk{{Free: 1500}}, false},
		{"most is copied", []Disk{{Free: 1500, Logs: map[ID]int64{a: 900}}}, true},
		{"small disks", []Disk{{Free: 900}, {Free: 900}, {Free: 900}}, false},
	} {
		c := &Cluster{Brokers: []Broker{{ID: 1, Role: Leaving}, {ID: 2}}, Partitions: []Partition{
			{ID: a, Leader: 1, Replicas: []int32{2, 1}, ISR: []int32{1}, Adding: []int32{2}, Removing: []int32{1}},
			{ID: b, Leader: 1, Replicas: []int32{1}, ISR: []int32{1}},
		}}
		for i := range x.disks {
			x.disks[i].Path = fmt.Sprint("/", i)
		}
		c.SetDisks(map[int32][]Disk{1: {{Path: "/d", Logs: map[ID]int64{a: 1000, b: 1000}}}, 2: x.disks})
		plan, shortages := NewPlan(c, Evacuate, 0), c.Review(Intent{Moves: []Move{{ID: b, To: []int32{2}}}}).Shortages
		if (len(plan.Moves) == 1) != x.fits || (len(shortages) == 0) != x.fits {
			t.Errorf("%s: plan %+v, shortages %+v", x.name, plan, shortages)
		}
	}
}

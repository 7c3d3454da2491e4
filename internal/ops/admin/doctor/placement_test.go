package doctor

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin"
)

// withMove has t-0, of a size, on its way from broker 3 to broker 4, whose disk of 1000 bytes holds only the copy.
func withMove(size, copied int64) *Cluster {
	c := healthy()
	p := &c.Topics[0].Partitions[0]
	p.Replicas, c.Topics[0].Cleanup.Delete = []int32{1, 2, 4, 3}, true
	c.Reassignments = []Reassignment{{Partition: *p, Adding: []int32{4}, Removing: []int32{3}}}
	dirs := []Dir{{Path: "/data", Total: 1000, Free: 1000 - copied}}
	c.Brokers = append(c.Brokers, Broker{ID: 4, State: admin.Up, Dirs: dirs})
	c.Disks = map[int32][]balance.Disk{
		1: {{Path: "/data", Logs: map[balance.ID]int64{p.Name(): size}}},
		4: {{Path: "/data", Free: 1000 - copied, Logs: map[balance.ID]int64{p.Name(): copied}}},
	}
	return c
}

func TestMoveThatFillsADiskIsCancelledAndNothingIsDeleted(t *testing.T) {
	if found := Check(withMove(500, 100)); len(found) > 0 {
		t.Errorf("a move that fits: %+v", found)
	}
	for copied, title := range map[int64]string{100: "will soon be full", 990: "is 99 % full"} {
		found := Check(withMove(2000, copied))
		if len(found) != 1 || !strings.HasSuffix(found[0].Title, title) ||
			!strings.HasPrefix(found[0].Cures[0].Command, "weir move cancel t-0 ") ||
			strings.Contains(fmt.Sprint(found), "retention") {
			t.Errorf("%+v", found)
		}
	}
}

func TestThrottleBelowTheRateOfWrites(t *testing.T) {
	c := withMove(500, 100)
	c.Settings = map[int32]Settings{4: {"follower.replication.throttled.rate": {Value: "10"}}}
	c.TopicSettings = map[string]Settings{"t": {"follower.replication.throttled.replicas": {Value: "0:4"}}}
	for written, never := range map[int64]bool{5: false, 20: true} {
		c.Growth = map[balance.ID]int64{{Topic: "t"}: written}
		if found := slowMoves(c); (len(found) > 0) != never || never && !strings.HasSuffix(found[0].Title, "never end") {
			t.Errorf("at %d B/s: %+v", written, found)
		}
	}
}

func TestFixesPlaceReplicasAsThePlannerDoes(t *testing.T) {
	c := healthy()
	p := &c.Topics[0].Partitions[0]
	p.Replicas, p.InSync, c.Brokers = []int32{1, 2}, []int32{1, 2}, nil
	for i, rack := range "abaccc" {
		c.Brokers = append(c.Brokers, Broker{ID: int32(i + 1), State: admin.Up, Rack: string(rack)})
	}
	c.Disks = map[int32][]balance.Disk{1: {{Logs: map[balance.ID]int64{p.Name(): 500}}}, 4: {{Free: 100}}, 5: {{Free: 900, Cordoned: true}}}
	if got := c.raise([]Partition{*p}, 3).Command; !strings.Contains(got, "--to 1,2,6 ") {
		t.Error(got)
	}
	if got := fmt.Sprint(c.replace(2, []Partition{*p})); !strings.Contains(got, "--to 1,6 ") {
		t.Error(got)
	}
}

func TestDiskThatOtherFilesFillCostsNoRecords(t *testing.T) {
	c := withMove(10, 10)
	c.Brokers[0].Dirs[0].Free = 100
	c.grow("t")
	if got := fmt.Sprint(fullDisks(c)); !strings.Contains(got, "only 10 B") || strings.Contains(got, "retention") {
		t.Error(got)
	}
}

func TestJoiningReplicaDoesNotCountForTheMinimum(t *testing.T) {
	c := withMove(500, 100)
	p := &c.Topics[0].Partitions[0]
	p.Leader, p.Replicas, p.InSync = 3, []int32{4, 3}, []int32{3}
	c.Reassignments[0].Partition = *p
	if found := shortOfInSync(c); found != nil {
		t.Errorf("with only the new replica missing: %v", found)
	}
	if cure := c.raise([]Partition{*p}, 3); cure.Command != "" || cure.Cost != "" {
		t.Errorf("a moving partition cannot be raised, so nothing is copied: %+v", cure)
	}
	p.Replicas = []int32{2, 4, 3}
	if found := fmt.Sprint(shortOfInSync(c)); !strings.Contains(found, "lag behind") {
		t.Errorf("with an old replica missing too: %s", found)
	}
}

func TestRebalanceIsNotSuggestedForAFencedBroker(t *testing.T) {
	for state, want := range map[admin.BrokerState]bool{admin.Up: true, admin.Down: false} {
		c := withMove(2000, 990)
		c.Brokers[3].State = state
		if fixes := fmt.Sprint(c.relieveDisks(c.listShortDisks())); strings.Contains(fixes, "weir rebalance") != want {
			t.Errorf("in state %v: %s", state, fixes)
		}
	}
}

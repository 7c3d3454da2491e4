package doctor

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/common/config"
	"weir/internal/ops/admin"
)

// stretched has brokers 1 and 3 in site a, brokers 2 and 4 in site b, and a third voter whose rack is unknown.
func stretched(strict bool) *Cluster {
	c := healthy()
	c.Brokers = append(c.Brokers, Broker{ID: 4, State: admin.Up})
	for i := range c.Brokers {
		c.Brokers[i].Rack = string("ab"[i%2])
	}
	c.Quorum.Voters[2].ID = 5
	c.Settings = map[int32]Settings{1: {config.KeyMinRacks: {Value: "2"}, config.KeyMinRacksStrict: {Value: fmt.Sprint(strict)}}}
	all := []int32{1, 2, 3, 4}
	c.Topics[0].Partitions = []Partition{{Topic: "t", Leader: 1, Replicas: all, InSync: all}}
	return c
}

func TestFindingsAboutRacks(t *testing.T) {
	place := func(replicas ...int32) func(*Cluster) {
		return func(c *Cluster) { p := &c.Topics[0].Partitions[0]; p.Replicas, p.InSync = replicas, replicas }
	}
	lagging := func(c *Cluster) { c.Topics[0].Partitions[0].InSync = []int32{1, 3} }
	for _, x := range []struct {
		strict         bool
		harm           func(*Cluster)
		found, command string
	}{
		{true, func(*Cluster) {}, "", ""},
		{false, place(1, 3), "risk: the replicas of 1 partition are in fewer than 2 racks", "--to 1,3,2,4"},
		{true, place(1, 3), "broken: the replicas of 1 partition are in fewer than 2 racks", "--to 1,3,2,4"},
		{false, place(1, 2, 3), "risk: 1 partition would refuse writes after the loss of one site", "--to 1,2,3,4"},
		{false, lagging, "", ""},
		{true, lagging, "broken: 1 partition refuses writes until another site is in sync",
			"weir.min.insync.racks.strict=false"},
		{false, func(c *Cluster) { c.Quorum.Voters[2].ID = 3 }, `risk: the controllers have no majority without rack "a"`, ""},
		{false, func(c *Cluster) { c.Settings[5] = Settings{rackKey: {Value: "b", InFile: true}} }, `risk: the controllers have no majority without rack "b"`, ""},
		{false, func(c *Cluster) { c.Brokers = append(c.Brokers, Broker{ID: 6, State: admin.Up}) }, "risk: brokers [6] have no rack", ""},
		{false, func(c *Cluster) {
			place(1, 3)(c)
			c.Settings[1][config.KeyMinRacks] = Setting{Value: "2", InFile: true}
		}, "", ""},
	} {
		c := stretched(x.strict)
		x.harm(c)
		var titles, commands string
		for _, check := range []func(*Cluster) []Finding{shortOfRacks, replicasByRack, votersByRack, brokersWithoutRack} {
			for _, f := range check(c) {
				titles += fmt.Sprintf("%s: %s", f.Severity, f.Title)
				commands += f.Cures[len(f.Cures)-1].Command
			}
		}
		if titles != x.found || !strings.Contains(commands, x.command) || !strings.Contains(fmt.Sprint(Check(c)), x.command) {
			t.Errorf("found %q with %q, want %q with %q", titles, commands, x.found, x.command)
		}
	}
}

func TestLastBrokerOfASiteIsNotSafeToStop(t *testing.T) {
	c := stretched(false)
	c.Topics[0].Partitions[0].InSync = []int32{1, 3, 4}
	if risks := c.RisksWithout(3); len(risks) > 0 {
		t.Errorf("broker 3: %q", risks)
	}
	if risks := c.RisksWithout(4); len(risks) != 1 || !strings.Contains(risks[0], "acknowledged by too few sites") {
		t.Errorf("broker 4: %q", risks)
	}
}

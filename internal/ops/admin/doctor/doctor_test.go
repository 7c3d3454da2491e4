package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/common/protocol/logend"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/storage/salvage"
	"weir/internal/ops/admin"
)

// healthy is a cluster of three nodes without a fault.
func healthy() *Cluster {
	c := &Cluster{ConnectFlags: "--bootstrap-server here:9092", Quorum: Quorum{Leader: 1}}
	now := time.Now()
	c.Now = now
	for id := int32(1); id <= 3; id++ {
		c.Brokers = append(c.Brokers, Broker{ID: id, State: admin.Up, Seen: now, Dirs: []Dir{{Path: "/data", Total: 1000, Free: 900}}})
		c.Quorum.Voters = append(c.Quorum.Voters, Voter{ID: id, Seen: now, Directory: "dir"})
	}
	t := Topic{Name: "t", MinInSync: 2}
	for i := range int32(3) {
		r := []int32{i + 1, (i+1)%3 + 1, (i+2)%3 + 1}
		t.Partitions = append(t.Partitions, Partition{Topic: "t", ID: i, Leader: r[0], Replicas: r, InSync: r})
	}
	c.Topics = []Topic{t}
	return c
}

// Each fault alone is told of once, with its severity, and by the cause.
func TestFindings(t *testing.T) {
	throttles := []Throttle{{"brokers", "1", "replica.alter.log.dirs.io.max.bytes.per.second"}}
	for _, x := range []struct {
		harm  func(c *Cluster)
		found string // of all findings: severity, title
	}{
		{func(*Cluster) {}, ""},
		{func(c *Cluster) {
			c.Brokers[0].Truncated = salvage.NewReport([]salvage.Copy{{End: 5}})
			c.Brokers[1].Truncated = salvage.NewReport([]salvage.Copy{{End: 5}, {End: 5, Committed: 1}})
		}, "risk: committed records were lost: broker 2 had to truncate them\nadvice: broker 1 truncated records that the new leader did not have"},
		{func(c *Cluster) {
			c.Brokers[0].Truncated = salvage.NewReport([]salvage.Copy{{End: 5, KeptEnd: 5, Bytes: 99, Cause: "reversal"}})
		}, "advice: broker 1 keeps records that were dropped when a topic became a mirror"},
		{func(c *Cluster) { c.Throttles = throttles }, "risk: replication is throttled, although no reassignment goes on"},
		{func(c *Cluster) { c.Throttles, c.Brokers[0].Dirs[0].Receiving = throttles, true }, ""},
		{func(c *Cluster) { kill(c, 3, true); c.Quorum = Quorum{Lost: true} }, "broken: the controllers have no leader"},
		{func(c *Cluster) { c.Quorum = Quorum{} }, ""},
		{func(c *Cluster) { c.Brokers[2].State = admin.Silent }, "broken: broker 3 does not answer"},
		{func(c *Cluster) { c.Topics[0].Partitions[0].Leader = -1 }, "broken: no leader for t-0"},
		{func(c *Cluster) { c.Topics[0].MinInSync = 3 }, "risk: t needs all its replicas (min.insync.replicas=3)"},
		{func(c *Cluster) { c.Quorum.HighWatermark, c.Quorum.Voters[0].End, c.Quorum.Voters[1].End = 9, 9, 9 }, "risk: controller 3 is 9 records behind"},
		{func(c *Cluster) { c.Brokers[0].Dirs[0].Error = "input/output error" }, "risk: broker 1 has lost the log directory /data"},
		{func(c *Cluster) { c.Brokers[0].Dirs[0].Free = 100 }, "risk: the disk below /data of broker 1 is 90 % full"},
		{func(c *Cluster) { c.Brokers[0].Dirs[0].Free = 10 }, "broken: the disk below /data of broker 1 is 99 % full"},
		{func(c *Cluster) { c.Quorum.Voters = c.Quorum.Voters[:1] }, "risk: 3 brokers depend on one controller, node 1"},
		{func(c *Cluster) { c.Quorum.Voters = c.Quorum.Voters[:2] }, "advice: there are 2 controllers, an even number"},
		{func(c *Cluster) { c.Quorum.Voters[1].Seen = time.Now().Add(-time.Hour) }, "risk: controller 2 does not follow the quorum"},
		{func(c *Cluster) { c.Topics[0].Partitions[0].InSync = []int32{1, 2} }, "risk: broker 3 does not keep up with 1 partition"},
		{func(c *Cluster) { c.Topics[0].Partitions[0].InSync = []int32{1} }, "broken: 1 partition of t refuses writes"},
		{func(c *Cluster) {
			c.Brokers[0].Dirs[0].Cordoned = true
			c.Brokers = append(c.Brokers, Broker{ID: 4, State: admin.Up, Dirs: []Dir{{Cordoned: true}}})
		}, "advice: broker 4 is cordoned and empty"},
		{func(c *Cluster) { kill(c, 3, false) }, "risk: broker 3 is down"},
		{func(c *Cluster) { kill(c, 3, true) }, "broken: broker 3 is down"},
		{func(c *Cluster) {
			moving := Partition{Topic: "t", Replicas: []int32{1, 2, 3, 9}}
			c.Reassignments = []Reassignment{{Partition: moving, Adding: []int32{9}}}
			c.Brokers = append(c.Brokers, Broker{ID: 9})
		}, "risk: broker 9 is down"},
	} {
		c := healthy()
		x.harm(c)
		var got []string
		for _, f := range Check(c) {
			got = append(got, fmt.Sprintf("%s: %s", f.Severity, f.Title))
			if f.Why == "" || len(f.Cures) == 0 {
				t.Errorf("%s: no reason or no cure", f.Title)
			}
		}
		if strings.Join(got, "\n") != x.found {
			t.Errorf("found %q, want %q", got, x.found)
		}
	}
}

// kill takes a broker away, and its partitions from the in-sync replicas; its own leaderships are lost when no other may lead.
func kill(c *Cluster, id int32, last bool) {
	c.Brokers[id-1].State = admin.Down
	for i := range c.Topics[0].Partitions {
		p := &c.Topics[0].Partitions[i]
		var left []int32
		for _, r := range p.InSync {
			if r != id {
				left = append(left, r)
			}
		}
		if p.InSync = left; p.Leader == id {
			if p.Leader = left[0]; last {
				p.Leader, p.InSync = -1, []int32{id}
			}
		}
	}
}

// A broker that is gone for good is replaced where it was, by the one with the fewest replicas that has none of the partition.
func TestReplace(t *testing.T) {
	c := healthy()
	c.Brokers = append(c.Brokers, Broker{ID: 4, State: admin.Up}, Broker{ID: 5, State: admin.Up})
	cures := c.replace(2, c.Topics[0].Partitions[:2])
	if len(cures) != 1 || !strings.Contains(cures[0].Command, `"partition":0,"replicas":[1,4,3]},{"topic":"t","partition":1,"replicas":[5,3,1]`) {
		t.Errorf("got %+v", cures)
	}
}

func TestADeadBrokerIsDecommissionedOnlyIfThatWouldWork(t *testing.T) {
	runRecord, err := balance.ReadRunRecord(map[string]string{balance.RunRecordPrefix + "leaving.5": ""})
	if err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*Cluster){
		"nothing":         func(*Cluster) {},
		"a second is out": func(c *Cluster) { c.Brokers[4].State = admin.Silent },
		"hidden topics":   func(c *Cluster) { c.Unauthorized = true },
		"another run":     func(c *Cluster) { c.Balancing = runRecord },
		"a move": func(c *Cluster) {
			c.Reassignments = []Reassignment{{Partition: Partition{Topic: "other"}}}
		},
		"no leader": func(c *Cluster) {
			p := &c.Topics[0].Partitions[0]
			p.Leader, p.InSync = -1, []int32{2}
		},
	} {
		c := healthy()
		c.Brokers = append(c.Brokers, Broker{ID: 4, State: admin.Up}, Broker{ID: 5, State: admin.Up})
		kill(c, 2, false)
		change(c)
		fixes := fmt.Sprint(c.fencedBroker(c.Brokers[1]).Cures)
		want := name == "nothing"
		if strings.Contains(fixes, "weir decommission 2 ") != want || strings.Contains(fixes, `"replicas":`) == want {
			t.Errorf("%s: %s", name, fixes)
		}
	}
}

func TestSafeToStop(t *testing.T) {
	c := healthy()
	if r := c.RisksWithout(2); r != nil {
		t.Errorf("a healthy cluster can spare a node: %v", r)
	}
	kill(c, 3, false)
	c.Quorum.Voters[2].Seen = time.Now().Add(-time.Hour)
	if r := c.RisksWithout(2); len(r) != 2 || !strings.Contains(r[0], "3 partitions would refuse writes") ||
		!strings.Contains(r[1], "1 of 3 controllers would be left") {
		t.Errorf("got %q", r)
	}
	if r := c.RisksWithout(3); r != nil {
		t.Errorf("stopping a dead node takes nothing: %v", r)
	}
}

// A node that has just died is still in sync, and a voter that fetched a moment ago.
func TestSafeToStopBeforeFencing(t *testing.T) {
	c := healthy()
	c.Brokers[2].State, c.Quorum.Voters[2].Stalled = admin.Silent, true
	if r := c.RisksWithout(2); len(r) != 2 {
		t.Errorf("got %q, want partitions and controllers", r)
	}
}

func TestOnlyTheMostCompleteReplicaIsRecommended(t *testing.T) {
	for want, ends := range map[int32]map[int32]logend.End{
		2:  {2: {Epoch: 2, Offset: 5}, 3: {Epoch: 1, Offset: 9}},
		3:  {2: {Epoch: -1}, 3: {Epoch: 1, Offset: 9}},
		-1: {2: {Epoch: 1, Offset: 5}},
	} {
		c := healthy()
		kill(c, 1, true)
		p := &c.Topics[0].Partitions[0]
		p.Ends = ends
		choices := c.LeaderChoices(*p, []Replica{{Broker: 2, Alive: true}, {Broker: 3, Alive: true}})
		for _, text := range []string{fmt.Sprint(choices), fmt.Sprint(Check(c))} {
			if want > 0 && !strings.Contains(text, fmt.Sprintf("cannot get log ends from broker %d", want)) {
				t.Errorf("no warning that the controller must reach broker %d:\n%s", want, text)
			}
			for id := int32(2); id <= 3; id++ {
				if strings.Contains(text, fmt.Sprintf("let broker %d lead", id)) != (id == want) || strings.Contains(text, "stop broker 2") != (want == 3) {
					t.Errorf("want broker %d recommended:\n%s", want, text)
				}
			}
		}
	}
}

func TestReassignmentExcusesOnlyTheReplicasThatItAdds(t *testing.T) {
	c := healthy()
	p := &c.Topics[0].Partitions[0]
	p.Replicas = []int32{1, 2, 3, 4}
	c.Brokers = append(c.Brokers, Broker{ID: 4, State: admin.Up})
	c.Reassignments = []Reassignment{{Partition: *p, Adding: []int32{4}}}
	if found := lagging(c); len(found) != 0 {
		t.Errorf("with all original replicas in sync: %+v", found)
	}
	p.InSync = []int32{1, 2}
	if found := lagging(c); len(found) != 1 || found[0].Title != "broker 3 does not keep up with 1 partition" {
		t.Errorf("with broker 3 out of sync: %+v", found)
	}
}

func TestOutageCountsThePartitionsThatMissAReplica(t *testing.T) {
	c := healthy()
	p := c.Topics[0].Partitions[0]
	for want, short := range map[string][]Partition{"1 partition is": {p}, "2 partitions are": {p, p}} {
		if why := c.describeOutage(1, outage{short: short}); !strings.HasPrefix(why[0], want+" missing a replica") {
			t.Errorf("got %q, want %q", why, want)
		}
	}
}

func TestGrowingOntoDeadBrokersRefusesNoWrite(t *testing.T) {
	c := healthy()
	p := &c.Topics[0].Partitions[0]
	p.Replicas, p.InSync = []int32{1, 8, 9}, []int32{1}
	c.Brokers = append(c.Brokers, Broker{ID: 8}, Broker{ID: 9})
	c.Reassignments = []Reassignment{{Partition: *p, Adding: []int32{8, 9}}}
	if f := Check(c)[0]; f.Severity != Risk || !strings.Contains(f.Why, "the reassignment of 1 partition waits") {
		t.Errorf("%+v", f)
	}
}

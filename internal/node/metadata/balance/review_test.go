package balance

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// newEmptying has partitions of the given sizes on the leaving broker 1, and disks with so much space on broker 2.
func newEmptying(sizes, free []int64) (*Cluster, []Move) {
	c := &Cluster{Brokers: []Broker{{ID: 1, Role: Leaving}, {ID: 2}}}
	disks := map[int32][]Disk{1: {{Path: "/d", Logs: map[ID]int64{}}}}
	var moves []Move
	for i, size := range sizes {
		id := ID{Topic: "t", Partition: int32(i)}
		c.Partitions = append(c.Partitions, Partition{ID: id, Leader: 1, Replicas: []int32{1}, ISR: []int32{1}})
		disks[1][0].Logs[id] = size
		moves = append(moves, Move{ID: id, From: []int32{1}, To: []int32{2}})
	}
	for i, bytes := range free {
		disks[2] = append(disks[2], Disk{Path: fmt.Sprint("/", i), Free: bytes})
	}
	c.SetDisks(disks)
	return c, moves
}

func TestReviewChoosesADiskOnlyWhereTheBrokersChoiceMayNotFit(t *testing.T) {
	for _, x := range []struct {
		sizes, free []int64
		want        string
		excess      int
	}{
		{[]int64{280, 280}, []int64{830, 830}, "map[]", 0},
		{[]int64{280, 280}, []int64{830}, "map[]", 0},
		{[]int64{280, 280}, []int64{830, 220}, "map[0:/0 1:/0]", 0},
		{[]int64{10, 700}, []int64{220, 830}, "map[1:/1]", 0},
		{[]int64{280, 280, 280}, []int64{500, 450}, "map[0:/0 1:/1 2:/0]", 1},
		{[]int64{280, 280}, []int64{500}, "map[]", 1},
	} {
		c, moves := newEmptying(x.sizes, x.free)
		r, chosen := c.Review(Intent{Moves: moves}), map[int32]string{}
		for replica, dir := range r.Dirs {
			chosen[replica.Partition] = dir
		}
		if fmt.Sprint(chosen) != x.want || len(r.FindUnfit()) != x.excess || len(r.Shortages) != x.excess {
			t.Errorf("%+v: %+v", x, r)
		}
		if plan := NewPlan(c, Evacuate, 0); len(plan.Stuck) != x.excess {
			t.Errorf("%+v: the planner disagrees: %+v", x, plan)
		}
	}
}

func TestNoDiskFillsWhereverTheBrokerPutsTheRest(t *testing.T) {
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		sizes, free := make([]int64, 1+r.IntN(12)), make([]int64, 1+r.IntN(4))
		for i := range sizes {
			sizes[i] = r.Int64N(1 << r.IntN(12))
		}
		for i := range free {
			free[i] = r.Int64N(3000)
		}
		c, _ := newEmptying(sizes, free)
		plan, dirs := c.DropHarmful(NewPlan(c, Evacuate, 0))
		if len(plan.Moves)+len(plan.Stuck) != len(sizes) {
			t.Fatalf("seed %d: %+v", seed, plan)
		}
		for _, d := range c.Disks[2] {
			var most int64
			for _, m := range plan.Moves {
				if dir := dirs[Replica{m.ID, 2}]; dir == "" || dir == d.Path {
					most += m.Bytes
				}
			}
			if most > usable(d.Free) {
				t.Fatalf("seed %d: %s may get %d of %d bytes", seed, d.Path, most, d.Free)
			}
		}
	}
}

func TestReviewSaysWhenARackIsGivenUp(t *testing.T) {
	for racks, want := range map[string]int{"aab": 1, "abb": 0, "abc": 0} {
		c := &Cluster{Partitions: []Partition{{Leader: 1, Replicas: []int32{1, 3}, ISR: []int32{1, 3}}}}
		for i, rack := range racks {
			c.Brokers = append(c.Brokers, Broker{ID: int32(i + 1), Rack: string(rack)})
		}
		c.Brokers[2].Role = Leaving
		flaws := c.Review(Intent{Moves: []Move{{To: []int32{1, 2}}}}).Flaws
		if len(flaws) != want || len(flaws[LostRack]) != want {
			t.Errorf("%s: %v", racks, flaws)
		}
	}
}

func TestReviewFindsTheRateThatApplies(t *testing.T) {
	type values = map[string]string
	send, receive := LeaderSide.RateKey(), FollowerSide.RateKey()
	both := func(rate string) values { return values{send: rate, receive: rate} }
	for name, x := range map[string]struct {
		Throttles
		asked, want         int64
		overrides, replaced int
	}{
		"none is set":      {asked: 100, want: 100},
		"the same is set":  {Throttles: Throttles{Defaults: both("100")}, asked: 100, want: 100},
		"a slower default": {Throttles: Throttles{Defaults: both("5")}, asked: 100, want: 5, overrides: 2},
		"one slow broker": {Throttles: Throttles{Brokers: map[int32]BrokerConfigs{2: {Own: both("5")}}},
			asked: 100, want: 5, overrides: 1},
		"one fast broker": {Throttles: Throttles{Brokers: map[int32]BrokerConfigs{2: {Own: both("999")}}},
			asked: 100, want: 100},
		"fast brokers hide the default": {Throttles: Throttles{
			Defaults: both("5"), Brokers: map[int32]BrokerConfigs{1: {Own: both("999")}, 2: {Own: both("999")}},
		}, asked: 100, want: 999, overrides: 2},
		"an ignored default": {Throttles: Throttles{
			Defaults: both("5"),
			Brokers:  map[int32]BrokerConfigs{1: {IgnoresDefaults: true}, 2: {IgnoresDefaults: true}},
		}, asked: 100, want: 100},
		"a file": {Throttles: Throttles{Brokers: map[int32]BrokerConfigs{1: {File: both("5")}}},
			asked: 100, want: 100, replaced: 1},
		"no throttle": {Throttles: Throttles{Defaults: both("5")}},
		"no throttle, but the topic has one": {Throttles: Throttles{
			Brokers: map[int32]BrokerConfigs{1: {File: both("5")}},
			Topics:  map[string]values{"t": {LeaderSide.ReplicasKey(): "*"}},
		}, want: 5, overrides: 1},
	} {
		c, moves := newEmptying([]int64{1000}, []int64{1e6})
		c.Throttles = x.Throttles
		r := c.Review(Intent{Moves: moves, Rate: x.asked})
		isTimed := x.want == 0 && r.Seconds == 0 || r.Seconds == 1000/float64(x.want)
		if r.Slowest != x.want || r.Fastest != x.want ||
			len(r.Overrides) != x.overrides || len(r.Replaced) != x.replaced || !isTimed {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

func TestDirRequestsAreGroupedAndAcceptAMissingReplica(t *testing.T) {
	at := func(topic string, n, broker int32) Replica { return Replica{ID{Topic: topic, Partition: n}, broker} }
	requests := NewDirRequests(map[Replica]string{
		at("t", 0, 1): "/b", at("t", 1, 1): "/a", at("t", 2, 1): "/a", at("u", 0, 1): "/a", at("t", 0, 2): "/a",
	})
	dirs := requests[0].Request.Dirs
	if len(requests) != 2 || len(dirs) != 2 || len(dirs[0].Topics[0].Partitions) != 2 {
		t.Fatalf("%+v", requests)
	}
	for code, isAccepted := range map[int16]bool{
		0: true, kerr.ReplicaNotAvailable.Code: true, kerr.LogDirNotFound.Code: false,
	} {
		res := &kmsg.AlterReplicaLogDirsResponse{Topics: []kmsg.AlterReplicaLogDirsResponseTopic{
			{Partitions: []kmsg.AlterReplicaLogDirsResponseTopicPartition{{ErrorCode: code}}},
		}}
		if err := requests[0].Check(res); (err == nil) != isAccepted {
			t.Errorf("code %d: %v", code, err)
		}
	}
}

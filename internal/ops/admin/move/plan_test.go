package move

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/moving"
)

type ids = []int32

// newModel has brokers 1 to 6 in the racks a, b and c, the cordoned broker 7, the dead broker 8, and the drained
// broker 9. The topic t is on the first three.
func newModel() *balance.Cluster {
	c := &balance.Cluster{}
	disks := map[int32][]balance.Disk{}
	for id := int32(1); id <= 9; id++ {
		c.Brokers = append(c.Brokers, balance.Broker{ID: id, Rack: string('a' + (id-1)%3)})
		disks[id] = []balance.Disk{{Path: "/old", Free: 1e9, Logs: map[balance.ID]int64{}, Cordoned: id == 7}}
	}
	add := func(topic string, n int32, replicas ...int32) *balance.Partition {
		id := balance.ID{Topic: topic, Partition: n}
		p := balance.Partition{ID: id, Leader: replicas[0], Replicas: replicas, ISR: replicas}
		c.Partitions = append(c.Partitions, p)
		for _, broker := range balance.Without(replicas, 77) {
			disks[broker][0].Logs[id] = 1000
		}
		return &c.Partitions[len(c.Partitions)-1]
	}
	add("t", 0, 1, 2)
	add("t", 1, 2, 3)
	add("t", 2, 3, 1)
	add("__consumer_offsets", 0, 1, 2)
	add("__transaction_state", 0, 1, 2, 3)
	add("orphan", 0, 1, 77)
	add("offline", 0, 1).Leader = -1
	add("lagging", 0, 1, 2, 3).ISR = ids{1, 2}
	p := add("moving", 0, 4, 1)
	p.Adding, p.Removing = ids{4}, ids{1}
	disks[1] = append(disks[1], balance.Disk{Path: "/new", Free: 1e9}, balance.Disk{Path: "/tiny", Free: 10},
		balance.Disk{Path: "/closed", Cordoned: true})
	disks[8] = nil
	c.SetDisks(disks)
	return c
}

func TestPlans(t *testing.T) {
	first := ids{0}
	for _, x := range []struct {
		Request
		want string // the plan, or a part of the error
	}{
		{Request{Partitions: first, To: ids{5, 1}}, "t-0 [5 1]"},
		{Request{Partitions: first, To: ids{1, 2}}, "t-0 is on brokers 1,2 already."},
		{Request{Partitions: first, To: ids{1, 2, 3}, Replicas: 3}, "t-0 [1 2 3]"},
		{Request{Partitions: first, From: ids{2}}, "t-0 [1 5]"},
		{Request{Partitions: first, From: ids{6}}, "t-0 has no replica on broker 6; it is on brokers 1,2."},
		{Request{From: ids{6}, To: ids{1, 5}}, "t has no replica on broker 6; it is on brokers 1,2,3."},
		{Request{From: ids{1}, To: ids{4}}, "t-0 [4 2] t-2 [3 4]"},
		{Request{To: ids{4, 5, 6}}, "t-0 [5 6] t-1 [4 5] t-2 [6 4]"},
		{Request{To: ids{1, 2, 3}}, "t is on brokers 1,2,3 already."},
		{Request{To: ids{1, 2, 3, 4}}, "t stays on brokers 1,2,3, because replicas leave only the brokers that " +
			"--to omits. To use broker 4, move some with --from, or run weir rebalance."},
		{Request{Topic: "lagging", Partitions: first, To: ids{2, 1, 3}}, "lagging-0 [2 1 3]"},
		{Request{Topic: "lagging", Partitions: first, To: ids{3, 1, 2}},
			"lagging-0 [3 1 2] The first replica of lagging-0 is out of sync or drained, so it cannot lead yet."},
		{Request{Topic: "lagging", To: ids{1, 2}, Replicas: 2},
			"lagging-0 [1 2] " + string(balance.FewerReplicas) + ": lagging-0"},
		{Request{To: ids{1, 2, 3}, Replicas: 3}, "t-0 [1 2 3] t-1 [2 3 1] t-2 [3 1 2]"},
		{Request{To: ids{1}, Replicas: 1},
			"t-0 [1] t-1 [1] t-2 [1] " + string(balance.FewerReplicas) + ": t-0, t-1, t-2"},
		{Request{Topic: "orphan", From: ids{77}, To: ids{2}}, "orphan-0 [1 2]"},
		{Request{Topic: "moving", To: ids{4}}, "moving-0 [4]"},
		{Request{From: ids{1}, Dir: "/new/"}, "t-0 /old>/new t-2 /old>/new"},
		{Request{From: ids{1}, Dir: "/old"}, "The replicas are in /old already."},
		{Request{Partitions: first, To: ids{1, 4}},
			"t-0 [1 4] the replicas will be in fewer racks than they could be: t-0"},
		{Request{Partitions: first, From: ids{1}, Dir: "/tiny"}, "t-0 /old>/tiny broker 1 lacks disk space: " +
			"1 kB must be copied for t-0, and /tiny has 10 B free, of which moves may use 90%; " +
			"a full disk refuses writes"},

		{Request{Partitions: first, To: ids{4}}, "error --replicas 1"},
		{Request{Partitions: first, To: ids{2, 7}}, "error 7 is cordoned"},
		{Request{Partitions: first, To: ids{1, 8}}, "error 8 is down"},
		{Request{Partitions: first, To: ids{1, 9}}, "error 9 is drained"},
		{Request{To: ids{4}}, "error a broker of its own"},
		{Request{From: ids{1, 3, 4, 5, 6}}, "error a broker of its own"},
		{Request{Partitions: first, From: ids{1}, To: ids{2}},
			"error only broker 2 can take one; it is on brokers 1,2"},
		{Request{Partitions: first, From: ids{4}, To: ids{5}}, "error t-0 has no replica on broker 4"},
		{Request{Topic: "lagging", To: ids{1, 3}, Replicas: 2}, "error broker 3, which is not in sync"},
		{Request{To: ids{4, 4}}, "error named twice"},
		{Request{To: ids{4, 77}}, "error no broker 77"},
		{Request{From: ids{78}}, "error no broker 78"},
		{Request{}, "error no brokers"},
		{Request{Partitions: ids{3}, From: ids{1}}, "error no partition t-3"},
		{Request{Topic: "u", From: ids{1}}, "error no topic"},
		{Request{Topic: "moving", To: ids{5}}, "error moving already"},
		{Request{Topic: "moving", From: ids{1}, Dir: "/new"}, "error moving already"},
		{Request{Topic: "offline", Partitions: first, To: ids{2}}, "error no leader"},
		{Request{Topic: "__consumer_offsets", Replicas: 1}, "error except with weir reassign-partitions"},
		{Request{Topic: "__transaction_state", Replicas: 2}, "error cannot fall"},
		{Request{Topic: "__transaction_state", Partitions: first, To: ids{1, 2}, Replicas: 2}, "error cannot fall"},
		{Request{From: ids{1}, Dir: "/closed"}, "error is cordoned"},
		{Request{From: ids{1}, Dir: "/nwe"}, "error only /old, /new"},
		{Request{From: ids{4}, Dir: "/old"}, "error has no replica"},
		{Request{From: ids{8}, Dir: "/old"}, "error 8 is down"},
		{Request{From: ids{1}, Rate: -1}, "error negative"},
		{Request{From: ids{1, 2}, Replicas: -1}, "error negative"},
		{Request{Dir: "/new"}, "error names its broker"},
		{Request{From: ids{1}, To: ids{4}, Dir: "/new"}, "error names its broker"},
		{Request{From: ids{1}, Replicas: 1, Dir: "/new"}, "error names its broker"},
	} {
		if x.Topic == "" {
			x.Topic = "t"
		}
		p, err := newPlan(newModel(), ids{9}, x.Request)
		p.Warnings = Judge(newModel(), p.intent(), moving.Ledger{}).Warnings
		var words []string
		for _, m := range p.Moves {
			words = append(words, fmt.Sprint(m.ID, m.To))
		}
		for _, m := range p.DirMoves {
			words = append(words, fmt.Sprintf("%s %s>%s", m.ID, m.From, m.To))
		}
		got := strings.Join(slices.Concat(words, p.Warnings, p.Notes), " ")
		text, mustFail := strings.CutPrefix(x.want, "error ")
		if mustFail != (err != nil) || mustFail && !strings.Contains(err.Error(), text) || !mustFail && got != text {
			t.Errorf("%+v: %q and %v, want %q", x.Request, got, err, x.want)
		}
	}
}

func TestPlansRespectDisksAndSites(t *testing.T) {
	id := balance.ID{Topic: "t"}
	toDisk := Request{Topic: "t", From: ids{1}, Dir: "/new"}
	toBroker := Request{Topic: "t", Partitions: ids{0}, From: ids{1}, To: ids{5}}
	for _, x := range []struct {
		Request
		change func(*balance.Cluster)
		want   string
	}{
		{toDisk, func(c *balance.Cluster) { delete(c.Disks[1][0].Logs, id) }, "is offline"},
		{toDisk, func(c *balance.Cluster) { c.Disks[1][2].Copies = map[balance.ID]int64{id: 1} }, "moving already"},
		{toBroker, func(c *balance.Cluster) { c.Disks[5][0].Free = 10; c.SetDisks(c.Disks) }, string(balance.NoSpace)},
		{toBroker, func(c *balance.Cluster) { c.MinRacks = 2 }, string(balance.SiteNeeded)},
	} {
		c := newModel()
		x.change(c)
		if _, err := newPlan(c, nil, x.Request); err == nil || !strings.Contains(err.Error(), x.want) {
			t.Errorf("got %v, want %q", err, x.want)
		}
	}
}

func TestPlansLetADrainedBrokerKeepItsReplica(t *testing.T) {
	p, err := newPlan(newModel(), ids{2}, Request{Topic: "t", Partitions: ids{0}, To: ids{4, 2}})
	if err != nil || len(p.Moves) != 1 {
		t.Error(p, err)
	}
}

func TestAMoveBelongsOnlyToARecordThatMatchesIt(t *testing.T) {
	for _, x := range []struct {
		balance.Move
		want string
	}{
		{balance.Move{From: ids{2, 1}, To: ids{1, 3}}, byMove},
		{balance.Move{From: ids{2, 1}, To: ids{1, 4}}, ""},
		{balance.Move{From: ids{4, 1}, To: ids{1, 3}}, ""},
		{balance.Move{From: ids{2, 1}, To: ids{1, 3}, ID: balance.ID{Partition: 1}}, ""},
	} {
		r := Running{From: ids{1, 2}, To: ids{1, 3}}
		snapshot{ledger: moving.Ledger{Copies: []moving.Copy{{Entry: balance.Entry{Move: x.Move}}}}}.addDetails(&r)
		if r.StartedBy != x.want {
			t.Errorf("%+v: %q", x.Move, r.StartedBy)
		}
	}
}

func TestAMoveNamesTheDeadBrokerThatItWaitsFor(t *testing.T) {
	const isDown = "broker 8 is down or fenced (weir doctor shows why)"
	for _, x := range []struct {
		Running
		want string
	}{
		{Running{From: ids{1, 2}, To: ids{1, 8}, Adding: ids{8}}, isDown},
		{Running{From: ids{1, 2, 8}, To: ids{1, 8}}, isDown},
		{Running{From: ids{1, 2, 8}, To: ids{1, 2}}, ""},
		{Running{From: ids{1, 8}, To: ids{2, 8}, Adding: ids{2}}, ""},
	} {
		disks := map[int32][]balance.Disk{2: {{Path: "/a", Free: 1, Logs: map[balance.ID]int64{{}: 0}}}}
		snapshot{live: ids{1, 2}, disks: disks}.addDetails(&x.Running)
		if x.Problem != x.want {
			t.Errorf("%+v, want %q", x.Running, x.want)
		}
	}
}

func TestALargePlanIsThrottledInParts(t *testing.T) {
	p := Plan{Rate: 1}
	for n := range int32(1000) {
		p.Moves = append(p.Moves, balance.Move{ID: balance.ID{Partition: n}, From: ids{1, 2, 3}, To: ids{4, 5, 6}})
	}
	parts := p.split()
	if len(parts) != 3 || parts[1].Moves[0].Partition != 466 || len(parts[2].Moves) != 68 {
		t.Errorf("%d parts", len(parts))
	}
	p.Rate = 0
	if len(p.split()) != 1 {
		t.Error("a plan without a throttle is split")
	}
}

func TestListsAreChangedByTheirDifference(t *testing.T) {
	for _, x := range []struct {
		before, after string
		op            kmsg.IncrementalAlterConfigOp
	}{
		{"", "1:2", kmsg.IncrementalAlterConfigOpAppend},
		{"0:1", "0:1,1:2", kmsg.IncrementalAlterConfigOpAppend},
		{"0:1, 1:2", "0:1", kmsg.IncrementalAlterConfigOpSubtract},
	} {
		got := toChange(moving.Edit{Edit: balance.Edit{Topic: "t", Key: "k", Value: x.after}}, x.before)
		if got.Op != x.op || *got.Value != "1:2" {
			t.Errorf("%+v: %v %s", x, got.Op, *got.Value)
		}
	}
}

package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/image"
)

const (
	testSettleMs = 10_000
	testDeadMs   = 30_000
)

// balancerEnv has five brokers. Broker 3 holds a replica of t-0.
type balancerEnv struct {
	*recoveryEnv
	pending *Survey
	copied  func() int64
	disks   map[int32]kmsg.DescribeLogDirsResponseDir // by default, they are empty and have no limit
}

func newBalancerEnv(t *testing.T) *balancerEnv {
	e := &balancerEnv{recoveryEnv: newRecoveryEnv(t, "")}
	e.start(4, 5)
	e.do("create t assign0=(1,2,3)")
	e.enable()
	return e
}

func (e *balancerEnv) enable() {
	e.core.o.Balancer = BalancerOptions{Enabled: true, IntervalMs: 1000, SettleMs: testSettleMs, DeadMs: testDeadMs, Rate: 1 << 20}
}

// run steps the balancer once a second. A survey takes a second, and fails if one of its brokers has gone.
func (e *balancerEnv) run(ms int64) {
	for end := e.nowMs + ms; e.nowMs < end; {
		e.nowMs += 1000
		for _, ses := range e.core.soft.brokers {
			if ses.contactMs != noContact {
				ses.contactMs = e.nowMs
			}
		}
		if s := e.pending; s != nil {
			dirs := map[int32]*kmsg.DescribeLogDirsResponse{}
			var failure error
			for _, b := range s.Brokers {
				dirs[b.ID] = &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{e.disks[b.ID]}}
				if !active(e.img, b.ID) {
					failure = fmt.Errorf("broker %d is down", b.ID)
				}
			}
			e.apply(e.core.Planned(e.step(), s, s.Plan(dirs), failure))
		}
		res := e.core.Tick(e.step())
		e.apply(res)
		for _, m := range res.Measurements {
			e.measure(m)
		}
		e.pending, e.warned = res.Survey, e.warned+strings.Join(res.Warnings, "\n")
	}
}

// restart keeps a broker down and then up for the given time each.
func (e *balancerEnv) restart(id int32, ms int64) {
	e.do(fmt.Sprintf("dead brokers=%d", id))
	e.run(ms)
	e.start(id)
	e.run(ms)
}

func (e *balancerEnv) expectMove(adding, removing []int32) {
	e.t.Helper()
	topic, _ := e.img.Topic("t")
	if p, _ := topic.Partition(0); !slices.Equal(p.Adding, adding) || !slices.Equal(p.Removing, removing) {
		e.t.Fatalf("want %v added and %v removed, have %+v\n%s", adding, removing, p, e.warned)
	}
}

func TestFlappingBrokerDoesNotDelayReplacement(t *testing.T) {
	for _, ms := range []int64{1000, 3000, testSettleMs - 1000} {
		e := newBalancerEnv(t)
		e.do("dead brokers=3")
		for end := e.nowMs + testDeadMs + testSettleMs + 5000; e.nowMs < end; {
			e.restart(4, ms)
		}
		e.expectMove([]int32{5}, []int32{3})
		if n := strings.Count(e.warned, "leaves out broker 4"); n != 1 {
			t.Errorf("changes every %d ms: %d warnings: %s", ms, n, e.warned)
		}
	}
}

// Each broker settles between its restarts, but the cluster never does.
func TestRollingRestartsDoNotDelayReplacement(t *testing.T) {
	e := newBalancerEnv(t)
	e.start(6)
	e.do("dead brokers=3")
	for range 4 {
		for _, id := range []int32{4, 6} {
			e.restart(id, 1000)
			e.run(testSettleMs / 2)
		}
	}
	topic, _ := e.img.Topic("t")
	if p, _ := topic.Partition(0); !slices.Equal(p.Removing, []int32{3}) {
		t.Errorf("%+v", p)
	}
}

func TestMoveToFlappingBrokerIsPlannedAgain(t *testing.T) {
	e := newBalancerEnv(t)
	e.do("dead brokers=3")
	e.run(testDeadMs + 2*testSettleMs)
	e.expectMove([]int32{4}, []int32{3})
	e.restart(4, 2000)
	e.expectMove([]int32{4}, []int32{3})
	for range 5 {
		e.restart(4, 2000)
	}
	e.expectMove([]int32{5}, []int32{3})
}

func TestFlappingBrokerDoesNotBlockEveningOut(t *testing.T) {
	e := newBalancerEnv(t)
	e.do("create u assign0=1 assign1=1 assign2=1 assign3=1 assign4=1 assign5=1")
	for range 10 {
		e.restart(4, 2000)
	}
	if on4, on5 := e.img.NumReplicasOn(4), e.img.NumReplicasOn(5); on4 != 0 || on5 == 0 {
		t.Errorf("the flapping broker has %d replicas, the steady one %d", on4, on5)
	}
}

func TestUnregisteredBrokerIsReplacedAfterTheTimeout(t *testing.T) {
	for _, failover := range []bool{false, true} {
		e := newBalancerEnv(t)
		e.run(1000)
		e.do("unregister 3")
		if failover {
			e.do("failover")
			e.enable()
		}
		e.run(testDeadMs)
		e.expectMove(nil, nil)
		e.run(2 * testSettleMs)
		e.expectMove([]int32{4}, []int32{3})
	}
}

func TestRunEndsOnceTheDeadBrokerIsEmpty(t *testing.T) {
	e := newBalancerEnv(t)
	e.do("dead brokers=3")
	e.run(testDeadMs + 4*testSettleMs)
	e.expectMove([]int32{4}, []int32{3})
	e.do("delete t")
	e.run(2 * testSettleMs)
	if left := e.img.Configs(image.ResourceBroker, ""); strings.Contains(fmt.Sprint(left), "weir.balancing.") {
		t.Error(left)
	}
}

package controller

import (
	"fmt"
	"testing"

	"weir/internal/common/base/meaning"
	"weir/internal/node/metadata/image"
)

// newUpgradedEnv returns a cluster whose format has stored a minimum of 1. No file sets the key, and topic t has three
// replicas.
func newUpgradedEnv(t *testing.T) *recoveryEnv {
	e := newDefaultsEnv(t)
	e.setForCluster(keyMinISR, "1")
	e.startWithoutMinimum(1, 2, 3)
	e.do(createThree)
	return e
}

func (e *recoveryEnv) startWithoutMinimum(ids ...int32) {
	for _, id := range ids {
		e.starts++
		e.do(fmt.Sprintf("register %d incarnation=%d unset-minimum", id, e.starts))
		e.do(fmt.Sprintf("heartbeat brokers=%d", id))
	}
}

// expectClusterMinimum lets the controller look at the minimum, and checks what is then stored for the cluster.
func (e *recoveryEnv) expectClusterMinimum(want string) {
	e.t.Helper()
	due := e.nowMs + raiseIntervalMs
	if next := e.core.NextTick(); e.core.mayReplaceMinimum() && next > due {
		e.t.Fatalf("the next tick is at %d, want one by %d", next, due)
	}
	e.nowMs = due
	e.apply(e.core.Tick(e.step()))
	if got := e.img.Configs(image.ResourceBroker, "")[keyMinISR]; got != want {
		e.t.Fatalf("the cluster has the minimum %q, want %q\n%s", got, want, e.out.String())
	}
}

func TestOldMinimumBecomesTheDefaultOnce(t *testing.T) {
	e := newUpgradedEnv(t)
	e.do("create single assign0=(1)", "create pair assign0=(1,2)", "create mixed assign0=(1,2,3) assign1=(1,2,3)")
	e.do("reassign mixed-1 to=(1,2)", "create own assign0=(1,2,3)", "alter topic name=own\nset min.insync.replicas=1")
	e.expectClusterMinimum(meaning.BuiltInMinISR)
	e.do("failover")
	for topic, want := range map[string]int{"t": 2, "single": 1, "pair": 1, "mixed": 1, "own": 1} {
		e.expectMinimum(topic, want)
	}
	e.setForCluster(keyMinISR, "1") // as a controller of Apache Kafka would, which stores no mark
	e.do("failover")
	e.expectClusterMinimum("1")
}

func TestChosenMinimumOfOneStays(t *testing.T) {
	for name, choose := range map[string]func(*recoveryEnv){
		"by a request":          func(e *recoveryEnv) { e.do("alter default\nset min.insync.replicas=1", "failover") },
		"in a broker's file":    func(e *recoveryEnv) { e.start(4) },
		"in a controller's":     func(e *recoveryEnv) { e.core.o.BootstrapMinISR = "" },
		"by a rule":             func(e *recoveryEnv) { e.setForCluster("weir.topic.rule.max.insync.replicas", "1") },
		"small topics may stop": func(e *recoveryEnv) { e.setForCluster("weir.topic.rule.min.insync.replicas", "2") },
	} {
		t.Run(name, func(t *testing.T) {
			e := newUpgradedEnv(t)
			e.core.o.Raise = []RaisedTopic{{Name: "other"}} // whose duty runs in any case
			choose(e)
			e.expectClusterMinimum("1")
		})
	}
}

func TestOldMinimumStaysUntilThreeBrokersCanMeetTheNewOne(t *testing.T) {
	e := newDefaultsEnv(t)
	e.setForCluster(keyMinISR, "1")
	e.startWithoutMinimum(1, 2)
	e.expectClusterMinimum("1")
	e.startWithoutMinimum(3)
	e.do(createThree, "isr t-0 isr=(1,2)")
	e.expectClusterMinimum("1")
	e.do("isr t-0 isr=(1,2,3)")
	e.expectClusterMinimum(meaning.BuiltInMinISR)
}

func TestReplacingTheOldMinimumKeepsEligibleLeaders(t *testing.T) {
	e := newDefaultsEnv(t)
	e.setForCluster(keyMinISR, "1")
	e.startWithoutMinimum(1, 2, 3, 4)
	e.do("create t assign0=(4)", "create large assign0=(1,2,3)", "dead brokers=4")
	e.expectState(image.NoLeader, nil, []int32{4})
	e.expectClusterMinimum(meaning.BuiltInMinISR)
	e.expectMinimum("t", 1)
	e.expectState(image.NoLeader, nil, []int32{4})
}

package controller

import (
	"fmt"
	"slices"
	"testing"

	"weir/internal/base/meaning"
	"weir/internal/metadata/image"
	"weir/internal/metadata/policy"
	"weir/internal/protocol/logend"
	"weir/internal/protocol/records"
)

// newDefaultsEnv returns a new cluster whose files set neither the replication factor nor the minimum.
func newDefaultsEnv(t *testing.T, brokers ...int32) *recoveryEnv {
	e := &recoveryEnv{env: newEnv(30, true), t: t, logs: map[int32]logend.Report{}}
	e.o.DefaultReplicationFactor, e.o.BootstrapMinISR, e.o.Grow = 0, meaning.BuiltInMinISR, true
	e.o.SessionTimeoutMs, e.o.Config = longMs*1000, anyKeys{}
	e.core = New(e.o)
	e.apply(e.core.Activate(e.step()))
	e.start(brokers...)
	return e
}

// anyKeys accepts every setting, and measures none for the rules.
type anyKeys struct{ rules }

func (anyKeys) Validate(image.Resource, map[string]string) error { return nil }

func (e *recoveryEnv) expectMinimum(topic string, want int) {
	e.t.Helper()
	var got int
	if _, err := fmt.Sscanf(e.core.topicConfig(e.img, topic, keyMinISR), "%d", &got); err != nil || got != want {
		e.t.Fatalf("%s has the minimum %d (%v), want %d\n%s", topic, got, err, want, e.out.String())
	}
}

func (e *recoveryEnv) expectFactor(name string, want int, wantGrowing bool) {
	e.t.Helper()
	t, _ := e.img.Topic(name)
	if got := e.first(name).Replicas; len(got) != want || e.img.IsGrowing(t.ID) != wantGrowing {
		e.t.Fatalf("%s is on %v, want %d replicas and growing=%v\n%s", name, got, want, wantGrowing, e.out.String())
	}
}

func (e *recoveryEnv) setForCluster(key, value string) {
	cluster := image.Resource{Type: image.ResourceBroker}
	e.apply(Result{Records: []records.Versioned{image.ConfigRecord(cluster, key, &value)}})
}

func TestDefaultFactorCountsRegisteredBrokers(t *testing.T) {
	e := newDefaultsEnv(t)
	for i, want := range []int{1, 2, 3, 3} {
		e.start(int32(i + 1))
		name := fmt.Sprint("t", i)
		e.do("create " + name + " rf=-1")
		e.expectFactor(name, want, want < 3)
		e.expectMinimum(name, max(want-1, 1))
	}
	e.do("dead brokers=(3,4)", "create down rf=-1")
	e.expectFactor("down", 3, false)
	e.expectMinimum("down", 2)

	e.setForCluster("weir.topic.rule.max.replicas", "2")
	if got := e.core.chooseFactor(e.img); got != 2 {
		t.Errorf("under a rule of at most two replicas, the default is %d", got)
	}
}

func TestConfiguredFactorIsExact(t *testing.T) {
	e := newDefaultsEnv(t, 1, 2, 3)
	e.core.o.DefaultReplicationFactor = 1
	e.do("create t rf=-1", "wait 60000")
	e.expectFactor("t", 1, false)
	e.core.o.DefaultReplicationFactor = 4
	e.expectOutput("create u rf=-1", "INVALID_REPLICATION_FACTOR")
}

func TestOnlyTopicsWithoutAChosenFactorGrow(t *testing.T) {
	e := newDefaultsEnv(t, 1)
	e.do("create t rf=-1", "create one rf=1", "create assigned assign0=(1)", "create resized rf=-1")
	e.do("create cancelled rf=-1", "create deleted rf=-1", "delete deleted")
	e.start(2, 3)
	e.do("reassign resized-0 to=(1,2)", "isr resized-0 isr=(1,2)", "failover", "wait 20000")
	e.expectFactor("t", 3, true)
	e.expectMinimum("t", 1)
	e.do("reassign cancelled-0 cancel", "isr t-0 isr=(1,2)")
	e.expectMinimum("t", 1)
	e.do("isr t-0 isr=(1,2,3)")
	e.expectMinimum("t", 2)
	e.do("wait 20000")
	for name, want := range map[string]int{"t": 3, "one": 1, "assigned": 1, "resized": 2, "cancelled": 1} {
		e.expectFactor(name, want, false)
	}
}

func TestGrowthSurvivesASnapshotAndIsPaced(t *testing.T) {
	e := newDefaultsEnv(t, 1)
	e.do("create t partitions=40 rf=-1", "create u partitions=40 rf=-1")
	d := image.NewDelta(image.New())
	replay(d, nil, slices.Collect[records.Versioned](e.img.Records))
	e.img = d.Image()
	e.start(2, 3)
	e.do("wait 60000")
	running := 0
	for range e.img.Reassigning() {
		running++
	}
	if running != growAtATime {
		t.Errorf("%d partitions are being copied, want %d", running, growAtATime)
	}
}

func TestBuiltInMinimumFollowsTheReplicas(t *testing.T) {
	e := newDefaultsEnv(t, 1, 2, 3, 4)
	e.do("create t assign0=(1,2,3) assign1=(1,2,3)", "reassign t-0 to=(1,2)")
	e.expectMinimum("t", 2) // partition 1 keeps its protection
	e.do("isr t-0 isr=(1)", "reassign t-1 to=(1,2)")
	e.expectMinimum("t", 1)
	if elr := e.first("t").ELR; len(elr) > 0 {
		t.Errorf("%v stay eligible, although the leader now commits without them", elr)
	}
	e.do("reassign t-1 to=(1,2,3)", "isr t-1 isr=(1,2,3)")
	e.expectMinimum("t", 1) // or partition 0 would refuse writes
	e.do("reassign t-0 to=(1,3)", "reassign t-0 to=(1,2,4)")
	e.expectMinimum("t", 1)
	e.do("isr t-0 isr=(1,2,4)")
	e.expectMinimum("t", 2)
}

func TestChosenMinimumStays(t *testing.T) {
	e := newDefaultsEnv(t, 1, 2, 3)
	e.do("create t assign0=(1,2)", "create u assign0=(1,2)", setMinISR(2), "failover")
	e.expectMinimum("t", 2)
	e.do("alter topic name=t\ndelete min.insync.replicas")
	e.expectMinimum("t", 1)
	e.do(setMinISR(1), "reassign t-0 to=(1,2,3)", "isr t-0 isr=(1,2,3)")
	e.expectMinimum("t", 1)

	e.do("alter default\nset min.insync.replicas=2", "create v assign0=(1,2)")
	e.expectMinimum("t", 1)
	e.expectMinimum("u", 2)
	e.expectMinimum("v", 2)
}

func TestRuleKeepsTheMinimumFromFalling(t *testing.T) {
	e := newDefaultsEnv(t, 1, 2)
	e.do("create t assign0=(1,2)")
	e.setForCluster(policy.MinInSyncRuleKey, "2")
	e.expectMinimum("t", 2)
}

// Removing and restoring the value would clear the ELR, and so the only replica that may lead.
func TestResettingConfigsLeavesTheBuiltInMinimum(t *testing.T) {
	e := newDefaultsEnv(t, 1, 2)
	e.do("create t assign0=(1,2)", "dead brokers=2", "dead brokers=1")
	e.do("replace t\nretention.ms=5", "alter topic name=t\ndelete min.insync.replicas")
	e.expectMinimum("t", 1)
	e.expectState(image.NoLeader, nil, []int32{1})
}

func TestInternalTopicKeepsItsOwnBuiltInMinimum(t *testing.T) {
	const name = "__transaction_state"
	e := newDefaultsEnv(t, 1, 2, 3)
	e.do("alter default\nset min.insync.replicas=1", "create "+name+" assign0=(1,2)")
	e.do("alter topic name=" + name + "\nset min.insync.replicas=" + meaning.BuiltInMinISR)
	e.expectMinimum(name, 1)
	e.do("reassign "+name+"-0 to=(1,2,3)", "isr "+name+"-0 isr=(1,2,3)")
	e.expectMinimum(name, 2)
}

func TestNewControllerAdjustsWhatAnotherHasLeft(t *testing.T) {
	e := newDefaultsEnv(t, 1, 2)
	e.do("create t assign0=(1,2)")
	d := image.NewDelta(e.img)
	topic := image.Resource{Type: image.ResourceTopic, Name: "t"}
	replay(d, nil, []records.Versioned{image.ConfigRecord(topic, keyMinISR, nil)})
	e.img = d.Image()
	e.expectMinimum("t", 2)
	e.do("failover")
	e.expectMinimum("t", 1)
}

func TestExistingClusterKeepsItsMinimum(t *testing.T) {
	for _, features := range []string{"", "no-elr"} {
		e := newRecoveryEnv(t, features)
		e.core.o.BootstrapMinISR = meaning.BuiltInMinISR
		e.do("failover", createThree)
		e.expectMinimum("t", 1)
	}
}

func TestJoiningReplicaIsNoWitness(t *testing.T) {
	e := newRecoveryEnv(t, "")
	e.do("create t assign0=(1)", setMinISR(2), "reassign t-0 to=(1,2,3)", "isr t-0 isr=(1,2)", "dead brokers=2")
	e.startFlushed(2)
	if len(e.core.soft.witnesses) > 0 {
		t.Errorf("broker 1 can commit alone, but there are witnesses: %v", e.core.soft.witnesses)
	}
}

package controller

import (
	"fmt"
	"slices"
	"testing"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/logend"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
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

func TestDefaultFactorCountsARestartingBroker(t *testing.T) {
	for _, brokers := range [][]int32{{1, 2, 3}, {1, 2, 3, 4}} {
		e := newDefaultsEnv(t, brokers...)
		b, _ := e.img.Broker(3)
		r := records.NewBrokerRegistrationChangeRecord()
		r.BrokerID, r.BrokerEpoch, r.InControlledShutdown = 3, b.Epoch, 1
		e.apply(Result{Records: []records.Versioned{{Record: &r, Version: 1}}})
		e.do("create t partitions=6 rf=-1")
		e.expectFactor("t", 3, false)
		e.expectMinimum("t", 2)
		for _, p := range e.img.PartitionsOn(3) {
			if len(brokers) > 3 || p.Replicas[0] == 3 || slices.Contains(p.ISR, 3) {
				t.Errorf("among brokers %v, the leaving one is in %+v", brokers, p)
			}
		}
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

func TestInternalTopicObeysAChosenMinimum(t *testing.T) {
	const name = "__transaction_state"
	for _, key := range []string{keyMinISR, policy.MinInSyncRuleKey} {
		e := newDefaultsEnv(t, 1, 2)
		e.do("create "+name+" assign0=(1,2)", "alter topic name="+name+"\nset min.insync.replicas=02")
		e.expectMinimum(name, 1)
		e.setForCluster(key, "2")
		e.expectMinimum(name, 2)
		e.setForCluster(key, "3") // the topic is judged again, now with the restored value
		e.expectMinimum(name, 2)
		e.setForCluster(key, "1")
		e.expectMinimum(name, 1)
	}
}

func TestMinimumFallsOnlyOnceEveryPartitionHasALeader(t *testing.T) {
	e := newDefaultsEnv(t, 1, 2, 3, 4)
	e.do("create t assign0=(1,2,3) assign1=(3,4,1)", "reassign t-0 to=(1,2)", "dead brokers=2", "dead brokers=1")
	e.do("reassign t-1 to=(3,4)", "failover")
	e.expectMinimum("t", 2)
	e.expectState(image.NoLeader, nil, []int32{1, 2})
	e.do("heartbeat brokers=2")
	e.expectMinimum("t", 1)
	e.expectState(2, []int32{2}, nil)
}

func TestBrokersDecideTheMinimumWithoutTheELR(t *testing.T) {
	e := &recoveryEnv{env: newEnv(30, false), t: t}
	e.o.BootstrapMinISR, e.o.Config = meaning.BuiltInMinISR, anyKeys{}
	e.core = New(e.o)
	e.apply(e.core.Activate(e.step()))
	e.start(1, 2)
	expectNothingStored := func() {
		t.Helper()
		cluster, topic := e.img.Configs(image.ResourceBroker, ""), e.img.Configs(image.ResourceTopic, "t")
		if cluster[keyMinISR] != "" || topic[keyMinISR] != "" {
			t.Fatalf("%v and %v override the brokers' values", cluster, topic)
		}
	}
	e.do("create t assign0=(1,2)")
	expectNothingStored()

	e = newDefaultsEnv(t, 1, 2)
	e.do("create t assign0=(1,2)")
	e.expectMinimum("t", 1)
	e.apply(Result{Records: []records.Versioned{{Record: &records.FeatureLevelRecord{Name: image.FeatureELR}}}})
	e.expectMinimum("t", 2)
	e.do("alter default\ndelete min.insync.replicas")
	expectNothingStored()
}

func TestRedirectedMoveRefusesNoWrite(t *testing.T) {
	for _, x := range []struct {
		from, first, second        string
		replicas, adding, removing []int32
	}{
		{"(1)", "(1,2)", "(1,3)", []int32{1, 3}, []int32{3}, nil},
		{"(1)", "(1,2)", "(1,2,3)", []int32{1, 2, 3}, []int32{2, 3}, nil},
		{"(1)", "(1,2,3)", "(1,2)", []int32{1, 2}, []int32{2}, nil},
		{"(1)", "(2)", "(3)", []int32{3, 1}, []int32{3}, []int32{1}},
		{"(1,4)", "(1,2)", "(1,3)", []int32{1, 3, 2, 4}, []int32{3}, []int32{2, 4}}, // no write is at stake
	} {
		e := newDefaultsEnv(t, 1, 2, 3, 4)
		e.do("create t assign0="+x.from, setMinISR(2), "reassign t-0 to="+x.first, "reassign t-0 to="+x.second)
		p := e.first("t")
		if fmt.Sprint(p.Replicas, p.Adding, p.Removing) != fmt.Sprint(x.replicas, x.adding, x.removing) {
			t.Errorf("%+v: got %+v", x, p)
		}
	}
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

package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weir/internal/common/config"
	"weir/internal/common/protocol/logend"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
)

const (
	twoRacks  = "alter broker\nset weir.min.insync.racks=2"
	strictOn  = "alter broker\nset weir.min.insync.racks.strict=true"
	strictOff = "alter broker\nset weir.min.insync.racks.strict=false"
)

// newSitesEnv starts a broker in each of the given racks, from id 1 on. A space stands for no rack.
func newSitesEnv(t *testing.T, sites string) *recoveryEnv {
	e := &recoveryEnv{env: newEnv(30, true), t: t, logs: map[int32]logend.Report{}}
	e.do("cluster unclean=300000 raise=internal")
	for i, site := range sites {
		e.do(strings.TrimSuffix(fmt.Sprintf("register %d weir rack=%c", i+1, site), " rack= "), fmt.Sprintf("heartbeat brokers=%d", i+1))
	}
	e.core.o.Config = rulesWithRacks{}
	e.expectOutput(twoRacks, "NONE")
	return e
}

func (e *recoveryEnv) first(name string) *image.Partition {
	topic, _ := e.img.Topic(name)
	p, _ := topic.Partition(0)
	return p
}

func (e *recoveryEnv) expectState(leader int32, isr, elr []int32) {
	e.t.Helper()
	if p := e.first("t"); p.Leader != leader || !slices.Equal(p.ISR, isr) || !slices.Equal(p.ELR, elr) {
		e.t.Fatalf("leader %d, ISR %v, ELR %v; want %d, %v, %v\n%s", p.Leader, p.ISR, p.ELR, leader, isr, elr, &e.out)
	}
}

func (e *recoveryEnv) expectOutput(command, want string) {
	e.t.Helper()
	e.out.Reset()
	if e.do(command); !strings.Contains(e.out.String(), want) {
		e.t.Fatalf("%s: want %q in\n%s", command, want, &e.out)
	}
}

const createStretched = "create t assign0=(1,2,3,4)\nmin.insync.replicas=2"

func TestOnlyTheControllerRemovesASite(t *testing.T) {
	e := newSitesEnv(t, "aabb")
	e.do(createStretched)
	e.expectOutput("isr t-0 isr=(1,2)", "INELIGIBLE_REPLICA")
	e.declareSilent(e.nowMs, 3, 4)
	e.expectFenced(3, 4)
	e.expectState(1, []int32{1, 2}, nil)
}

func TestSiteThatIsBehindIsNeverElected(t *testing.T) {
	e := newSitesEnv(t, "aabb")
	e.do(createStretched, "dead brokers=(3,4)", "heartbeat brokers=(3,4)", "dead brokers=(2,1)")
	e.holds(3, 0, 10)
	e.holds(4, 0, 10)
	e.expect(60_000, image.NoLeader)
	e.do("heartbeat brokers=2")
	e.expectState(2, []int32{2}, []int32{1})
}

func TestStrictRuleKeepsACutSiteEligible(t *testing.T) {
	e := newSitesEnv(t, "aabb")
	e.do(strictOn, createStretched)
	e.declareSilent(e.nowMs, 3, 4)
	e.expectFenced(3)
	e.do("dead brokers=4")
	e.expectState(1, []int32{1, 2}, []int32{4})
	e.do("dead brokers=(2,1)", "heartbeat brokers=(3,4)")
	e.expectState(4, []int32{4}, []int32{1, 2})
	e.do("isr t-0 isr=(3,4)")
	e.expectState(4, []int32{3, 4}, []int32{1, 2})
	e.do(strictOff) // writes resume without them
	e.expectState(4, []int32{3, 4}, nil)
}

func TestLeaderThatIgnoresTheRuleLeavesNoSiteEligible(t *testing.T) {
	e := newSitesEnv(t, "aabb")
	e.do(strictOn, "register 5 rack=a", "heartbeat brokers=5", "create t assign0=(5,1,3)\nmin.insync.replicas=2", "dead brokers=3")
	e.expectState(5, []int32{5, 1}, nil)
	e.expectOutput(twoRacks, "Broker 5 is Apache Kafka")
}

func TestReassignmentWaitsForASecondRack(t *testing.T) {
	e := newSitesEnv(t, "aabba")
	e.do("create t assign0=(1,3,4)", "isr t-0 isr=(1,3)", "reassign t-0 to=(1,2,4)", "isr t-0 isr=(1,2,3)")
	e.expectState(1, []int32{1, 2, 3}, nil)
	e.do("isr t-0 isr=(1,2,3,4)")
	e.expectState(1, []int32{1, 2, 4}, nil)
}

func TestRefusalsAboutRacks(t *testing.T) {
	e := newSitesEnv(t, "aab ")
	e.expectOutput("alter broker\nset weir.min.insync.racks=3", "the brokers are in 2")
	e.expectOutput("alter broker name=1\nset weir.min.insync.racks=2", "--entity-default")
	e.expectOutput("create t assign0=(1,2)", "t: NONE")
	e.do(strictOn)
	for _, command := range []string{"create u rf=1", "create u assign0=(1,2,4)", "reassign t-0 to=(1,4)"} {
		e.expectOutput(command, "are in 1 rack(s)")
	}
}

func TestTopicIsPlacedInASiteThatIsDown(t *testing.T) {
	e := newSitesEnv(t, "aaaabb ")
	e.do("dead brokers=(5,6)", "create t partitions=8 rf=4")
	topic, _ := e.img.Topic("t")
	for _, p := range topic.Partitions() {
		if n, _ := racks.Of(e.img).Survivors(p.Replicas); n != 2 || len(p.ISR) != 2 {
			t.Errorf("replicas %v, ISR %v", p.Replicas, p.ISR)
		}
	}
}

func TestInternalTopicsOutliveASite(t *testing.T) {
	for _, c := range []struct {
		sites, assigned string
		created, raised int
	}{
		{"aabb", "1", 4, 4}, {"aabb", "(1,2,3)", 4, 4}, {"aaabb", "(1,2,3)", 4, 5}, {"abcc", "1", 3, 3}, {"aabbc", "(1,3,5)", 3, 3}, {"ab", "1", 2, 2},
	} {
		e := newSitesEnv(t, c.sites)
		e.do("create internal assign0=" + c.assigned)
		for range 4 {
			for b := range e.img.Brokers() {
				e.do(fmt.Sprintf("heartbeat brokers=%d", b.ID))
			}
			e.do("wait 5000")
		}
		replicas := e.first("internal").Replicas
		survivors, _ := racks.Of(e.img).Survivors(replicas)
		if created := racks.InternalReplicas(e.img); created != c.created || len(replicas) != c.raised || survivors < min(2, len(c.sites)-1) {
			t.Errorf("%+v: created with %d replicas, raised to %v", c, created, replicas)
		}
	}
}

// rulesWithRacks accepts the keys about racks, and has a value for weir.min.insync.racks in the file.
type rulesWithRacks struct {
	rules
	inFile string
}

func (r rulesWithRacks) Validate(res image.Resource, values map[string]string) error {
	if res.Type == image.ResourceBroker {
		return nil
	}
	return r.rules.Validate(res, values)
}

func (r rulesWithRacks) Default(res image.Resource, key string) string {
	if key == config.KeyMinRacks {
		return r.inFile
	}
	return r.rules.Default(res, key)
}

func TestRuleInTheControllersFileIsStored(t *testing.T) {
	e := newRecoveryEnv(t, "")
	e.core.o.Config = rulesWithRacks{inFile: "2"}
	if e.do("wait 1"); racks.Of(e.img).Min != 2 {
		t.Fatal("the rule is off")
	}
	e.do("alter broker\nset weir.min.insync.racks=1")
	if e.apply(e.core.Tick(e.step())); racks.Of(e.img).On() {
		t.Fatal("the file overrides the cluster's value")
	}
}

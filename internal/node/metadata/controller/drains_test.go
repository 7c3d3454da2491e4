package controller

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
)

const (
	drainFirst  = "alter broker\nset weir.drain.1=manual"
	returnFirst = "alter broker\ndelete weir.drain.1"
	firstLeaves = "heartbeat brokers=1 avoid"
)

// newDrainEnv has four brokers that obey drains, or one in each of the given racks.
func newDrainEnv(t *testing.T, racks ...string) *recoveryEnv {
	e := &recoveryEnv{env: newEnv(30, true), t: t}
	e.o.RecoveredAfterMs = 30_000
	e.core = New(e.o)
	e.apply(e.core.Activate(e.step()))
	for id := 1; id <= cmp.Or(len(racks), 4); id++ {
		register := fmt.Sprintf("register %d drains", id)
		if len(racks) > 0 {
			register += " weir rack=" + racks[id-1]
		}
		e.do(register, fmt.Sprintf("heartbeat brokers=%d", id))
	}
	return e
}

func (e *recoveryEnv) expectDrained(want ...int32) {
	e.t.Helper()
	if got := sorted.Keys(e.img.Drains()); !slices.Equal(got, want) {
		e.t.Fatalf("drained: %v, want %v\n%s", got, want, &e.out)
	}
}

func TestWhoLeadsBesideADrainedBroker(t *testing.T) {
	const led, followed = "create t assign0=(1,2)", "create t assign0=(2,1,3)"
	for name, c := range map[string]struct {
		steps  []string
		leader int32
	}{
		"it leads until it is ready":    {[]string{led, drainFirst, "heartbeat brokers=(1,2)"}, 1},
		"also under a new controller":   {[]string{led, drainFirst, "failover", "heartbeat brokers=(2,1)"}, 1},
		"it is ready":                   {[]string{led, drainFirst, firstLeaves}, 2},
		"its successor is yet unheard":  {[]string{led, drainFirst, "failover", firstLeaves}, 2},
		"a new topic":                   {[]string{drainFirst, led}, 2},
		"a failover":                    {[]string{followed, drainFirst, "dead brokers=2"}, 3},
		"a failover without heartbeats": {[]string{followed, drainFirst, "failover", "dead brokers=2"}, 3},
		"a requested election":          {[]string{drainFirst, led, "elect preferred t-0"}, 2},
		"an election after its return":  {[]string{drainFirst, led, returnFirst, "elect preferred t-0"}, 1},
		"the only replica":              {[]string{"create t assign0=1", drainFirst, firstLeaves}, 1},
		"the last in sync":              {[]string{drainFirst, led, firstLeaves, "dead brokers=2"}, 1},
		"a move to it": {
			[]string{"create t assign0=2", drainFirst, firstLeaves, "reassign t-0 to=1", "isr t-0 isr=(2,1)"}, 1,
		},
		"all are drained": {
			[]string{led, drainFirst, "alter broker\nset weir.drain.2=manual", firstLeaves}, 1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := newDrainEnv(t)
			e.do(c.steps...)
			e.expect(0, c.leader)
		})
	}
}

func TestNewReplicasAvoidADrainedBroker(t *testing.T) {
	e := newDrainEnv(t)
	e.do(drainFirst, "create t partitions=30 rf=3", "create all partitions=8 rf=4")
	if got := e.img.NumReplicasOn(1); got != 8 || isLeader(e.img, 1) {
		t.Errorf("broker 1 has %d replicas, want 8; it leads: %t", got, isLeader(e.img, 1))
	}
}

func TestNewPartitionsKeepTheirRacksDuringADrain(t *testing.T) {
	for name, c := range map[string]struct {
		racks          string
		factor, onLast int
	}{
		"the only broker of its rack": {"a a b b c", 3, 12},
		"its rack has another":        {"a a b b c c", 3, 0},
		"other racks suffice":         {"a a b b c", 2, 0},
	} {
		racks := strings.Fields(c.racks)
		e, last := newDrainEnv(t, racks...), int32(len(racks))
		e.setDrain(last, new("manual"))
		e.do(fmt.Sprintf("create t partitions=6 rf=%d", c.factor), "partitions t count=12")
		topic, _ := e.img.Topic("t")
		for _, p := range topic.Partitions() {
			spanned := map[string]bool{}
			for _, id := range p.Replicas {
				spanned[racks[id-1]] = true
			}
			if len(spanned) != c.factor || p.Leader == last || p.Replicas[0] == last {
				t.Errorf("%s: broker %d leads the replicas %v", name, p.Leader, p.Replicas)
			}
		}
		if got := e.img.NumReplicasOn(last); got != c.onLast || topic.NumPartitions() != 12 {
			t.Errorf("%s: the drained broker has %d of %d partitions", name, got, topic.NumPartitions())
		}
	}
}

func TestBadDrainsAreRefused(t *testing.T) {
	for steps, want := range map[string]string{
		"alter broker\nset weir.drain.9=manual":                              "No broker with id 9",
		"alter broker\nset weir.drain.1=automatic":                           `only be set to "manual"`,
		"alter broker\nappend weir.drain.1=manual":                           `only be set to "manual"`,
		"alter broker\nset weir.drain.one=manual":                            "a broker's id",
		"alter broker\nset weir.drain.1=manual\nset min.insync.replicas=2":   "nothing else",
		"alter broker name=1\nset weir.drain.1=manual":                       "use weir drain",
		"register 5;" + drainFirst:                                           "Nodes [5] run Apache Kafka",
		"alter broker\nset weir.drain.1=manual\nset weir.drain.9=manual":     "No broker with id 9",
		"alter broker validate-only\nset weir.drain.1=manual\nset weir.x=on": "nothing else",
	} {
		e := newDrainEnv(t)
		e.do(strings.Split(steps, ";")...)
		e.expectDrained()
		if !strings.Contains(e.out.String(), want) {
			t.Errorf("%q does not lead to %q:\n%s", steps, want, &e.out)
		}
	}
}

func TestDrainLastsUntilItIsEnded(t *testing.T) {
	e := newDrainEnv(t)
	e.do(drainFirst, "dead brokers=1", "register 1 drains incarnation=2", "failover")
	e.passSeconds(100, "heartbeat brokers=(1,2,3,4)")
	e.expectDrained(1)
	e.do("register 5", returnFirst, returnFirst) // an older node prevents no return
	e.expectDrained()
	e.do("unregister 5", drainFirst)
	e.expectDrained(1)
	e.do("unregister 1")
	e.expectDrained()
}

// Otherwise a drain would make the next failover wait for the session timeout.
func TestSilentBrokerIsFencedIfADrainedOneCanStepIn(t *testing.T) {
	for name, c := range map[string]struct {
		steps  []string
		silent []int32
		fenced []int32
	}{
		"it can":                   {[]string{drainFirst}, []int32{2}, []int32{2}},
		"it merely lags":           {nil, []int32{2}, nil},
		"it is silent too":         {[]string{drainFirst}, []int32{2, 1}, []int32{1}},
		"its leader finds it slow": {[]string{drainFirst, "heartbeat brokers=2 slow=1"}, []int32{2}, nil},
		"its leader finds it busy": {[]string{drainFirst, "heartbeat brokers=2 busy=1"}, []int32{2}, nil},
		"only another leader does": {[]string{drainFirst, "heartbeat brokers=4 slow=1"}, []int32{2}, []int32{2}},
		"it is already dead":       {[]string{drainFirst, "dead brokers=1"}, []int32{2}, []int32{1}},
	} {
		t.Run(name, func(t *testing.T) {
			e := newDrainEnv(t)
			e.do("create t assign0=(2,3,1)", "alter topic name=t\nset min.insync.replicas=2", "isr t-0 isr=(2,3)")
			e.do(c.steps...)
			e.declareSilent(e.nowMs, c.silent...)
			e.expectFenced(c.fenced...)
		})
	}
}

// setDrain stores a drain directly, because the brokers of the other tests do not list the feature.
func (e *recoveryEnv) setDrain(id int32, value *string) {
	e.apply(Result{Records: []records.Versioned{drainRecord(id, value)}})
}

func TestDeadBrokersReplicasAvoidADrainedBroker(t *testing.T) {
	for drained, other := range map[int32]int32{4: 5, 5: 4} {
		e := newBalancerEnv(t)
		e.setDrain(drained, new("manual"))
		e.do("dead brokers=3")
		e.run(testDeadMs + testSettleMs + 5000)
		e.expectMove([]int32{other}, []int32{3})
	}
}

func TestEveningOutWaitsForTheEndOfADrain(t *testing.T) {
	e := newBalancerEnv(t)
	e.do("create u assign0=(1,2) assign1=(1,2) assign2=(1,2) assign3=(1,2)")
	e.setDrain(5, new("manual"))
	e.run(5 * testSettleMs)
	if got := e.img.NumReplicasOn(4); got > 0 {
		t.Fatalf("%d replicas have moved during the drain", got)
	}
	e.setDrain(5, nil)
	e.run(2 * testSettleMs)
	if e.img.NumReplicasOn(4) == 0 {
		t.Error("no replica has moved after the drain")
	}
}

func TestInternalTopicsDoNotGrowOntoADrainedBroker(t *testing.T) {
	e := newRecoveryEnv(t, "raise=t")
	e.setDrain(3, new("manual"))
	e.do("create t assign0=1")
	e.expect(60_000, 1)
	if e.img.NumReplicasOn(2) != 1 || e.img.NumReplicasOn(3) != 0 {
		t.Errorf("broker 2 has %d replicas, and broker 3 has %d", e.img.NumReplicasOn(2), e.img.NumReplicasOn(3))
	}
}

func TestBrokerIsRejoiningFromTheEndOfItsDrainUntilItIsInSync(t *testing.T) {
	const beat, firstIsBack, secondIsBack = "heartbeat brokers=1", "isr t-0 isr=(2,3,1)", "isr t-1 isr=(2,3,1)"
	secondDirFails := []string{
		returnFirst, "dead brokers=1", "register 1 drains dirs=2 incarnation=2", beat,
		"assign t-1 broker=1 dir=2", "heartbeat brokers=1 offline=2",
	}
	for name, c := range map[string]struct {
		steps       []string
		isRejoining bool
	}{
		"still drained":      {[]string{beat}, false},
		"in no ISR":          {[]string{returnFirst, beat}, true},
		"in one of two":      {[]string{returnFirst, firstIsBack, beat}, true},
		"in both":            {[]string{returnFirst, firstIsBack, secondIsBack, beat}, false},
		"in both all along":  {[]string{firstIsBack, secondIsBack, returnFirst}, false},
		"one is offline":     {slices.Concat(secondDirFails, []string{firstIsBack, beat}), false},
		"and the other lags": {slices.Concat(secondDirFails, []string{beat}), true},
		"a move to it runs": {
			[]string{returnFirst, "create u assign0=2", "reassign u-0 to=(2,1)", firstIsBack, secondIsBack, beat},
			false,
		},
		"after restarts": {
			[]string{returnFirst, "dead brokers=1", "register 1 drains incarnation=2", "failover", beat, beat}, true,
		},
		"unregistered":               {[]string{returnFirst, "unregister 1"}, false},
		"unregistered while drained": {[]string{"unregister 1"}, false},
		"set by a client":            {[]string{"alter broker\nset weir.rejoining.1=true"}, false},
	} {
		e := newDrainEnv(t)
		e.do("create t assign0=(2,3,1) assign1=(2,3,1)", drainFirst, "isr t-0 isr=(2,3)", "isr t-1 isr=(2,3)")
		e.do(c.steps...)
		if got := e.img.IsRejoining(1); got != c.isRejoining {
			t.Errorf("%s: rejoining is %t\n%s", name, got, &e.out)
		}
	}
}

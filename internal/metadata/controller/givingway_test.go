package controller

import (
	"slices"
	"testing"
)

func TestLeadershipWaitsWhileABrokerLacksKeys(t *testing.T) {
	for event, waitMs := range map[string]int64{
		"heartbeat brokers=1":           11_000,
		"heartbeat brokers=(3,2) avoid": 300_000, // the others are no better
		"dead brokers=(2,3)":            0,
	} {
		t.Run(event, func(t *testing.T) {
			e := newRecoveryEnv(t, "")
			e.do("create t assign0=(1,2,3)", "dead brokers=1")
			e.do("register 1 incarnation=9", "heartbeat brokers=1 avoid", "isr t-0 isr=(1,2,3)")
			e.expect(e.o.RebalanceIntervalMs+1000, 2)
			e.do(event)
			e.expect(waitMs, 1)
		})
	}
}

func TestWhoLeadsBesideABrokerWithoutKeys(t *testing.T) {
	const (
		lack    = "heartbeat brokers=1 avoid"
		allLack = "heartbeat brokers=(1,2,3) avoid"
		move    = "reassign t-0 to=1"
		copied  = "isr t-0 isr=(2,1)"
	)
	for name, c := range map[string]struct {
		steps  []string
		leader int32
		isr    []int32
	}{
		"a new topic":          {[]string{lack, "create t assign0=(1,2)"}, 2, []int32{1, 2}},
		"a failover":           {[]string{lack, "create t assign0=(2,1,3)", "dead brokers=2"}, 3, []int32{1, 3}},
		"a requested election": {[]string{lack, "create t assign0=(1,2)", "elect preferred t-0"}, 2, []int32{1, 2}},
		"it leads already":     {[]string{"create t assign0=(1,2)", lack}, 2, []int32{1, 2}},
		"a move of the leader": {[]string{lack, "create t assign0=(2,1,3)", "reassign t-0 to=(1,3)"}, 3, []int32{1, 3}},
		"a move to it waits":   {[]string{lack, "create t assign0=2", move, copied, lack}, 2, []int32{2, 1}},
		"the move ends with the keys": {
			[]string{lack, "create t assign0=2", move, copied, "heartbeat brokers=1"}, 1, []int32{1},
		},
		"the move ends under a new controller": {
			[]string{lack, "create t assign0=2", move, copied, "failover", "heartbeat brokers=1"}, 1, []int32{1},
		},
		"the move ends with its source": {
			[]string{lack, "create t assign0=2", move, copied, "dead brokers=2"}, 1, []int32{1},
		},
		"the only replica": {[]string{lack, "create t assign0=1", lack}, 1, []int32{1}},
		"the last in sync": {[]string{lack, "create t assign0=(2,1)", "dead brokers=2", lack}, 1, []int32{1}},
		"a replica with keys catches up": {
			[]string{"create t assign0=(1,2)", "isr t-0 isr=1", lack, "isr t-0 isr=(1,2)", lack}, 2, []int32{1, 2},
		},
		"all lack keys":          {[]string{allLack, "create t assign0=(1,2)", allLack}, 1, []int32{1, 2}},
		"a move while all do":    {[]string{allLack, "create t assign0=2", move, copied}, 1, []int32{1}},
		"others are yet unheard": {[]string{allLack, "create t assign0=(1,2)", "failover", allLack}, 1, []int32{1, 2}},
	} {
		t.Run(name, func(t *testing.T) {
			e := newRecoveryEnv(t, "")
			e.do(c.steps...)
			topic, _ := e.img.Topic("t")
			if p, _ := topic.Partition(0); p.Leader != c.leader || !slices.Equal(p.ISR, c.isr) {
				t.Errorf("got %+v, want the leader %d and the ISR %v\n%s", p, c.leader, c.isr, e.out.String())
			}
		})
	}
}

func TestNewReplicasAvoidABrokerWithoutKeys(t *testing.T) {
	for name, c := range map[string]struct {
		keyless, factor string
		replicas        int // on broker 1
	}{
		"others suffice": {"1", "1", 0},
		"it is needed":   {"1", "3", 30},
		"all lack keys":  {"(1,2,3)", "1", 10},
	} {
		t.Run(name, func(t *testing.T) {
			e := newRecoveryEnv(t, "")
			e.do("heartbeat avoid brokers="+c.keyless, "create t partitions=30 rf="+c.factor)
			if got := e.img.NumReplicasOn(1); got != c.replicas || isLeader(e.img, 1) != (c.keyless != "1") {
				t.Errorf("broker 1 has %d replicas, want %d; it leads: %t", got, c.replicas, isLeader(e.img, 1))
			}
		})
	}
}

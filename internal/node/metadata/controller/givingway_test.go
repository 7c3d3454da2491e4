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
		"a successor gets its keys": {
			[]string{allLack, "create t assign0=(1,2)", allLack, "heartbeat brokers=2", lack}, 2, []int32{1, 2},
		},
		"a new controller hears the leader first": {
			[]string{allLack, "create t assign0=(1,2)", "failover", lack, "heartbeat brokers=2", lack},
			2, []int32{1, 2},
		},
		"a new controller hears the successor first": {
			[]string{allLack, "create t assign0=(1,2)", "failover", "heartbeat brokers=2", lack}, 2, []int32{1, 2},
		},
		"the move ends beside other partitions": {
			[]string{
				lack, "create u assign0=(2,1) assign1=(3,1)", "create t assign0=2", move, copied, "failover",
				"heartbeat brokers=1",
			}, 1, []int32{1},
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

func TestWillingBrokerIsReviewedOnlyWhereThatCanMatter(t *testing.T) {
	const lack = "heartbeat brokers=1 avoid"
	for name, c := range map[string]struct {
		steps  []string
		visits int
	}{
		"all are willing":                  {[]string{"failover"}, 0},
		"a move":                           {[]string{"reassign t-1 to=(3,2)", "failover"}, 1},
		"an unwilling broker has given up": {[]string{lack, "failover", lack}, 0},
		"it leads only alone":              {[]string{"create u assign0=1", lack, "failover", lack}, 0},
		"it awaits a successor":            {[]string{"failover", lack}, 0},
		"it has just found one":            {[]string{"heartbeat brokers=2", lack}, 0},
		"it has become willing":            {[]string{"failover", lack, "heartbeat brokers=1"}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			e := newRecoveryEnv(t, "")
			e.do("create t assign0=(1,2) assign1=(2,1) assign2=(3,2)")
			e.do(c.steps...)
			visits := 0
			for range e.core.chooseReviewed(e.img, 2) {
				visits++
			}
			if visits != c.visits {
				t.Errorf("%d partitions are visited, want %d\n%s", visits, c.visits, e.out.String())
			}
		})
	}
}

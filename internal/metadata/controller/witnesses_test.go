package controller

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/protocol/logend"
	"weir/internal/protocol/records"
)

// startFlushed brings up brokers that had flushed every record.
func (e *recoveryEnv) startFlushed(ids ...int32) {
	for _, id := range ids {
		e.starts++
		e.do(fmt.Sprintf("register %d incarnation=%d flushed", id, e.starts), fmt.Sprintf("heartbeat brokers=%d", id))
	}
}

func (e *recoveryEnv) setELR(level int16) {
	r := records.NewFeatureLevelRecord()
	r.Name, r.FeatureLevel = "eligible.leader.replicas.version", level
	e.apply(Result{Records: []records.Versioned{{Record: &r}}})
}

func setMinISR(n int) string { return fmt.Sprintf("alter topic name=t\nset min.insync.replicas=%d", n) }

func TestTwoFlushedReplicasRecover(t *testing.T) {
	for _, order := range [][]int32{{1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}} {
		for _, returnAtOnce := range []bool{false, true} {
			for best := int32(1); best <= 2; best++ {
				t.Run(fmt.Sprint(order, returnAtOnce, best), func(t *testing.T) {
					e := newRecoveryEnv(t, "")
					e.do(createThree, setMinISR(2))
					e.holds(best, 0, 20)
					e.holds(3-best, 0, 10)
					for _, id := range order {
						e.do(fmt.Sprintf("dead brokers=%d", id))
						if returnAtOnce && id != 3 {
							e.startFlushed(id)
						}
					}
					if !returnAtOnce {
						e.startFlushed(1, 2)
					}
					e.expect(e.o.SessionTimeoutMs-1, -1)
					e.expect(recoveryCheckMs, best)
				})
			}
		}
	}
}

func TestRecoveryWaitsWithoutAWitness(t *testing.T) {
	// Broker 1 leaves first, so only 2 can be a witness. Broker 3 leads until the end.
	for name, c := range map[string]struct {
		features      string
		before, after []string // the return of brokers 1 and 2
		change        func(e *recoveryEnv)
		unflushed     bool
	}{
		"not flushed":     {unflushed: true},
		"no ELR":          {features: "no-elr"},
		"minimum of one":  {before: []string{setMinISR(1)}},
		"minimum raised":  {before: []string{setMinISR(1), "isr t-0 isr=(1,3)", "dead brokers=1", setMinISR(2)}},
		"minimum lowered": {after: []string{setMinISR(1), setMinISR(2)}},
		"later commits": {
			after:  []string{"isr t-0 isr=(1,3)", "dead brokers=1"},
			change: func(e *recoveryEnv) { e.start(1) },
		},
		"reassigned":     {after: []string{"reassign t-0 to=(1,3)", "reassign t-0 to=(1,2,3)"}},
		"new controller": {after: []string{"failover"}},
		"alone":          {after: []string{"dead brokers=1"}},
		"wiped later":    {after: []string{"dead brokers=2"}, change: func(e *recoveryEnv) { e.start(2) }},
		"empty witness":  {change: func(e *recoveryEnv) { e.holds(2, -1, 0) }},
		"damaged witness": {change: func(e *recoveryEnv) {
			e.logs[2] = logend.Report{Err: kerr.KafkaStorageError, Damaged: true}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			e := newRecoveryEnv(t, c.features)
			e.do(createThree, setMinISR(2))
			e.do(c.before...)
			e.do("dead brokers=1", "dead brokers=2")
			e.holds(1, 0, 10)
			e.holds(2, 0, 10)
			e.startFlushed(1)
			if c.unflushed {
				e.start(2)
			} else {
				e.startFlushed(2)
			}
			e.do(c.after...)
			if c.change != nil {
				c.change(e)
			}
			e.do("dead brokers=3")
			e.expect(longMs, -1)
		})
	}
}

func TestWitnessDoesNotPassOverALiveReplica(t *testing.T) {
	e := newRecoveryEnv(t, "")
	e.do(createThree, setMinISR(2), killAll)
	e.holds(1, 0, 10)
	e.holds(2, 0, 10)
	e.logs[3] = logend.Report{Err: kerr.RequestTimedOut}
	e.startFlushed(1, 2, 3)
	e.expect(longMs, -1)
	e.holds(3, 0, 20)
	e.expect(recoveryCheckMs, 3)
}

func TestWitnessCountsOnlyForTheTopicsThatItHadFlushed(t *testing.T) {
	for topics, leader := range map[string]int32{"except:u": 1, "only:t": 1, "except:t": -1, "only:u": -1} {
		t.Run(topics, func(t *testing.T) {
			e := newRecoveryEnv(t, "")
			e.do(createThree, setMinISR(2), "dead brokers=1", "dead brokers=2", "dead brokers=3")
			if leader > 0 { // a change during the outage says nothing about the records
				e.do("alter topic name=t\nset flush.messages=1000")
			}
			e.holds(1, 0, 20)
			e.holds(2, 0, 10)
			for id := 1; id <= 2; id++ {
				e.do(fmt.Sprintf("register %d incarnation=%d flushed-topics=%s", id, 100+id, topics))
				e.do(fmt.Sprintf("heartbeat brokers=%d", id))
			}
			e.expect(longMs, leader)
		})
	}
}

func TestElectionIsWitnessedOnlyWithTheReportOfAWitness(t *testing.T) {
	// Broker 1 has the best log. It leaves first, so the others could commit without it.
	for name, c := range map[string]struct {
		features string
		outage   func(e *recoveryEnv)
		want     int
	}{
		"nobody flushed": {outage: func(e *recoveryEnv) { e.start(2, 3) }},
		"witness":        {outage: func(e *recoveryEnv) { e.startFlushed(2); e.start(3) }, want: 1},
		"last leader":    {outage: func(e *recoveryEnv) { e.start(2); e.startFlushed(3) }, want: 1},
		"no ELR":         {outage: func(e *recoveryEnv) { e.startFlushed(2, 3) }, features: "no-elr"},
		"empty witness":  {outage: func(e *recoveryEnv) { e.holds(2, -1, 0); e.startFlushed(2); e.start(3) }},
		"ELR on later": {outage: func(e *recoveryEnv) {
			e.setELR(0)
			e.startFlushed(2)
			e.setELR(1)
			e.start(3)
		}},
		"ELR off later": {outage: func(e *recoveryEnv) { e.startFlushed(2); e.setELR(0); e.start(3) }},
		"silent witness": {outage: func(e *recoveryEnv) {
			delete(e.logs, 2)
			e.startFlushed(2)
			e.start(3)
			e.do(allowUnclean)
		}},
		"witness is down again": {outage: func(e *recoveryEnv) {
			e.startFlushed(2)
			e.do("dead brokers=2", allowUnclean)
			e.start(3)
		}},
		"witness has crashed again": {outage: func(e *recoveryEnv) {
			e.startFlushed(2)
			e.do("dead brokers=2")
			e.start(2, 3)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			e := newRecoveryEnv(t, c.features)
			e.do(createThree, setMinISR(2), "dead brokers=1", "dead brokers=2", "dead brokers=3")
			e.holds(1, 0, 20)
			e.holds(2, 0, 10)
			e.holds(3, 0, 10)
			e.startFlushed(1)
			c.outage(e)
			e.expect(longMs, 1)
			if e.witnessed != c.want {
				t.Errorf("%d elections are witnessed, want %d", e.witnessed, c.want)
			}
		})
	}
}

// A leader with two old replicas commits with two copies, whatever the minimum is for the new ones.
func TestReplicaIsNoWitnessIfAJoiningOneCanCommitInItsPlace(t *testing.T) {
	for isr, want := range map[string]int{"(1,2)": 1, "(1,2,3)": 0} {
		t.Run(isr, func(t *testing.T) {
			e := newRecoveryEnv(t, "")
			e.start(4)
			e.do("create t assign0=(1,2)", setMinISR(3), "reassign t-0 to=(1,2,3,4)", "isr t-0 isr="+isr)
			e.do("dead brokers=2")
			e.startFlushed(2)
			e.do("dead brokers=3", "dead brokers=1")
			for id := int32(1); id <= 4; id++ {
				e.holds(id, 0, int64(10-id))
			}
			e.start(1, 3)
			e.expect(longMs, 1)
			if e.witnessed != want {
				t.Errorf("%d elections are witnessed, want %d", e.witnessed, want)
			}
		})
	}
}

func TestMemberOfTheISRIsAWitnessOnlyIfTheOthersCannotCommit(t *testing.T) {
	for minimum, want := range map[int]int{2: 0, 3: 1} {
		e := newRecoveryEnv(t, "")
		e.do(createThree, setMinISR(minimum))
		e.nowMs += e.o.SessionTimeoutMs + 1 // the broker returns before a tick has removed it from the ISR
		e.startFlushed(1)
		e.do("dead brokers=2", "dead brokers=3")
		for id := int32(1); id <= 3; id++ {
			e.holds(id, 0, int64(10+id))
		}
		e.start(2, 3)
		e.expect(longMs, 3)
		if e.witnessed != want {
			t.Errorf("with a minimum of %d, %d elections are witnessed", minimum, e.witnessed)
		}
	}
}

func TestWitnessDoesNotPassOverAStartingBroker(t *testing.T) {
	e := newRecoveryEnv(t, "")
	e.do(createThree, setMinISR(2), killAll)
	e.holds(1, 0, 10)
	e.holds(2, 0, 10)
	e.holds(3, 0, 20)
	e.startFlushed(1, 2)
	e.expect(e.o.SessionTimeoutMs-1, -1)
	e.do("register 3 incarnation=100")
	e.expect(recoveryCheckMs, -1)
	e.do("heartbeat brokers=3")
	e.expect(recoveryCheckMs, 3)
}

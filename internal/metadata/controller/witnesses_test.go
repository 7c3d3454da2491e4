package controller

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/protocol/logend"
)

// startFlushed brings up brokers that had flushed every record.
func (e *recoveryEnv) startFlushed(ids ...int32) {
	for _, id := range ids {
		e.starts++
		e.do(fmt.Sprintf("register %d incarnation=%d flushed", id, e.starts), fmt.Sprintf("heartbeat brokers=%d", id))
	}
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

package controller

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/logend"
)

// startFlushed brings up brokers that had flushed every record.
func (e *recoveryEnv) startFlushed(ids ...int32) {
	for _, id := range ids {
		e.starts++
		e.do(fmt.Sprintf("register %d incarnation=%d flushed", id, e.starts), fmt.Sprintf("heartbeat brokers=%d", id))
	}
}

func setMinISR(n int) string { return fmt.Sprintf("alter topic name=t\nset min.insync.replicas=%d", n) }

// newBlackout returns a cluster whose brokers have died in some order. The last two remain eligible.
func newBlackout(t *testing.T, order ...int32) *recoveryEnv {
	e := newRecoveryEnv(t, "")
	e.do(createThree, setMinISR(2))
	for _, id := range order {
		e.do(fmt.Sprintf("dead brokers=%d", id))
	}
	return e
}

// expectClean is expect for an election that must not count as unclean.
func (e *recoveryEnv) expectClean(ms int64, leader int32) {
	e.t.Helper()
	e.expect(ms, leader)
	topic, _ := e.img.Topic("t")
	if p, _ := topic.Partition(0); p.Recovering || len(p.ISR) != 1 || p.ISR[0] != leader {
		e.t.Fatalf("the election was not clean: %+v", p)
	}
}

func TestAnyTwoOfThreeRecoverWithinASession(t *testing.T) {
	for _, order := range [][]int32{{1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}} {
		for _, returnAtOnce := range []bool{false, true} {
			for best := int32(1); best <= 2; best++ {
				t.Run(fmt.Sprint(order, returnAtOnce, best), func(t *testing.T) {
					e := newBlackout(t)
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
					waitMs := int64(recoveryCheckMs)
					if order[0] != 3 { // the missing broker is eligible
						waitMs += e.o.SessionTimeoutMs
					}
					e.expectClean(waitMs, best)
				})
			}
		}
	}
}

func TestCrashedReplicaKeepsItsPlace(t *testing.T) {
	for name, meanwhile := range map[string]func(e *recoveryEnv){
		"new controller":  func(e *recoveryEnv) { e.do("failover") },
		"second crash":    func(e *recoveryEnv) { e.do("dead brokers=2"); e.startFlushed(2) },
		"another minimum": func(e *recoveryEnv) { e.do(setMinISR(3), setMinISR(2)) },
		"other settings":  func(e *recoveryEnv) { e.do("alter topic name=t\nset retention.ms=1") },
	} {
		t.Run(name, func(t *testing.T) {
			e := newBlackout(t, 1, 2, 3)
			e.holds(1, 0, 10)
			e.holds(2, 0, 10)
			e.startFlushed(2)
			meanwhile(e)
			e.startFlushed(1)
			e.expectClean(e.o.SessionTimeoutMs+recoveryCheckMs, 2)
		})
	}
}

func TestLogFromOutsideWinsOnlyIfItContinuesTheEligibleOne(t *testing.T) {
	for name, c := range map[string]struct {
		outside, eligible logend.Report
		want              int32
	}{
		"equal":               {report(1, 10), report(1, 10), 2},
		"longer":              {report(1, 11), report(1, 10), 1},
		"later epoch":         {report(2, 10), report(1, 10), 2},
		"later and longer":    {report(2, 50), report(1, 10), 2},
		"later, and holds it": {logend.Report{End: report(2, 50).End, HoldsBase: true}, report(1, 10), 1},
		"older and longer":    {report(0, 50), report(1, 10), 2},
		"beside no log":       {report(0, 5), report(-1, 0), 1},
		"without its head":    {logend.Report{End: report(1, 11).End, LacksPrefix: true}, report(1, 10), 2},
	} {
		t.Run(name, func(t *testing.T) {
			e := newBlackout(t, 1, 2, 3)
			e.logs[1], e.logs[2] = c.outside, c.eligible
			e.startFlushed(1, 2)
			e.expectClean(longMs, c.want)
		})
	}
}

func report(epoch int32, offset int64) logend.Report {
	return logend.Report{End: logend.End{Epoch: epoch, Offset: offset}}
}

// Broker 2 was restored from a snapshot. Only broker 3 can show that, because broker 1 ends in another epoch.
func TestLateEligibleReplicaIsAwaitedForASession(t *testing.T) {
	for _, peers := range [][]int32{{2}, {1, 2}} {
		for arrives, want := range map[bool]int32{true: 3, false: 2} {
			e := newBlackout(t, 1, 2, 3)
			e.holds(1, 2, 50)
			e.holds(2, 1, 10)
			e.holds(3, 2, 50)
			e.startFlushed(peers...)
			e.expect(e.o.SessionTimeoutMs-recoveryCheckMs, -1)
			if arrives {
				e.startFlushed(3)
			}
			e.expectClean(2*recoveryCheckMs, want)
		}
	}
}

// Broker 2 was restored from a snapshot. Broker 1 shows that it may be, but lacks the newest records too.
func TestLongerLogFromOutsideDoesNotEndTheWait(t *testing.T) {
	e := newBlackout(t, 1, 2, 3)
	e.holds(1, 1, 100)
	e.holds(2, 1, 50)
	e.holds(3, 1, 150)
	e.startFlushed(1, 2)
	e.expect(e.o.SessionTimeoutMs-recoveryCheckMs, -1)
	e.startFlushed(3)
	e.expectClean(recoveryCheckMs, 3)
}

func TestNewControllerAlsoAwaitsTheLateReplica(t *testing.T) {
	e := newBlackout(t, 1, 2, 3)
	e.holds(2, 1, 10)
	e.startFlushed(2)
	e.do("failover")
	e.expect(e.o.SessionTimeoutMs-recoveryCheckMs, -1)
	e.expectClean(2*recoveryCheckMs, 2)
}

// Broker 2 may be a snapshot, and nobody else can be asked, because broker 3 is not registered.
func TestComparisonIsAwaitedForASession(t *testing.T) {
	for responds, want := range map[bool]int32{true: 1, false: 2} {
		e := newBlackout(t, 1, 2, 3)
		e.do("unregister 3")
		e.holds(1, 2, 50)
		e.holds(2, 1, 10)
		e.startFlushed(1, 2)
		e.ignoresComparisons = true
		e.expect(e.o.SessionTimeoutMs-recoveryCheckMs, -1)
		if len(e.held) != 1 || e.held[0].Partitions[0].Base != report(1, 10).End {
			t.Fatalf("the controller has asked %+v", e.held)
		}
		if responds {
			e.respond(e.held[0], logend.Report{End: report(2, 50).End, HoldsBase: true})
		}
		e.expectClean(2*recoveryCheckMs, want)
	}
}

// The last leader is fenced only a session after the others are back, and must not be awaited for a second one.
func TestLostLeaderIsAwaitedOnlyOnce(t *testing.T) {
	e := newBlackout(t, 1, 2)
	e.holds(2, 1, 10)
	e.startFlushed(2)
	e.expect(e.o.SessionTimeoutMs, 3)
	e.do("dead brokers=3")
	e.expectClean(recoveryCheckMs, 2)
}

func TestSilentReplicaDelaysTheElectionByOneSession(t *testing.T) {
	for name, c := range map[string]struct {
		silent []int32
		report logend.Report
		want   int32
	}{
		"another one":            {[]int32{3}, logend.Report{Err: kerr.RequestTimedOut}, 2},
		"one that keeps loading": {[]int32{1}, logend.Report{Err: kerr.NotLeaderForPartition}, 3},
		"the eligible ones":      {[]int32{2, 3}, logend.Report{Err: kerr.RequestTimedOut}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			e := newBlackout(t, 1, 2, 3)
			e.holds(1, 5, 10)
			e.holds(2, 0, 10)
			e.holds(3, 0, 20)
			for _, id := range c.silent {
				e.logs[id] = c.report
			}
			e.startFlushed(1, 2, 3)
			e.expect(e.o.SessionTimeoutMs-recoveryCheckMs, -1)
			e.expectClean(2*recoveryCheckMs, c.want)
		})
	}
}

func TestLastReplicaLeadsAloneAfterACrash(t *testing.T) {
	for name, c := range map[string]struct {
		features, create string
		waits            bool
	}{
		"only replica":   {"", "create t assign0=(2)", false},
		"minimum of one": {"", createThree, true},
		"no ELR":         {"no-elr", createThree, true},
	} {
		t.Run(name, func(t *testing.T) {
			e := newRecoveryEnv(t, c.features)
			e.do(c.create, setMinISR(1), "dead brokers=1", "dead brokers=3", "dead brokers=2")
			e.expect(longMs, -1) // the wait begins only when the replica is back
			e.holds(2, 0, 10)
			e.startFlushed(2)
			if c.waits {
				e.expect(e.o.SessionTimeoutMs-recoveryCheckMs, -1)
			}
			e.expectClean(2*recoveryCheckMs, 2)
		})
	}
}

func TestNobodyStaysEligibleBesideALeaderThatCommitsAlone(t *testing.T) {
	for minimum, want := range map[int]int32{1: -1, 2: 3} {
		e := newRecoveryEnv(t, "")
		e.do("create t assign0=(1,2,3)", setMinISR(minimum), "dead brokers=2", "dead brokers=1", "dead brokers=3")
		e.holds(2, 0, 11)
		e.holds(3, 0, 10)
		e.startFlushed(2, 3)
		e.expectClean(e.o.SessionTimeoutMs+recoveryCheckMs, 2)
		e.do("dead brokers=2")
		e.expect(longMs, want)
	}
}

func TestOldCrashDoesNotDelayAFailover(t *testing.T) {
	e := newBlackout(t, 2)
	e.startFlushed(2)
	e.do("isr t-0 isr=(1,2)", "dead brokers=1")
	e.expect(0, 2)
	if len(e.held) > 0 {
		t.Errorf("the controller has probed: %+v", e.held)
	}
}

func TestPartitionWaitsWithoutAnEligibleReplica(t *testing.T) {
	// Broker 1 leaves first, so only 2 can stay eligible. Broker 3 leads until the end.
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
		"wiped later": {after: []string{"dead brokers=2"}, change: func(e *recoveryEnv) { e.start(2) }},
		"damaged": {change: func(e *recoveryEnv) {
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

func TestCrashedReplicaStaysEligibleOnlyForItsFlushedTopics(t *testing.T) {
	for topics, leader := range map[string]int32{"except:u": 2, "only:t": 2, "except:t": -1, "only:u": -1} {
		for _, isFenced := range []bool{false, true} {
			t.Run(fmt.Sprint(topics, isFenced), func(t *testing.T) {
				e := newBlackout(t, 1)
				if isFenced {
					e.do("dead brokers=2")
				} else { // it returns before a tick has removed it from the ISR
					e.nowMs += e.o.SessionTimeoutMs + 1
				}
				e.holds(2, 0, 10)
				e.do("register 2 incarnation=100 flushed-topics="+topics, "heartbeat brokers=2", "dead brokers=3")
				e.expect(longMs, leader)
			})
		}
	}
}

// Without an ELR, the ISR keeps its last member even after a loss. A later crash must not make that one eligible.
func TestCrashDoesNotUndoALoss(t *testing.T) {
	e := newRecoveryEnv(t, "no-elr")
	e.do(createThree, "dead brokers=1", "dead brokers=3", "dead brokers=2")
	e.holds(2, 0, 10)
	e.start(2)
	e.do("dead brokers=2")
	e.startFlushed(2)
	e.expect(longMs, -1)
}

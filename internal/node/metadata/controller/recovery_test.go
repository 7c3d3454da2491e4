package controller

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/logend"
)

// recoveryEnv is a controller with three brokers whose logs the test describes.
type recoveryEnv struct {
	*env
	t      *testing.T
	logs   map[int32]logend.Report // a broker without an entry does not respond
	held   []Probe
	starts int
	warned string // about probes

	ignoresComparisons bool // probes that have a base are held
}

func newRecoveryEnv(t *testing.T, clusterArgs string) *recoveryEnv {
	e := &recoveryEnv{env: newEnv(30, true), t: t, logs: map[int32]logend.Report{}}
	e.do("cluster unclean=300000 " + clusterArgs)
	e.start(1, 2, 3)
	return e
}

// do runs commands of the scenario files.
func (e *recoveryEnv) do(lines ...string) {
	for _, text := range lines {
		line, input, _ := strings.Cut(text, "\n")
		cmd, args, err := datadriven.ParseLine(line)
		if err != nil {
			e.t.Fatal(err)
		}
		commands[cmd](e.env, e.t, &datadriven.TestData{Cmd: cmd, CmdArgs: args, Input: input})
	}
}

// start brings brokers up without a clean shutdown.
func (e *recoveryEnv) start(ids ...int32) {
	for _, id := range ids {
		e.starts++
		e.do(fmt.Sprintf("register %d incarnation=%d", id, e.starts), fmt.Sprintf("heartbeat brokers=%d", id))
	}
}

func (e *recoveryEnv) holds(broker, epoch int32, offset int64) {
	e.logs[broker] = logend.Report{End: logend.End{Epoch: epoch, Offset: offset}}
}

func (e *recoveryEnv) respond(p Probe, r logend.Report) {
	reports := make([]logend.Report, len(p.Partitions))
	for i := range reports {
		reports[i] = r
	}
	res := e.core.Probed(e.step(), p, reports)
	e.warned += strings.Join(res.Warnings, "\n")
	e.apply(res)
}

// expect lets time pass, with live sessions kept alive, and checks the leader of every partition of topic t.
func (e *recoveryEnv) expect(ms int64, leader int32) {
	e.t.Helper()
	end := e.nowMs + ms
	for next := e.core.NextTick(); next <= end; next = e.core.NextTick() {
		e.nowMs = max(next, e.nowMs)
		for _, ses := range e.core.soft.brokers {
			if ses.contactMs != noContact {
				ses.contactMs = e.nowMs
			}
		}
		res := e.core.Tick(e.step())
		e.apply(res)
		for _, p := range res.Probes {
			isIgnored := e.ignoresComparisons && p.Partitions[0].Base.Offset > 0
			if r, ok := e.logs[p.Broker.ID]; ok && !isIgnored {
				e.respond(p, r)
			} else {
				e.held = append(e.held, p)
			}
		}
	}
	e.nowMs = end
	topic, _ := e.img.Topic("t")
	for i, p := range topic.Partitions() {
		if p.Leader != leader {
			e.t.Fatalf("t-%d: want leader %d, have %+v", i, leader, p)
		}
	}
}

const (
	createThree  = "create t assign0=(1,2,3)"
	killAll      = "dead brokers=(1,2,3)"
	allowUnclean = "alter topic name=t\nset unclean.leader.election.enable=true"
	longMs       = 100_000
)

func TestMostCompleteReplicaLeadsInAnyStartOrder(t *testing.T) {
	for _, features := range []string{"", "no-elr"} {
		for _, order := range [][]int32{{1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}} {
			for best := int32(1); best <= 3; best++ {
				t.Run(fmt.Sprint(features, order, best), func(t *testing.T) {
					e := newRecoveryEnv(t, features)
					e.do(createThree, killAll)
					e.holds(best, 1, 100)
					e.holds(best%3+1, 1, 99)
					e.holds((best+1)%3+1, 0, 500)
					e.start(order[:2]...)
					e.expect(longMs, -1)
					e.start(order[2])
					e.do("failover")
					e.expect(0, best)
				})
			}
		}
	}
}

func TestMissingPrefixDecidesOnlyBetweenEqualEnds(t *testing.T) {
	for intactEnd, want := range map[int64]int32{99: 1, 100: 3} {
		e := newRecoveryEnv(t, "")
		e.do(createThree, killAll)
		e.logs[1] = logend.Report{End: logend.End{Epoch: 1, Offset: 100}, LacksPrefix: true}
		e.logs[2] = e.logs[1]
		e.holds(3, 1, intactEnd)
		e.start(1, 2, 3)
		e.expect(longMs, want)
	}
}

func TestRecoveryWithOneReplicaMissing(t *testing.T) {
	for name, run := range map[string]func(e *recoveryEnv){
		"unclean elections enabled":  func(e *recoveryEnv) { e.do(allowUnclean) },
		"unclean election requested": func(e *recoveryEnv) { e.do("elect unclean t-0") },
		"broker unregistered":        func(e *recoveryEnv) { e.do("unregister 3") },
		"timeout needs a majority": func(e *recoveryEnv) {
			e.core.o.RecoveryTimeoutMs = longMs
			e.expect(longMs-1, -1)
			e.do("dead brokers=2")
			e.expect(longMs, -1)
			e.start(2)
		},
		"a loading log is waited for": func(e *recoveryEnv) {
			e.logs[2] = logend.Report{Err: kerr.NotLeaderForPartition}
			e.do(allowUnclean)
			e.expect(longMs, -1)
			e.holds(2, 0, 20)
		},
		"a starting broker is waited for": func(e *recoveryEnv) {
			e.do("dead brokers=2", "register 2 incarnation=99", "heartbeat brokers=2 fence", allowUnclean)
			e.expect(longMs, -1)
			e.do("heartbeat brokers=2")
		},
		"an unreachable broker is skipped only by an unclean election": func(e *recoveryEnv) {
			e.start(3)
			e.expect(longMs, -1)
			e.do("elect unclean t-0")
		},
		"an unreachable replica beats an empty one": func(e *recoveryEnv) {
			e.holds(1, -1, 0)
			delete(e.logs, 2)
			e.do(allowUnclean)
			e.expect(e.o.SessionTimeoutMs-1, -1)
		},
		"a report ends with its broker epoch": func(e *recoveryEnv) {
			e.holds(1, 0, 1000)
			e.expect(0, -1)
			e.holds(1, 0, 10)
			e.do("dead brokers=1")
			e.start(1)
			e.do(allowUnclean)
		},
		"a late response of an earlier broker epoch is ignored": func(e *recoveryEnv) {
			e.start(3)
			e.expect(0, -1)
			e.do("dead brokers=3")
			e.start(3)
			e.respond(e.held[0], logend.Report{End: logend.End{Offset: 1000}})
			e.holds(3, 0, 5)
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := newRecoveryEnv(t, "")
			e.do(createThree, killAll)
			e.holds(1, 0, 10)
			e.holds(2, 0, 20)
			e.start(1, 2)
			run(e)
			e.expect(recoveryCheckMs, 2)
		})
	}
}

func TestControllerThatReachesNoBrokerSaysSoAndCanBeOverruled(t *testing.T) {
	for _, overrule := range []string{"elect unclean t-0", allowUnclean} {
		e := newRecoveryEnv(t, "")
		e.do(createThree, "dead brokers=1", "dead brokers=3", "dead brokers=2")
		refused := logend.Report{Err: errors.New("connection refused")}
		e.logs = map[int32]logend.Report{1: refused, 2: refused, 3: refused}
		e.start(1, 2, 3)
		e.expect(e.o.SessionTimeoutMs, -1)
		for id := range e.logs {
			if !strings.Contains(e.warned, fmt.Sprintf("t-0 from broker %d; retrying: connection refused", id)) {
				t.Errorf("no warning about broker %d: %s", id, e.warned)
			}
		}
		e.do(overrule)
		e.expect(recoveryCheckMs, 2) // the last leader
	}
}

func TestCancelledReassignmentElectsTheMostCompleteReplica(t *testing.T) {
	for _, features := range []string{"", "no-elr"} {
		e := newRecoveryEnv(t, features)
		e.start(4)
		e.do("create t assign0=(1,2)", "reassign t-0 to=(3,4)", "isr t-0 isr=(1,3)", "dead brokers=1", allowUnclean)
		e.start(1)
		e.holds(1, 0, 10)
		e.holds(2, 0, 20)
		e.do("reassign t-0 cancel")
		e.expect(0, 2)
	}
}

func TestReplicaOfARemovedDirectoryIsNotEligible(t *testing.T) {
	e := newRecoveryEnv(t, "")
	e.do("create t assign0=(1,2)", "isr t-0 isr=1", "dead brokers=1")
	b, _ := e.img.Broker(1)
	e.do(fmt.Sprintf("register 1 incarnation=9 from=2 prev=%d", b.Epoch), "assign t-0 broker=1 dir=2", "heartbeat brokers=1")
	e.holds(1, -1, 0)
	e.holds(2, 0, 20)
	e.expect(0, 2)
}

func TestUncleanSettingIsReadAsItWasValidated(t *testing.T) {
	for _, value := range []string{"TRUE", "True"} {
		e := newRecoveryEnv(t, "")
		e.do("create t assign0=(1,2)\nunclean.leader.election.enable="+value, "isr t-0 isr=1", "dead brokers=1")
		e.expect(0, 2)
	}
}

func TestElectionsContinueAfterAFullBatch(t *testing.T) {
	const partitions = maxProbePartitions + 100
	create := "create t"
	for i := range partitions {
		create += fmt.Sprintf(" assign%d=(1,2,3)", i)
	}
	t.Run("unclean", func(t *testing.T) {
		e := newRecoveryEnv(t, "")
		e.do(create, killAll)
		e.holds(1, 0, 20)
		e.holds(2, 0, 10)
		e.start(1, 2)
		e.do(allowUnclean)
		e.expect(100, 1)
	})
	for _, periodic := range []bool{false, true} {
		t.Run(fmt.Sprint("preferred, periodic=", periodic), func(t *testing.T) {
			e := newRecoveryEnv(t, "")
			e.do(create, "dead brokers=1")
			e.start(1)
			for i := range partitions {
				e.do(fmt.Sprintf("isr t-%d isr=(1,2,3)", i))
			}
			wait := e.o.RebalanceAfterReturnMs
			if periodic {
				e.core.soft.brokers[1].returnDueMs = 0
				wait = e.o.RebalanceIntervalMs
			}
			e.expect(wait+100, 1)
		})
	}
}

func TestLeadershipWaitsForTheNewAddress(t *testing.T) {
	e := newRecoveryEnv(t, "")
	e.core.o.AddressWaitMs = 45_000
	e.do("create t assign0=(1,2,3)", "dead brokers=1")
	e.start(1)
	e.do("isr t-0 isr=(1,2,3)")
	e.core.soft.nextBalanceMs = e.nowMs + 20_000
	e.expect(44_000, 2)
	e.expect(2_000, 1)
}

func TestLeadershipWaitsForANewHostName(t *testing.T) {
	for host, early := range map[string]int32{"host1": 1, "other": 2} {
		e := newRecoveryEnv(t, "")
		e.core.o.NewHostWaitMs = 45_000
		e.do("create t assign0=(1,2,3)", "dead brokers=1", "register 1 incarnation=9 host="+host, "heartbeat brokers=1", "isr t-0 isr=(1,2,3)")
		e.expect(44_000, early)
		e.expect(2_000, 1)
	}
}

func TestNewControllerGivesLeadershipsBack(t *testing.T) {
	prepare := func(t *testing.T) *recoveryEnv {
		e := newRecoveryEnv(t, "")
		e.do("create t assign0=(1,2,3)", "dead brokers=1")
		e.start(1)
		return e
	}
	t.Run("in sync", func(t *testing.T) {
		e := prepare(t)
		e.do("isr t-0 isr=(1,2,3)", "failover", "heartbeat brokers=1")
		e.expect(9_000, 2)
		e.expect(2_000, 1)
	})
	t.Run("not heard from", func(t *testing.T) {
		e := prepare(t)
		e.do("isr t-0 isr=(1,2,3)", "failover")
		e.expect(25_000, 2)
		e.do("heartbeat brokers=1")
		e.expect(6_000, 1)
	})
	t.Run("still catching up", func(t *testing.T) {
		e := prepare(t)
		e.do("failover", "heartbeat brokers=1")
		e.expect(25_000, 2)
		e.do("isr t-0 isr=(1,2,3)")
		e.expect(6_000, 1)
	})
	t.Run("address or host may be new", func(t *testing.T) {
		for _, waitsMs := range [][2]int64{{45_000, 0}, {0, 45_000}} {
			e := prepare(t)
			e.core.o.AddressWaitMs, e.core.o.NewHostWaitMs = waitsMs[0], waitsMs[1]
			e.do("isr t-0 isr=(1,2,3)", "failover", "heartbeat brokers=1")
			e.expect(44_000, 2)
			e.expect(2_000, 1)
		}
	})
	t.Run("rebalancing is off", func(t *testing.T) {
		e := prepare(t)
		e.core.o.RebalanceIntervalMs = 0
		e.do("isr t-0 isr=(1,2,3)", "failover", "heartbeat brokers=1")
		e.expect(400_000, 2)
	})
}

// Broker 1 has led in epoch 6 and appended nothing. Only it knows whether its last record is of epoch 5.
func TestFormerLeaderGivesWayOnlyToALogThatContinuesItsOwn(t *testing.T) {
	for name, c := range map[string]struct {
		holdsBase, isSilent bool
		want                int32
	}{
		"continued":   {holdsBase: true, want: 2},
		"diverged":    {want: 1},
		"no response": {holdsBase: true, isSilent: true, want: 1},
	} {
		t.Run(name, func(t *testing.T) {
			e := newRecoveryEnv(t, "")
			e.do(createThree, killAll)
			e.logs[1] = logend.Report{End: logend.End{Epoch: 6, Offset: 535}, HoldsBase: c.holdsBase}
			e.holds(2, 5, 536)
			e.holds(3, 5, 500)
			e.ignoresComparisons = c.isSilent
			e.start(1, 2, 3)
			e.expect(longMs, c.want)
			if want := (logend.End{Epoch: 5, Offset: 535}); c.isSilent && e.held[0].Partitions[0].Base != want {
				t.Errorf("the controller has asked %+v", e.held)
			}
		})
	}
}

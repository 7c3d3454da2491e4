package controller

import (
	"slices"
	"testing"
)

func newSilenceEnv(t *testing.T) *recoveryEnv {
	e := newRecoveryEnv(t, "")
	e.core.o.FastDetection = true
	e.do("create t partitions=3 rf=3\nmin.insync.replicas=2")
	return e
}

func (e *recoveryEnv) declareSilent(atMs int64, ids ...int32) {
	var silent []SilentBroker
	for _, id := range ids {
		b, _ := e.img.Broker(id)
		silent = append(silent, SilentBroker{BrokerRef: BrokerRef{id, b.Epoch}, AtMs: atMs, Failing: ids})
	}
	e.apply(e.core.FenceSilent(e.step(), silent))
}

func (e *recoveryEnv) expectFenced(want ...int32) {
	e.t.Helper()
	for b := range e.img.Brokers() {
		if b.Fenced != slices.Contains(want, b.ID) {
			e.t.Fatalf("broker %d fenced: %t; want only %v\n%s", b.ID, b.Fenced, want, &e.out)
		}
	}
}

func (e *recoveryEnv) expectISRSize(name string, want int) {
	e.t.Helper()
	topic, _ := e.img.Topic(name)
	for i, p := range topic.Partitions() {
		if len(p.ISR) != want || !slices.Contains(p.ISR, p.Leader) {
			e.t.Fatalf("%s-%d has leader %d and ISR %v, want %d members", name, i, p.Leader, p.ISR, want)
		}
	}
}

func TestEarlyFencingStopsAtMinISR(t *testing.T) {
	e := newSilenceEnv(t)
	e.declareSilent(e.nowMs, 2, 3)
	e.expectFenced(2)
	e.expectISRSize("t", 2)
}

func TestSilentSoleReplicaLeavesOnlyOtherPartitions(t *testing.T) {
	e := newSilenceEnv(t)
	e.do("create single partitions=3 rf=1")
	e.declareSilent(e.nowMs, 2)
	e.expectFenced()
	e.expectISRSize("t", 2)
	e.expectISRSize("single", 1)
	e.do("wait 8000", "heartbeat brokers=(1,3)", "wait 1000")
	e.expectFenced(2)
}

// Whichever of two silent replicas returns must still be electable, as it would be with Kafka's timing.
func TestSilentBrokerIsNoSuccessor(t *testing.T) {
	e := newRecoveryEnv(t, "")
	e.do("create pair assign0=(2,3)", "create triple assign0=(2,3,1)")
	e.declareSilent(e.nowMs, 2, 3)
	e.declareSilent(e.nowMs, 3) // a later verdict, when the detector no longer lists broker 2
	e.expectFenced()
	e.expectISRSize("pair", 2)
	e.expectISRSize("triple", 1)
}

func TestHeartbeatOvertakesVerdict(t *testing.T) {
	e := newSilenceEnv(t)
	e.declareSilent(e.nowMs-1, 2)
	e.expectFenced()
}

func TestSuccessorEndsUnconfirmedSession(t *testing.T) {
	const restart = "register 2 incarnation=99"
	for name, c := range map[string]struct {
		steps    []string
		disabled bool
		fenced   []int32 // a new incarnation starts fenced
	}{
		"same disks":     {steps: []string{"wait 500", restart}, fenced: []int32{2}},
		"too soon":       {steps: []string{"wait 300", restart}},
		"other disks":    {steps: []string{"wait 500", restart + " from=5"}},
		"live broker":    {steps: []string{"heartbeat brokers=2", "wait 3000", restart}},
		"Kafka's timing": {steps: []string{"wait 500", restart}, disabled: true},
	} {
		t.Run(name, func(t *testing.T) {
			e := newSilenceEnv(t)
			e.core.o.FastDetection = !c.disabled
			e.do("failover")
			e.do(c.steps...)
			e.expectFenced(c.fenced...)
		})
	}
}

func TestControllerPauseEndsNoSession(t *testing.T) {
	for _, detectsEarly := range []bool{true, false} {
		e := newSilenceEnv(t)
		e.core.o.FastDetection = detectsEarly
		due := e.nowMs + 500
		e.nowMs += 60_000
		e.core.DiscountPause(due, e.nowMs)
		e.do("wait 8000")
		e.expectFenced()
		e.do("wait 500")
		e.expectFenced(1, 2, 3)
	}
}

func TestProbeMajorityWritesOnlyWithoutFrequentIdleRecords(t *testing.T) {
	for intervalMs, want := range map[int64]int{0: 1, 100: 0, 500: 0, 5000: 1} {
		core := &Core{o: Options{NoOpIntervalMs: intervalMs}}
		if got := len(core.ProbeMajority(Step{}).Records); got != want {
			t.Errorf("idle records every %d ms: wrote %d records, want %d", intervalMs, got, want)
		}
	}
}

package controller

import "testing"

// leaveAndRejoin takes broker 1's replica of t-0 through the LOST directory and back into the ISR.
func (e *recoveryEnv) leaveAndRejoin() {
	e.withdraw(1)
	e.listIn(1, dir(1, 1))
	e.do("isr t-0 isr=(1,2,3)")
}

// newDeclinedEnv returns a cluster whose preferred leader has given way at several checks in a row.
func newDeclinedEnv(t *testing.T, skippedChecks ...int64) *recoveryEnv {
	e := newRecoveryEnv(t, "")
	e.do(createThree)
	e.expect(e.o.RebalanceIntervalMs+1000, 1)
	for _, skipped := range skippedChecks {
		e.leaveAndRejoin()
		e.expect(skipped*e.o.RebalanceIntervalMs, 2)
		e.expect(e.o.RebalanceIntervalMs, 1)
	}
	return e
}

func TestReplicaThatKeepsGivingWayIsElectedEverMoreRarely(t *testing.T) {
	newDeclinedEnv(t, 0, 1, 2, 4, 8, 16, 32, 64, 128, 256, 288, 288)
}

func TestWhatEndsThePauseOfAReplicaThatGaveWay(t *testing.T) {
	for name, steps := range map[string]func(*recoveryEnv){
		"it has led for a while": func(e *recoveryEnv) {
			e.expect(2*e.o.RebalanceIntervalMs, 1)
			e.leaveAndRejoin()
			e.expect(e.o.RebalanceIntervalMs, 1)
		},
		"a requested election": func(e *recoveryEnv) {
			e.leaveAndRejoin()
			e.do("elect preferred t-0")
			e.expect(0, 1)
		},
		"its broker returns": func(e *recoveryEnv) {
			e.leaveAndRejoin()
			e.do("dead brokers=1", "heartbeat brokers=1", "isr t-0 isr=(1,2,3)")
			e.expect(e.o.RebalanceIntervalMs/2, 1)
		},
	} {
		t.Run(name, func(t *testing.T) { steps(newDeclinedEnv(t, 0, 1, 2)) })
	}
}

func TestFollowerThatLeavesTheISRCausesNoPause(t *testing.T) {
	e := newDeclinedEnv(t)
	for range 5 {
		e.leaveAndRejoin()
	}
	e.expect(e.o.RebalanceIntervalMs, 1)
}

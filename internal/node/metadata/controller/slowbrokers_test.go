package controller

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
)

const (
	enableDrains = "alter broker\nset weir.auto.drain.enable=true"
	fourthIsSlow = "heartbeat brokers=(1,2,3,4) slow=4"
	noneIsSlow   = "heartbeat brokers=(1,2,3,4)"
)

// passSeconds runs the commands once a second.
func (e *recoveryEnv) passSeconds(seconds int, commands ...string) {
	for range seconds {
		e.nowMs += 1000
		e.do(commands...)
	}
}

func TestSlowBrokerIsOnlyReportedByDefault(t *testing.T) {
	e := newDrainEnv(t)
	e.do("create t assign0=(4,1,2)")
	offset := e.offset
	for range 5 { // its verdict comes and goes
		e.passSeconds(10, fourthIsSlow)
		e.passSeconds(10, noneIsSlow)
	}
	if len(e.warnings) != 1 || !strings.Contains(e.warnings[0], "broker 4 is slow") || e.offset != offset {
		t.Errorf("got the warnings %q and %d records", e.warnings, e.offset-offset)
	}
	e.passSeconds(30, noneIsSlow)
	e.passSeconds(2, fourthIsSlow)
	if len(e.warnings) != 2 {
		t.Errorf("a new sickness got no warning of its own: %q", e.warnings)
	}
}

func TestAutomaticDrainLastsLongerAfterEachRelapse(t *testing.T) {
	e := newDrainEnv(t)
	e.do(enableDrains)
	sicken := func(waitSeconds int) {
		t.Helper()
		e.passSeconds(100, fourthIsSlow)
		e.passSeconds(waitSeconds-1, noneIsSlow)
		e.expectDrained(4)
		e.passSeconds(3, noneIsSlow)
		e.expectDrained()
	}
	sicken(30)
	sicken(60)
	sicken(120)
	e.passSeconds(4000, noneIsSlow)
	sicken(30)
}

func TestAutomaticDrainEndsUnderANewControllerWithTheSettingOff(t *testing.T) {
	e := newDrainEnv(t)
	e.do(enableDrains)
	e.passSeconds(2, fourthIsSlow)
	e.do("failover", "alter broker\nset weir.auto.drain.enable=false")
	e.passSeconds(29, noneIsSlow)
	e.do("dead brokers=4")
	e.passSeconds(100, "heartbeat brokers=(1,2,3)") // a broker that is down has not recovered
	e.passSeconds(29, noneIsSlow)
	e.expectDrained(4)
	e.passSeconds(3, noneIsSlow)
	e.expectDrained()
}

func TestBusyBrokerIsNeitherDrainedNorReturned(t *testing.T) {
	e := newDrainEnv(t)
	e.do(enableDrains)
	isBusy := []string{"heartbeat brokers=3 busy=4", "heartbeat brokers=(1,2,4) slow=4"}
	e.passSeconds(100, isBusy...)
	e.expectDrained()
	e.passSeconds(2, fourthIsSlow)
	e.passSeconds(100, isBusy...)
	e.expectDrained(4)
}

func TestWhenNoFurtherBrokerIsDrained(t *testing.T) {
	for name, c := range map[string]struct {
		steps, heartbeats []string
		drained           []int32
	}{
		"two are slow":       {nil, []string{"heartbeat brokers=(1,2,3,4) slow=(3,4)"}, []int32{3}},
		"another is drained": {[]string{drainFirst}, []string{fourthIsSlow}, []int32{1}},
		"a node is older":    {[]string{"register 5"}, []string{fourthIsSlow}, nil},
		"it is fenced":       {[]string{"dead brokers=4"}, []string{"heartbeat brokers=(1,2,3) slow=4"}, nil},
		"a reporter is fenced": {
			nil, []string{"heartbeat brokers=1 slow=4 fence", "heartbeat brokers=2 slow=4", "heartbeat brokers=4"}, nil,
		},
		"this controller has it off": {
			[]string{"alter broker name=1\nset weir.auto.drain.enable=false"}, []string{fourthIsSlow}, nil,
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := newDrainEnv(t)
			e.do(enableDrains)
			e.do(c.steps...)
			for range 100 {
				for _, heartbeat := range c.heartbeats {
					e.passSeconds(1, heartbeat)
				}
			}
			e.expectDrained(c.drained...)
		})
	}
}

func TestAutomaticDrainKeepsCopiesInTwoRacks(t *testing.T) {
	const onThree, onAll = "create t assign0=(1,2,4)", "create t assign0=(1,2,3,4)"
	for name, c := range map[string]struct {
		racks   string
		steps   []string
		drained []int32
	}{
		"the last of its site":    {"a a a b", []string{onThree}, nil},
		"only one topic needs it": {"a a b b", []string{onAll, "create u assign0=(4,1,2)"}, nil},
		"its neighbour lags":      {"a a b b", []string{onAll, "isr t-0 isr=(1,2,4)"}, nil},
		"its neighbour is there":  {"a a b b", []string{onAll}, []int32{4}},
		"three racks":             {"a b a c", []string{onThree}, []int32{4}},
		"one rack":                {"a a a a", []string{onThree}, []int32{4}},
		"no racks":                {"", []string{onThree}, []int32{4}},
		"it stays as second copy": {"a a a b", []string{"create t assign0=(1,4)"}, []int32{4}},
		"leaders keep its rack": {
			"a a a b", []string{onThree, "alter broker\nset weir.min.insync.racks=2"}, []int32{4},
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := newDrainEnv(t, strings.Fields(c.racks)...)
			e.do(enableDrains)
			e.do(c.steps...)
			offset := e.offset
			e.passSeconds(10, fourthIsSlow)
			e.expectDrained(c.drained...)
			if len(e.warnings) != 1 || int(e.offset-offset) != len(c.drained) {
				t.Errorf("got the warnings %q and %d records", e.warnings, e.offset-offset)
			}
		})
	}
}

func TestAutomaticDrainEndsWhenItsRackIsNeeded(t *testing.T) {
	for origin, want := range map[string][]int32{"automatic": nil, "manual": {4}} {
		e := newDrainEnv(t, "a", "a", "b", "b")
		e.do(enableDrains, "create t assign0=(1,2,3,4)", "isr t-0 isr=(1,2,3)")
		e.setDrain(4, &origin)
		e.passSeconds(10, fourthIsSlow)
		e.expectDrained(4)
		e.do("dead brokers=3")
		e.passSeconds(1, "heartbeat brokers=(1,2,4) slow=4")
		e.expectDrained(want...)
	}
}

func TestUnreadableSummaryNamesNobody(t *testing.T) {
	var ses session
	var res Result
	req := kmsg.NewPtrBrokerHeartbeatRequest()
	req.UnknownTags.Set(meaning.SlownessTag, []byte(`{"slow":[4],"normal":"all"}`))
	noteSlowness(&ses, req, &res)
	noteSlowness(&ses, req, &res)
	if !ses.slowness.IsEmpty() || len(res.Warnings) != 1 {
		t.Errorf("got %+v and the warnings %q", ses.slowness, res.Warnings)
	}
}

package controller

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/image"
)

// trafficEnv has three brokers, and a topic with twelve partitions on all of them.
type trafficEnv struct {
	*recoveryEnv
	rates    [12]int64
	silent   int32 // a broker that does not respond to readings
	requests int
}

func newTrafficEnv(t *testing.T, leaders [12]int, rates [12]int64) *trafficEnv {
	e := &trafficEnv{recoveryEnv: newRecoveryEnv(t, ""), rates: rates}
	line := "create u"
	for i, id := range leaders {
		line += fmt.Sprintf(" assign%d=(%d,%d,%d)", i, id, id%3+1, (id+1)%3+1)
	}
	e.do(line)
	e.core.o.Balancer = BalancerOptions{
		Enabled: true, IntervalMs: 1000, SettleMs: testSettleMs, DeadMs: testDeadMs, Rate: 1 << 30,
	}
	return e
}

func (e *trafficEnv) describeDirs() *kmsg.DescribeLogDirsResponse {
	topic := kmsg.DescribeLogDirsResponseDirTopic{Topic: "u"}
	for i, rate := range e.rates {
		topic.Partitions = append(topic.Partitions,
			kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: int32(i), Size: rate * (e.nowMs / 1000 % 1e6)})
	}
	dir := kmsg.DescribeLogDirsResponseDir{Topics: []kmsg.DescribeLogDirsResponseDirTopic{topic}}
	return &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{dir}}
}

func (e *trafficEnv) run(ms int64) {
	for end := e.nowMs + ms; e.nowMs < end; {
		e.nowMs += 1000
		for _, ses := range e.core.soft.brokers {
			ses.contactMs = e.nowMs
		}
		res := e.core.Tick(e.step())
		e.apply(res)
		e.warned += strings.Join(res.Warnings, "\n")
		for _, m := range res.Measurements {
			e.requests++
			if m.Broker.ID != e.silent {
				e.apply(e.core.Measured(e.step(), m, e.describeDirs()))
			}
		}
		if s := res.Survey; s != nil {
			dirs := map[int32]*kmsg.DescribeLogDirsResponse{}
			for _, b := range s.Brokers {
				dirs[b.ID] = e.describeDirs()
			}
			e.apply(e.core.Planned(e.step(), s, s.Plan(dirs), nil))
		}
	}
}

// expectTraffic checks what brokers 1 to 3 lead.
func (e *trafficEnv) expectTraffic(want [3]int64) {
	e.t.Helper()
	var led [3]int64
	topic, _ := e.img.Topic("u")
	for i, p := range topic.Partitions() {
		led[p.Leader-1] += e.rates[i]
	}
	if led != want {
		e.t.Errorf("the brokers lead %v, want %v\n%s", led, want, e.warned)
	}
}

func TestAutomaticBalancingWeighsTraffic(t *testing.T) {
	e := newTrafficEnv(t, [12]int{1, 1, 1, 1, 2, 2, 2, 2, 3, 3, 3, 3}, [12]int64{9000, 9000, 9000})
	e.run(testSettleMs + 4000) // the sample adds no delay
	e.expectTraffic([3]int64{9000, 9000, 9000})

	// A change of the traffic is no trigger, and nothing is measured between runs.
	e.run(3 * testSettleMs)
	e.requests, e.rates = 0, [12]int64{9000}
	e.run(10 * testSettleMs)
	if e.requests > 0 {
		t.Errorf("%d requests while no plan is due", e.requests)
	}
}

func TestAutomaticBalancingKeepsLeadersThatTrafficJustifies(t *testing.T) {
	leaders := [12]int{1, 2, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3}
	rates := [12]int64{10000, 10000, 1000, 1000, 1000, 1000, 1000, 1000, 1000, 1000, 1000, 1000}
	e := newTrafficEnv(t, leaders, rates)
	e.run(5 * testSettleMs)
	e.expectTraffic([3]int64{10000, 10000, 10000})

	e = newTrafficEnv(t, leaders, rates)
	e.silent = 2
	e.run(5 * testSettleMs)
	if !strings.Contains(e.warned, "could not measure on broker 2") {
		t.Errorf("warnings: %s", e.warned)
	}
}

var (
	evenLeaders = [12]int{1, 1, 1, 1, 2, 2, 2, 2, 3, 3, 3, 3}
	busyOnFirst = [12]int64{9000, 9000, 9000}
)

func TestSampleIsNotTakenIfNoPlanCouldUseIt(t *testing.T) {
	for name, change := range map[string]func(*BalancerOptions){
		"disabled":   func(o *BalancerOptions) { o.Enabled = false },
		"short wait": func(o *BalancerOptions) { o.SettleMs = 1000 },
	} {
		e := newTrafficEnv(t, evenLeaders, busyOnFirst)
		change(&e.core.o.Balancer)
		if e.run(testSettleMs); e.requests > 0 {
			t.Errorf("%s: %d requests", name, e.requests)
		}
	}
}

func TestSampleIsSpreadOutAndBeginsAgainWhenBrokersChange(t *testing.T) {
	e := newTrafficEnv(t, evenLeaders, busyOnFirst)
	e.core.o.Balancer.SettleMs = 60_000
	if e.run(5000); e.requests != 3 {
		t.Errorf("%d requests in the first interval", e.requests)
	}
	e.run(35_000)
	e.requests = 0
	e.start(4)
	if e.run(1000); e.requests != 3 {
		t.Errorf("%d requests after a broker has joined", e.requests)
	}
}

func TestSampleIsAwaitedIfAPlanIsDueAtOnce(t *testing.T) {
	e := newTrafficEnv(t, evenLeaders, [12]int64{})
	e.run(5 * testSettleMs)
	e.rates, e.core.soft.balancer.uneven = busyOnFirst, true // as when a stalled partition may move again
	e.run(testSettleMs)
	e.expectTraffic([3]int64{9000, 9000, 9000})
}

func TestSampleSkipsAPartitionWithoutALeader(t *testing.T) {
	e := newTrafficEnv(t, evenLeaders, busyOnFirst)
	e.start(4)
	e.do("create offline assign0=4")
	e.do("dead brokers=4")
	if _, isWatched := newTrafficSample(e.img).leaders[-1]; isWatched {
		t.Error("a leader that does not exist would spoil every sample")
	}
}

// newStep returns a step of a balancer that wants to even out the brokers.
func (e *trafficEnv) newStep() *balanceStep {
	return &balanceStep{
		balancer: &balancer{uneven: true}, o: e.core.o.Balancer,
		nowMs: e.nowMs, d: image.NewDelta(e.img), res: &Result{},
	}
}

func TestSampleReachesASurveyOnlyWhenItIsComplete(t *testing.T) {
	e := newTrafficEnv(t, evenLeaders, busyOnFirst)
	b := e.newStep()
	for round := range balance.Readings + 3 {
		b.res, b.nowMs = &Result{}, b.nowMs+testSettleMs
		b.sampleTraffic()
		for _, m := range b.res.Measurements {
			for _, size := range m.copies {
				size.measured, size.bytes, size.seenMs = true, 1e12+b.nowMs, b.nowMs
			}
		}
		s := &Survey{roles: []balance.Broker{{ID: 1}, {ID: 77}}}
		b.addTraffic(s)
		first, isComplete := s.roles[0], round >= balance.Readings
		if (first.Sample != nil) != isComplete || (len(b.res.Measurements) == 0) != isComplete {
			t.Fatalf("round %d: %+v and %d requests", round, first, len(b.res.Measurements))
		}
		if !isComplete {
			continue
		}
		if rate, _ := first.Sample.Meters[0].Estimate(); rate != 1000 || first.Throttle != b.o.Rate {
			t.Fatalf("round %d: %d B/s on %+v", round, rate, first)
		}
	}
}

func TestSampleAsksNoBrokerThatHasGone(t *testing.T) {
	e := newTrafficEnv(t, evenLeaders, busyOnFirst)
	sample := newTrafficSample(e.img)
	sample.leaders[77] = &watchedLeader{}
	e.do("dead brokers=3")
	b := e.newStep()
	b.traffic, b.uneven, b.evacuate = sample, false, true
	b.sampleTraffic()
	if len(b.res.Measurements) != 2 {
		t.Errorf("%d requests", len(b.res.Measurements))
	}
}

package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/image"
)

const testStallMs = 100_000

// measure responds with what e.copied returns for every partition; nil means that no broker responds.
func (e *balancerEnv) measure(m Measurement) {
	if e.copied == nil {
		return
	}
	var dir kmsg.DescribeLogDirsResponseDir
	for _, t := range m.Request.Topics {
		for _, p := range t.Partitions {
			dir.Topics = append(dir.Topics, kmsg.DescribeLogDirsResponseDirTopic{
				Topic: t.Topic, Partitions: []kmsg.DescribeLogDirsResponseDirTopicPartition{{Partition: p, Size: e.copied()}},
			})
		}
	}
	e.apply(e.core.Measured(e.step(), m, &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{dir}}))
}

func (e *balancerEnv) watchProgress() {
	e.enable()
	e.core.o.Balancer.StallMs, e.core.o.Balancer.Rate = testStallMs, 1<<30
}

// moving lists the partitions of a topic that are being reassigned.
func (e *balancerEnv) moving(name string) (ids []int32) {
	topic, _ := e.img.Topic(name)
	for i, p := range topic.Partitions() {
		if p.IsReassigning() {
			ids = append(ids, i)
		}
	}
	return ids
}

// newEveningEnv has running moves of topic u, which never finish.
func newEveningEnv(t *testing.T, copied func() int64) (*balancerEnv, []int32) {
	e := newBalancerEnv(t)
	e.watchProgress()
	e.copied = copied
	e.do("create u assign0=1 assign1=1 assign2=1 assign3=1")
	e.run(2 * testSettleMs)
	if len(e.moving("u")) == 0 || len(e.moving("t")) > 0 {
		t.Fatalf("moving u: %v, t: %v", e.moving("u"), e.moving("t"))
	}
	return e, e.moving("u")
}

func nothingCopied() int64 { return 0 }

func TestStalledMoveIsCancelledAndLeftOut(t *testing.T) {
	for _, failover := range []bool{false, true} {
		e, stuck := newEveningEnv(t, nothingCopied)
		pass := func(ms int64) {
			if failover {
				e.do("failover")
				e.watchProgress()
			}
			e.run(ms)
		}
		pass(testStallMs * 13 / 10)
		if name := fmt.Sprintf("cancels the move of u-%d", stuck[0]); strings.Count(e.warned, name) != 1 {
			t.Fatalf("failover %t: %s", failover, e.warned)
		}
		pass(testStallMs / 2)
		if slices.Contains(e.moving("u"), stuck[0]) {
			t.Errorf("failover %t: u-%d moves again at once", failover, stuck[0])
		}
		e.copied = nil
		e.run((restWindows + 1) * testStallMs)
		if stalls := balance.ReadStalls(e.img.Configs(image.ResourceBroker, "")); len(stalls) > 0 || len(e.moving("u")) == 0 {
			t.Errorf("failover %t: left out for good: %v, moving %v", failover, stalls, e.moving("u"))
		}
	}
}

func TestMoveIsNotCancelledWithoutProof(t *testing.T) {
	var bytes int64
	for what, prepare := range map[string]func(e *balancerEnv){
		"slow":        func(e *balancerEnv) { e.copied = func() int64 { bytes++; return bytes } },
		"no response": func(e *balancerEnv) { e.copied = nil },
		"throttled": func(e *balancerEnv) {
			broker := image.Resource{Type: image.ResourceBroker, Name: "1"}
			e.apply(Result{Records: []records.Versioned{image.ConfigRecord(broker, balance.LeaderSide.RateKey(), new("1000"))}})
		},
	} {
		e, moves := newEveningEnv(t, nothingCopied)
		prepare(e)
		if e.run(3 * testStallMs); !slices.Equal(e.moving("u"), moves) || strings.Contains(e.warned, "cancels") {
			t.Errorf("%s: moving %v, before %v: %s", what, e.moving("u"), moves, e.warned)
		}
	}
}

func TestOperatorsReassignmentIsNeverCancelled(t *testing.T) {
	e, moves := newEveningEnv(t, nothingCopied)
	e.do("reassign t-0 to=(1,2,5)", fmt.Sprintf("reassign u-%d to=(4,5)", moves[0]))
	e.run(3 * testStallMs)
	if e.expectMove([]int32{5}, []int32{3}); !slices.Contains(e.moving("u"), moves[0]) {
		t.Errorf("the redirected move was cancelled: %s", e.warned)
	}
}

func TestEveningOutDoesNotDelayReplacement(t *testing.T) {
	e, _ := newEveningEnv(t, nil)
	e.do("dead brokers=3")
	e.run(testDeadMs + 2*testSettleMs)
	topic, _ := e.img.Topic("t")
	if p, _ := topic.Partition(0); !slices.Equal(p.Removing, []int32{3}) || len(e.moving("u")) == 0 {
		t.Errorf("t-0: %+v, moving u: %v", p, e.moving("u"))
	}
}

func TestRunningMoveIsRedirectedOffADeadBroker(t *testing.T) {
	e := newBalancerEnv(t)
	e.do("create u assign0=(1,2,3) assign1=(1,2,3) assign2=(1,2,3)")
	e.do("dead brokers=5", "unregister 5")
	e.run(2 * testSettleMs)
	var id balance.ID
	var before *image.Partition
	for _, name := range []string{"t", "u"} {
		if ids := e.moving(name); len(ids) > 0 {
			id = balance.ID{Topic: name, Partition: ids[0]}
			_, before, _ = findPartition(e.img, id)
		}
	}
	dead := without(before.ISR, before.Removing...)[0]
	e.do(fmt.Sprintf("dead brokers=%d", dead))
	e.run(testDeadMs + 2*testSettleMs)
	if _, p, _ := findPartition(e.img, id); !slices.Equal(p.Removing, []int32{dead}) || !slices.Equal(p.Adding, before.Adding) {
		t.Errorf("broker %d is dead: %+v, before %+v", dead, p, before)
	}
}

func TestStalledReplacementIsReportedAndTriedAgain(t *testing.T) {
	e := newBalancerEnv(t)
	e.watchProgress()
	e.copied = nothingCopied
	e.do("dead brokers=3")
	e.run(testDeadMs + 2*testStallMs)
	if e.expectMove(nil, nil); e.core.BalancerStatus().Stuck != 1 {
		t.Errorf("%+v", e.core.BalancerStatus())
	}
	e.copied = nil
	e.run(restWindows * testStallMs)
	e.expectMove([]int32{4}, []int32{3})
}

func TestCancelledReplacementKeepsItsFinishedCopy(t *testing.T) {
	for what, hinder := range map[string]func(e *balancerEnv){
		"stalled": func(e *balancerEnv) { e.copied = nothingCopied },
		"offline": func(e *balancerEnv) { e.do("dead brokers=5") },
	} {
		e := newBalancerEnv(t)
		e.watchProgress()
		e.do("dead brokers=(2,3)")
		e.run(testDeadMs + 2*testSettleMs)
		e.expectMove([]int32{4, 5}, []int32{2, 3})
		e.do("isr t-0 isr=(1,4)")
		hinder(e)
		for range 2 * testStallMs / 1000 {
			e.run(1000)
			if _, p, _ := findPartition(e.img, balance.ID{Topic: "t"}); !slices.Equal(p.ISR, []int32{1, 4}) || len(p.Replicas)-len(p.Removing) != 3 {
				t.Fatalf("%s: %+v", what, p)
			}
		}
		e.expectMove(nil, nil)
	}
}

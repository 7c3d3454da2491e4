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

// newGrowthEnv has one broker and a disabled balancer.
func newGrowthEnv(t *testing.T) *balancerEnv {
	e := &balancerEnv{recoveryEnv: newDefaultsEnv(t, 1)}
	e.o.Balancer = BalancerOptions{IntervalMs: 1000, SettleMs: 60_000, DeadMs: -1, StallMs: 60_000, Rate: 1 << 20}
	e.core.o.Balancer, e.copied = e.o.Balancer, func() int64 { return e.nowMs }
	return e
}

func TestOnlyTopicsWithoutAChosenFactorGrow(t *testing.T) {
	e := newGrowthEnv(t)
	e.do("create t rf=-1", "create one rf=1", "create assigned assign0=(1)", "create resized rf=-1")
	e.do("create cancelled rf=-1", "create deleted rf=-1", "delete deleted")
	e.start(2, 3)
	e.do("reassign resized-0 to=(1,2)", "isr resized-0 isr=(1,2)", "reassign t-0 to=(1)", "failover")
	e.run(20_000)
	e.expectFactor("t", 3, true)
	e.expectMinimum("t", 1)
	e.do("reassign cancelled-0 cancel", "isr t-0 isr=(1,2)")
	e.expectMinimum("t", 1)
	e.do("isr t-0 isr=(1,2,3)")
	e.expectMinimum("t", 2)
	e.run(20_000)
	for name, want := range map[string]int{"t": 3, "one": 1, "assigned": 1, "resized": 2, "cancelled": 1} {
		e.expectFactor(name, want, false)
	}
	if left := fmt.Sprint(e.defaults(), e.img.Configs(image.ResourceTopic, "t")); strings.Contains(left, "weir.") ||
		strings.Contains(left, "throttled") {
		t.Errorf("the growth has left %s", left)
	}
}

func (e *balancerEnv) defaults() map[string]string { return e.img.Configs(image.ResourceBroker, "") }

func TestGrowthSurvivesASnapshotAndIsThrottled(t *testing.T) {
	e := newGrowthEnv(t)
	e.do("create t partitions=80 rf=-1")
	d := image.NewDelta(image.New())
	replay(d, nil, slices.Collect[records.Versioned](e.img.Records))
	e.img = d.Image()
	e.start(2, 3)
	for _, want := range []int{50, 30, 0} {
		e.run(30_000)
		list := e.img.Configs(image.ResourceTopic, "t")[balance.FollowerSide.ReplicasKey()]
		hasRate := e.defaults()[balance.FollowerSide.RateKey()] != ""
		var finish []string
		for id := range e.img.Reassigning() {
			finish = append(finish, fmt.Sprintf("isr t-%d isr=(1,2,3)", id.Partition))
		}
		if len(finish) != want || len(balance.SplitList(list)) != 2*want || hasRate != (want > 0) {
			t.Fatalf("%d partitions are being copied, want %d; throttled: %s, %v", len(finish), want, list, hasRate)
		}
		e.do(finish...)
	}
	topic, _ := e.img.Topic("t")
	if _, preferred := topicLoad(topic); preferred[1] > 27 {
		t.Errorf("the brokers are to lead %v", preferred)
	}
}

func TestGrowthFillsNoDisk(t *testing.T) {
	e := newGrowthEnv(t)
	e.do("create t rf=-1")
	log := kmsg.DescribeLogDirsResponseDirTopic{
		Topic: "t", Partitions: []kmsg.DescribeLogDirsResponseDirTopicPartition{{Size: 1000}},
	}
	small := kmsg.DescribeLogDirsResponseDir{Dir: "/d", TotalBytes: 1000, UsableBytes: 1000}
	e.disks = map[int32]kmsg.DescribeLogDirsResponseDir{
		1: {Dir: "/d", Topics: []kmsg.DescribeLogDirsResponseDirTopic{log}}, 2: small,
	}
	e.start(2)
	e.run(20_000)
	e.expectFactor("t", 1, true)
	if !strings.Contains(e.balancerWarning(), "disk space") {
		t.Errorf("the warning is %q", e.balancerWarning())
	}
	e.start(3)
	e.run(20_000)
	e.expectMove([]int32{3}, nil)
	e.do("isr t-0 isr=(1,3)")
	e.run(20_000)
	e.expectFactor("t", 2, true)
	delete(e.disks, 2)
	e.run(70_000)
	e.expectMove([]int32{2}, nil)
}

func (e *balancerEnv) balancerWarning() string { return e.core.soft.balancer.warned }

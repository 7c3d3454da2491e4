package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/moving"
)

// throttleEnv has automatic balancing off, and t-0 on brokers 1 to 3.
type throttleEnv struct {
	*balancerEnv
	dirs []kmsg.DescribeLogDirsResponseDir // nil: the brokers do not respond
}

func newThrottleEnv(t *testing.T) *throttleEnv {
	e := &throttleEnv{balancerEnv: newBalancerEnv(t)}
	e.core.o.Balancer.Enabled = false
	return e
}

// record writes what a command writes before it starts its moves. Its clock is ahead by some seconds.
func (e *throttleEnv) record(ahead int64, moves []balance.Move, disks []moving.DiskCopy) {
	var res Result
	start := moving.Start{Unix: e.nowMs/1000 + ahead, Rate: 100}
	noConfigs := func(string) map[string]string { return nil }
	for _, edit := range (moving.Ledger{}).Begin(start, moves, disks, noConfigs) {
		res.Records = append(res.Records, recordOf(edit))
	}
	e.apply(res)
}

// expectAfter lets some seconds pass, and checks whether the rate is set.
func (e *throttleEnv) expectAfter(seconds int, limit moving.Limit, want bool) {
	e.t.Helper()
	for range seconds {
		e.nowMs += 1000
		for _, ses := range e.core.soft.brokers {
			ses.contactMs = e.nowMs
		}
		res := e.core.Tick(e.step())
		e.apply(res)
		for _, m := range res.Measurements {
			if e.dirs != nil {
				e.apply(e.core.Measured(e.step(), m, &kmsg.DescribeLogDirsResponse{Dirs: e.dirs}))
			}
		}
	}
	defaults := e.img.Configs(image.ResourceBroker, "")
	if _, isSet := defaults[limit.Key()]; isSet != want {
		e.t.Fatalf("after %d more seconds, the defaults are %v", seconds, defaults)
	}
}

func TestThrottleOfAMoveOutlastsItsStartWhateverTheClocks(t *testing.T) {
	moves := []balance.Move{{ID: balance.ID{Topic: "t"}, From: []int32{1, 2, 3}, To: []int32{1, 2, 4}}}
	for _, ahead := range []int64{0, -300, 300} {
		e := newThrottleEnv(t)
		e.record(ahead, moves, nil)
		e.expectAfter(50, moving.Sending, true)
		e.expectAfter(15, moving.Sending, false) // the command was killed

		e.record(ahead, moves, nil)
		e.do("reassign t-0 to=(1,2,4)")
		e.expectAfter(100, moving.Sending, true)
		e.do("reassign t-0 cancel")
		e.expectAfter(1, moving.Sending, false)
		if left := e.img.Configs(image.ResourceTopic, "t"); len(left) > 0 {
			t.Errorf("the topic keeps %v", left)
		}
	}
}

func TestThrottleOfAMoveBetweenDisksOutlastsAStall(t *testing.T) {
	holding := func(path string, isFuture bool) kmsg.DescribeLogDirsResponseDir {
		partitions := []kmsg.DescribeLogDirsResponseDirTopicPartition{{IsFuture: isFuture}}
		topics := []kmsg.DescribeLogDirsResponseDirTopic{{Topic: "t", Partitions: partitions}}
		return kmsg.DescribeLogDirsResponseDir{Dir: path, Topics: topics}
	}
	e, old := newThrottleEnv(t), holding("/old", false)
	stalled := holding("/new", true)
	stalled.ErrorCode = kerr.RequestTimedOut.Code
	replica := balance.Replica{ID: balance.ID{Topic: "t"}, Broker: 1}
	e.record(-300, nil, []moving.DiskCopy{{Replica: replica, Dir: "/new"}})
	for _, e.dirs = range [][]kmsg.DescribeLogDirsResponseDir{
		{old}, // it is about to start
		{old, holding("/new", true)},
		nil,
		{old, stalled},
	} {
		e.expectAfter(50, moving.BetweenDisks, true)
	}
	e.dirs[1].ErrorCode = kerr.KafkaStorageError.Code
	e.expectAfter(2, moving.BetweenDisks, false)
}

package fixes

import (
	"context"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/advice"
	"weir/test/harness/testnode"
)

// starve keeps a node from running most of the time, while writes go to a topic. It returns the end of that.
func starve(t *testing.T, node *testnode.Node, producer *kgo.Client, topic string, partitions int32) func() {
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		for ctx.Err() == nil {
			node.Signal(t, syscall.SIGSTOP)
			<-time.After(200 * time.Millisecond)
			node.Signal(t, syscall.SIGCONT)
			<-time.After(30 * time.Millisecond)
		}
	})
	wg.Go(func() {
		for tick := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-tick {
			for p := range partitions {
				producer.TryProduce(ctx, &kgo.Record{Topic: topic, Partition: p}, nil)
			}
		}
	})
	end := func() {
		cancel()
		wg.Wait()
	}
	t.Cleanup(end)
	return end
}

func TestSlowBrokerIsDrainedAndReturned(t *testing.T) {
	r := advice.Start(t, testnode.ClusterOptions{Members: advice.Brokers(4)})
	r.Topic("busy", "1:2:3,2:1:3,3:1:2", "min.insync.replicas=2")
	r.Topic("pair", "3:4", "min.insync.replicas=1")
	producer := r.Node(1).Client(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	endStarving := starve(t, r.Node(3), producer, "busy", 2)
	r.Await("broker 3 is slow")
	expectOutputs(t, r, "weir cluster health $S", "HEALTHY") // a rolling restart may go on
	r.Follow(advice.Step{
		Finding: "broker 3 is slow", Fix: "take it out of service",
		Prints: "Broker 3 is drained, and leads no partition",
	})
	expectOutputs(t, r, "until weir drain 3 --undo --dry-run $S 2>&1 | grep 'wait for it'; do sleep 1; done",
		"broker 3 is still slow")
	endStarving()
	r.Await("broker 3 is drained")
	expectOutputs(t, r,
		"weir safe-to-stop 3 $S", "can be stopped",
		"! weir safe-to-stop 2 $S", "would need broker 3, which is drained",
		"! weir rebalance $S", "broker 3 is drained",
	)
	r.Follow(advice.Step{Finding: "broker 3 is drained", Fix: "return it to service"})
}

func TestDrainedBrokerIsDecommissioned(t *testing.T) {
	r := advice.Start(t, testnode.ClusterOptions{Members: advice.Brokers(5)})
	r.Topic("spread", "3:1:2,4:3:1,2:4:5,5:2:3", "min.insync.replicas=2")
	r.Topic("pair", "3:5", "min.insync.replicas=1")
	r.Topic("single", "1")
	r.Remember()
	expectOutputs(t, r,
		"weir drain 3 --yes $S", "stays in sync for 1 partition.* pair-0",
		"weir decommission 5 --execute $S", "drained.*broker 5 is empty",
		reassignLine("single", "[1,3]", "--execute"), "broker 3 is drained, so",
		"until weir topic describe single $S | grep -q healthy; do sleep 1; done", "",
		"weir decommission 3 --execute $S", "broker 3 is empty",
	)
	r.Verify()
}

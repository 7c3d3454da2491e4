package cluster

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/test/harness/shareload"
	"weir/test/harness/testnode"
)

// TestShareGroupFaults applies each of coordinatorFaults to each node that a share group depends on, and checks the promise of
// package shareload, with a dead-letter queue. In every round the group has to resume on the other two nodes.
func TestShareGroupFaults(t *testing.T) {
	t.Parallel()
	began, rounds := time.Now(), testnode.Rounds(2, 20)
	props := shareload.Props()
	maps.Copy(props, map[string]string{
		"offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "3", "share.coordinator.state.topic.replication.factor": "3",
		"share.coordinator.state.topic.min.isr": "2", "min.insync.replicas": "2",
		"broker.session.timeout.ms": "2000", "broker.heartbeat.interval.ms": "300",
		"auto.leader.rebalance.enable": "false",
	})
	x := &ordeal{Cluster: testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{}), Wired: true, Props: props})}
	x.Start(t)
	load := shareload.Start(t, x.Cluster, 20*time.Millisecond, prompt...)
	load.EnableDeadLetters(t)
	targets := []struct{ role, topic string }{
		{"partition leader", shareload.Topic}, {"share coordinator", "__share_group_state"}, {"group coordinator", offsetsTopic},
	}
	resumedMs := map[string][]int64{}
	x.whole(t)
	for round := range rounds {
		fault, target := coordinatorFaults[round%len(coordinatorFaults)], targets[round%len(targets)]
		n := x.awaitLeader(t, target.topic, 0)
		informed := func() {}
		if fault.name != "kill -9" {
			informed = load.Depose(t, n)
		}
		struck := time.Now()
		heal := fault.how(t, x, n, target.topic)
		x.awaitLeader(t, target.topic, n.ID)
		if fault.passes {
			heal()
		}
		load.AwaitProgress(t)
		name, took := fault.name+", "+target.role, time.Since(struck)
		resumedMs[name] = append(resumedMs[name], took.Milliseconds())
		t.Logf("round %d: %s, node %d: the group has resumed after %v", round, name, n.ID, took)
		if !fault.passes {
			heal()
		}
		x.whole(t)
		informed()
	}
	figures := map[string]any{"rounds": rounds, "records": load.Finish(t), "resumed_after_ms": resumedMs}
	t.Logf("%+v", figures)
	if testnode.Full() && !t.Failed() {
		testnode.WriteResult(t, "soak-share-groups", time.Since(began), figures)
	}
}

// awaitLeader returns the leader of a topic's first partition, once that is another node than not.
func (x *ordeal) awaitLeader(t *testing.T, topic string, not int32) *testnode.Node {
	t.Helper()
	client := x.Node(not%3+1).Client(t, prompt...)
	defer client.Close()
	var leader int32
	testnode.Until(t, 2*testnode.Patience, "a leader of "+topic, func() error {
		topics, err := kadm.NewClient(client).ListTopicsWithInternal(t.Context(), topic)
		if leader = topics[topic].Partitions[0].Leader; err == nil && (leader <= 0 || leader == not) {
			return fmt.Errorf("the leader is %d", leader)
		}
		return err
	})
	return x.Node(leader)
}

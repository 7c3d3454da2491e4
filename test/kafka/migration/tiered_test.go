package migration

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/test/harness/testnode"
	"weir/test/harness/tierload"
)

// TestTieredReplaceAndReturn uses LocalTieredStorage, the only store of Apache Kafka that is published with its jars.
func TestTieredReplaceAndReturn(t *testing.T) {
	if out, err := exec.CommandContext(t.Context(), testnode.Oracle(t), "tiered").CombinedOutput(); err != nil {
		t.Fatalf("fetching LocalTieredStorage: %v\n%s", err, out)
	}
	o := replacement{}.options(false)
	maps.Copy(o.Props, tierload.Props(3))
	maps.Copy(o.Props, map[string]string{
		"remote.log.storage.system.enable":          "true",
		"remote.log.storage.manager.class.name":     "org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
		"remote.log.metadata.manager.listener.name": "PLAINTEXT",
		"rsm.config.dir":                            testnode.TempDir(t),
	})
	c := newCluster(t, o)
	load := tierload.Start(t, c.Cluster, 2)
	load.AwaitOffload(t)
	for _, n := range c.Nodes {
		c.runStep(t, stepPreflight, n)
	}
	afterEach := func() {
		load.AwaitOffload(t)
		c.rotateReplicas(t, load.Admin)
		load.Verify(t)
	}
	c.replaceAll(t, testnode.Ours, afterEach)
	c.replaceAll(t, testnode.Apache, afterEach)
	load.AwaitOffload(t)
	load.Stop(t)
	load.Verify(t)
}

// rotateReplicas moves the lead of every tiered partition to the node without a replica, which must start from what the old
// leader has uploaded. Each node leads one partition, so in a mixed cluster this happens in both directions.
func (c *cluster) rotateReplicas(t *testing.T, admin *kadm.Client) {
	var moves kadm.AlterPartitionAssignmentsReq
	retry(t, "the tiered topic's replicas", func(ctx context.Context) error {
		topics, err := admin.ListTopics(ctx, tierload.Topic)
		for _, p := range topics[tierload.Topic].Partitions {
			free := slices.IndexFunc(c.Nodes, func(n *testnode.Node) bool { return !slices.Contains(p.Replicas, n.ID) })
			if free < 0 {
				return fmt.Errorf("partition %d is on %v", p.Partition, p.Replicas)
			}
			t.Logf("partition %d: node %d (%s) follows %s", p.Partition, free+1, c.Nodes[free].System(), c.Node(p.Replicas[0]).System())
			moves.Assign(tierload.Topic, p.Partition, []int32{c.Nodes[free].ID, p.Replicas[0]})
		}
		return errors.Join(err, topics.Error())
	})
	retry(t, "the moves", func(ctx context.Context) error {
		res, err := admin.AlterPartitionAssignments(ctx, moves)
		return errors.Join(err, res.Error())
	})
	retry(t, "the end of the moves", func(ctx context.Context) error {
		topics, err := admin.ListTopics(ctx, tierload.Topic)
		for partition, want := range moves[tierload.Topic] {
			if p := topics[tierload.Topic].Partitions[partition]; !slices.Equal(p.Replicas, want) {
				return errors.Join(err, fmt.Errorf("partition %d is on %v with %v in sync, want %v", partition, p.Replicas, p.ISR, want))
			}
		}
		return err
	})
	c.restoreLeaders(t)
}

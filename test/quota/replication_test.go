package quota

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/testnode"
)

// At one byte per second, each replication throttle stops a copy after its first megabyte. The copy finishes when the rate is raised.
func TestReplicationThrottles(t *testing.T) {
	const batches, batchSize = 8, 900_000
	cluster := testnode.NewCluster(t, testnode.ClusterOptions{Members: []testnode.Member{{LogDirs: 2}, {Roles: testnode.BrokerOnly}}})
	cluster.Start(t)
	source, admin := cluster.Node(1), kadm.NewClient(cluster.Client(t))
	for i, key := range []string{
		"leader.replication.throttled.rate", "follower.replication.throttled.rate", "replica.alter.log.dirs.io.max.bytes.per.second",
	} {
		t.Run(key, func(t *testing.T) {
			topic, c := fmt.Sprint("copy", i), dial(t, source.Addr, "")
			setRate(t, admin, cluster, key, "1")
			c.createThrottled(topic)
			for range batches {
				testnode.Until(t, testnode.Patience, "the partition accepts records", func() error {
					return kerr.ErrorForCode(c.do(produceRequest(topic, 1, batchSize)).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
				})
			}
			original := replicas(t, admin, topic)[0]
			if i < 2 {
				startReassignment(t, admin, topic)
			} else {
				startMove(t, admin, source, original)
			}
			copied := func() (size int64) {
				for _, r := range replicas(t, admin, topic) {
					if r.Dir != original.Dir {
						size = r.Size
					}
				}
				return size
			}
			await := func(size int64) {
				testnode.Until(t, testnode.Patience, "the copy grows", func() error {
					if got := copied(); got < size {
						return fmt.Errorf("%d of %d bytes", got, size)
					}
					return nil
				})
			}
			await(1)
			time.Sleep(300 * time.Millisecond) // a real process gives no event for a copy that does not advance
			if got := copied(); got > original.Size/2 {
				t.Errorf("%d of %d bytes were copied", got, original.Size)
			}
			setRate(t, admin, cluster, key, "1000000000")
			await(original.Size)
		})
	}
}

// setRate returns when both brokers have the value.
func setRate(t *testing.T, admin *kadm.Client, cluster *testnode.Cluster, key, value string) {
	t.Helper()
	for _, n := range cluster.Nodes {
		res, err := admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: key, Value: &value}}, n.ID)
		if err != nil || res[0].Err != nil {
			t.Fatal(res, err)
		}
		testnode.Until(t, testnode.Patience, "the broker has the rate", func() error {
			described, err := admin.DescribeBrokerConfigs(t.Context(), n.ID)
			if err != nil {
				return err
			}
			for _, c := range described[0].Configs {
				if c.Key == key && c.MaybeValue() == value {
					return nil
				}
			}
			return fmt.Errorf("%s is not %s", key, value)
		})
	}
}

// createThrottled creates a topic on broker 1 whose replicas are all throttled.
func (c *client) createThrottled(topic string) {
	c.t.Helper()
	req, all := createRequest(7, topic, -1), "*"
	row := &req.Topics[0]
	row.ReplicationFactor, row.ReplicaAssignment = -1, []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1}}}
	row.Configs = []kmsg.CreateTopicsRequestTopicConfig{
		{Name: "leader.replication.throttled.replicas", Value: &all}, {Name: "follower.replication.throttled.replicas", Value: &all},
	}
	c.check(c.do(req).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
}

func replicas(t *testing.T, admin *kadm.Client, topic string) (found []kadm.DescribedLogDirPartition) {
	t.Helper()
	brokers, err := admin.DescribeAllLogDirs(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, dirs := range brokers {
		dirs.EachPartition(func(p kadm.DescribedLogDirPartition) {
			if p.Topic == topic {
				found = append(found, p)
			}
		})
	}
	return found
}

func startReassignment(t *testing.T, admin *kadm.Client, topic string) {
	t.Helper()
	res, err := admin.AlterPartitionAssignments(t.Context(), kadm.AlterPartitionAssignmentsReq{topic: {0: {1, 2}}})
	if err != nil || res.Error() != nil {
		t.Fatal(res, err)
	}
}

func startMove(t *testing.T, admin *kadm.Client, n *testnode.Node, from kadm.DescribedLogDirPartition) {
	t.Helper()
	to := n.LogDirs[0]
	if to == from.Dir {
		to = n.LogDirs[1]
	}
	res, err := admin.AlterBrokerReplicaLogDirs(t.Context(), n.ID, kadm.AlterReplicaLogDirsReq{to: {from.Topic: {0: {}}}})
	if err != nil || res[from.Topic][0].Err != nil {
		t.Fatal(res, err)
	}
}

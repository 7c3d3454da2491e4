package quota

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// At 1,000 bytes per second, each replication throttle stops a copy after its first megabyte. The copy finishes when the rate is raised.
func TestReplicationThrottles(t *testing.T) {
	const batches, batchSize = 8, 900_000
	for i, key := range []string{
		"leader.replication.throttled.rate", "follower.replication.throttled.rate", "replica.alter.log.dirs.io.max.bytes.per.second",
	} {
		t.Run(key, func(t *testing.T) {
			cluster := testnode.NewCluster(t, testnode.ClusterOptions{Members: []testnode.Member{{LogDirs: 2}, {Roles: testnode.BrokerOnly}}})
			cluster.Start(t)
			source, admin := cluster.Node(1), kadm.NewClient(cluster.Client(t))
			topic, c := "copy", dial(t, source.Addr, "")
			setRate(t, admin, cluster, key, "1000")
			c.createThrottled(cluster, topic)
			for range batches {
				c.produceWhenReady(topic, batchSize)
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

func TestPausedMove(t *testing.T) { checkPausedMove(t, testnode.Ours) }

func TestPausedMoveOnKafka(t *testing.T) {
	testnode.NeedsInterop(t)
	checkPausedMove(t, testnode.Apache)
}

// Empty responses to followers use up the leader's throttle, so a very low one pauses a move. A move with nothing to copy still ends.
func checkPausedMove(t *testing.T, system testnode.System) {
	const key = "leader.replication.throttled.rate"
	cluster := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{{System: system}, {System: system, Roles: testnode.BrokerOnly}},
		Props:   map[string]string{"replication.quota.window.size.seconds": "1000"},
	})
	cluster.Start(t)
	admin, c := kadm.NewClient(cluster.Client(t)), dial(t, cluster.Node(1).Addr, "")
	for _, topic := range []string{"filled", "emptied"} {
		c.createThrottled(cluster, topic)
		c.produceWhenReady(topic, 100)
	}
	deleted, err := admin.DeleteRecords(t.Context(), kadm.Offsets{"emptied": {0: {Topic: "emptied", At: 1}}})
	if err != nil || deleted.Error() != nil {
		t.Fatal(deleted, err)
	}
	// The window allows 10,000 bytes. These responses stand for those that an idle follower gets in that time.
	idle := kmsg.NewPtrFetchRequest()
	idle.Version, idle.ReplicaID, idle.SessionEpoch = 12, 2, -1
	for range 1000 {
		c.check(c.do(idle).(*kmsg.FetchResponse).ErrorCode)
	}
	setRate(t, admin, cluster, key, "1")
	startReassignment(t, admin, "filled")
	startReassignment(t, admin, "emptied")
	awaitReassigned(t, admin, "emptied")
	time.Sleep(time.Second) // a real process gives no event for a copy that does not advance
	if found := replicas(t, admin, "filled"); len(found) != 2 || min(found[0].Size, found[1].Size) != 0 {
		t.Errorf("want an empty second replica, got %+v", found)
	}
	setRate(t, admin, cluster, key, "1000000000")
	awaitReassigned(t, admin, "filled")
}

func awaitReassigned(t *testing.T, admin *kadm.Client, topic string) {
	t.Helper()
	testnode.Until(t, testnode.Patience, "the reassignment of "+topic+" ends", func() error {
		running, err := admin.ListPartitionReassignments(t.Context(), kadm.TopicsSet{topic: {0: {}}})
		if err == nil && len(running[topic]) > 0 {
			return fmt.Errorf("running: %+v", running)
		}
		return err
	})
}

func (c *client) produceWhenReady(topic string, size int) {
	c.t.Helper()
	testnode.Until(c.t, testnode.Patience, "the partition accepts records", func() error {
		return kerr.ErrorForCode(c.do(produceRequest(topic, 1, size)).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
	})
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

// createThrottled creates a topic on broker 1 whose replicas are all throttled. It returns when every broker knows the topic,
// because the admin client asks any of them for metadata.
func (c *client) createThrottled(cluster *testnode.Cluster, topic string) {
	c.t.Helper()
	req, all := createRequest(7, topic, -1), "*"
	row := &req.Topics[0]
	row.ReplicationFactor, row.ReplicaAssignment = -1, []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1}}}
	row.Configs = []kmsg.CreateTopicsRequestTopicConfig{
		{Name: "leader.replication.throttled.replicas", Value: &all}, {Name: "follower.replication.throttled.replicas", Value: &all},
	}
	c.check(c.do(req).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
	metadata := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
	for _, n := range cluster.Nodes {
		broker := dial(c.t, n.Addr, "")
		testnode.Until(c.t, testnode.Patience, "the broker knows the topic", func() error {
			return kerr.ErrorForCode(broker.do(metadata).(*kmsg.MetadataResponse).Topics[0].ErrorCode)
		})
	}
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

package tiering

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weir/test/harness/seaweed"
	"weir/test/harness/testnode"
	"weir/test/harness/tierload"
)

type s3Cluster struct {
	*testnode.Cluster
	server *seaweed.Server
	load   *tierload.Load
}

// TestS3 uses one cluster, whose steps build on each other. Only node 1 is a controller, so that another can lose its disk.
func TestS3(t *testing.T) {
	c := &s3Cluster{server: seaweed.Start(t)}
	props := tierload.Props(3)
	maps.Copy(props, c.server.Settings("cluster"))
	props["transaction.state.log.replication.factor"] = "3"
	members := []testnode.Member{{}, {Roles: testnode.BrokerOnly}, {Roles: testnode.BrokerOnly}}
	c.Cluster = testnode.NewCluster(t, testnode.ClusterOptions{Members: members, Props: props})
	c.Start(t)
	c.load = tierload.Start(t, c.Cluster, 3)
	c.load.AwaitOffload(t)
	for _, step := range []func(*testing.T){c.surviveOutage, c.nameWrongSettings, c.refillEmptiedBroker} {
		step(t)
		c.electPreferred(t)
		c.load.AwaitOffload(t)
		c.load.Verify(t)
	}
}

// surviveOutage freezes the store, so that requests hang, and kills a leader meanwhile.
func (c *s3Cluster) surviveOutage(t *testing.T) {
	check(t, c.server.Process.Signal(syscall.SIGSTOP))
	frozen := tierload.Offsets(t, c.load.Admin.ListEndOffsets)
	c.load.AwaitCommits(t)
	c.Node(2).Kill(t)
	c.load.AwaitCommits(t)
	c.Node(2).Start(t)
	for range 4 { // several times the local retention
		c.load.AwaitCommits(t)
	}
	for p, start := range tierload.Offsets(t, c.load.Admin.ListLocalLogStartOffsets) {
		if start > frozen[p] {
			t.Errorf("partition %d is local from %d, but nothing from %d on can have been uploaded", p, start, frozen[p])
		}
	}
	check(t, c.server.Process.Signal(syscall.SIGCONT))
}

func (c *s3Cluster) nameWrongSettings(t *testing.T) {
	n := c.Node(3)
	for _, x := range []struct {
		key, value string
		findings   []string
	}{
		{"rsm.config.storage.aws.secret.access.key", "wrong-secret", []string{"cannot be used", "denies access"}},
		{storeKey, strings.Replace(n.Prop(storeKey), seaweed.Bucket, "missing", 1), []string{"cannot be used", "does not exist", "different stores"}},
	} {
		right := n.Prop(x.key)
		n.SetProp(t, x.key, x.value)
		n.Restart(t)
		testnode.Until(t, 2*testnode.Patience, "the doctor's findings about "+x.key, func() error {
			out := runTool(t, c.Node(1), "doctor", "--quick")
			if text := strings.Join(strings.Fields(out.Stdout), " "); slices.ContainsFunc(x.findings, func(f string) bool { return !strings.Contains(text, f) }) {
				return fmt.Errorf("%+v", out)
			}
			return nil
		})
		c.load.AwaitCommits(t)
		n.SetProp(t, x.key, right)
	}
	n.Restart(t)
	if log := n.LogText(t); strings.Contains(log, "wrong-secret") || strings.Contains(log, seaweed.SecretKey) {
		t.Error("the log has a secret key")
	}
}

// refillEmptiedBroker can only succeed through the store, because no broker has the oldest records.
func (c *s3Cluster) refillEmptiedBroker(t *testing.T) {
	n := c.Node(2)
	n.Stop(t)
	n.Wipe(t)
	n.Start(t)
}

// electPreferred waits until every broker is in sync and leads a partition again.
func (c *s3Cluster) electPreferred(t *testing.T) {
	testnode.Until(t, 4*testnode.Patience, "preferred leaders", func() error {
		topics, err := c.load.Admin.ListTopicsWithInternal(t.Context())
		for name, topic := range topics {
			for _, p := range topic.Partitions {
				if len(p.ISR) < len(p.Replicas) || p.Leader != p.Replicas[0] {
					out := runTool(t, c.Node(1), "leader-election", "--election-type", "preferred", "--all-topic-partitions")
					return fmt.Errorf("%s-%d: %d leads, and %v of %v are in sync; %+v", name, p.Partition, p.Leader, p.ISR, p.Replicas, out)
				}
			}
		}
		return err
	})
}

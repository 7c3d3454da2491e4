package security

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

const (
	// probeTopic has partition i only on node i+1, so that every broker can be asked to write and read.
	probeTopic = "probe"
	loadTopic  = "load"
	// replaceTimeout allows for three JVMs on a busy machine.
	replaceTimeout = 90 * time.Second
)

// replacement is a secured cluster, and what each login must be able to do in it.
type replacement struct {
	*testnode.Cluster
	adminClient *kgo.Client
	expected    map[scramLogin]access
	tenants     []tenant
}

// Followers are replaced first, so Apache Kafka controls the mixed cluster on the way to Weir, and Weir on the way back.
func TestSecuredClusterIsReplacedInPlace(t *testing.T) {
	testnode.Oracle(t)
	r := startReplacement(t)
	load := r.startLoad(t)
	r.checkAccess(t, r.allLogins()...)
	r.rotateTenants(t, r.Node(1))
	for _, way := range [][2]testnode.System{{testnode.Apache, testnode.Ours}, {testnode.Ours, testnode.Apache}} {
		from, to := way[0], way[1]
		controlled := false
		for range r.Nodes {
			n := r.nextToReplace(t, from)
			n.Stop(t)
			load.awaitProgress(t)
			n.Become(t, to)
			n.Start(t)
			r.awaitInSync(t)
			r.checkAccess(t, r.allLogins()...)

			mixed := slices.ContainsFunc(r.Nodes, func(n *testnode.Node) bool { return n.System() == from })
			if mixed && !controlled {
				r.electControllerOf(t, from)
			}
			before := r.WaitLeader(t, replaceTimeout, -1)
			for _, entry := range r.Nodes {
				r.rotateTenants(t, entry)
			}
			after := r.WaitLeader(t, replaceTimeout, -1)
			controller := r.Node(after.Leader).System()
			controlled = controlled || mixed && before.Epoch == after.Epoch && controller == from
			load.awaitProgress(t)
			t.Logf("node %d runs %s; the active controller is node %d (%s)", n.ID, to, after.Leader, controller)
		}
		if !controlled {
			t.Errorf("%s never controlled the mixed cluster for a whole round of changes", from)
		}
	}
	r.checkAccess(t, r.allLogins()...)
	load.stopAndVerify(t)
}

func startReplacement(t *testing.T) *replacement {
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{System: testnode.Apache}),
		Security: &testnode.Security{
			Mechanisms: []string{"SCRAM-SHA-512", "SCRAM-SHA-256"},
			Users:      []string{"alice", "bob", "carol", "slow", "loader"},
		},
		Props: map[string]string{
			"delegation.token.secret.key":        "token-key",
			"offsets.topic.replication.factor":   "3",
			"offsets.topic.num.partitions":       "1",
			"controller.quorum.fetch.timeout.ms": "10000",
			// Each system then starts from the other's snapshot.
			"metadata.log.max.record.bytes.between.snapshots": "2048",
		},
	})
	c.Start(t)
	r := &replacement{Cluster: c, adminClient: c.Client(t, kgo.MetadataMinAge(200*time.Millisecond))}
	entry := c.Node(1)
	r.createTopics(t, entry)
	r.createACLs(t, entry,
		topicRule("alice", kmsg.ACLOperationWrite, probeTopic),
		topicRule("alice", kmsg.ACLOperationRead, "pro").prefixed(),
		topicRule("alice", kmsg.ACLOperationCreate, "new-").prefixed(),
		topicRule("bob", kmsg.ACLOperationAll, "*"),
		topicRule("bob", kmsg.ACLOperationWrite, probeTopic).denied(),
		topicRule("carol", kmsg.ACLOperationAll, "*").from("127.0.0.2"),
		topicRule("slow", kmsg.ACLOperationAll, probeTopic),
		topicRule("loader", kmsg.ACLOperationAll, loadTopic),
		topicRule("loader", kmsg.ACLOperationRead, loadTopic).onGroup())
	r.setQuotas(t, entry, "slow", true)
	alice := access{write: granted, read: granted, create: granted, describeACLs: denied}
	r.expected = map[scramLogin]access{
		passwordLogin(testnode.AdminUser): {write: granted, read: granted, create: granted, describeACLs: granted},
		passwordLogin("alice"):            alice,
		passwordLogin("alice").sha256():   alice,
		passwordLogin("bob"):              {write: denied, read: granted, create: granted, describeACLs: denied},
		passwordLogin("carol"):            nothingGranted,
		passwordLogin("slow"):             {write: throttled, read: throttled, create: denied, describeACLs: denied},
		passwordLogin("nobody"):           loginRefused,
		{user: "alice", password: "bad"}:  loginRefused,
		r.createToken(t, entry, "alice"):  alice,
	}
	return r
}

func (r *replacement) createTopics(t *testing.T, entry *testnode.Node) {
	req := kmsg.NewPtrCreateTopicsRequest()
	for name, replicas := range map[string][][]int32{probeTopic: {{1}, {2}, {3}}, loadTopic: {{1, 2, 3}, {2, 3, 1}, {3, 1, 2}}} {
		topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
		for i, ids := range replicas {
			topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{
				Partition: int32(i), Replicas: ids,
			})
		}
		if name == loadTopic {
			topic.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: kmsg.StringPtr("2")}}
		}
		req.Topics = append(req.Topics, topic)
	}
	for _, topic := range r.sendAsAdmin(t, entry, req).(*kmsg.CreateTopicsResponse).Topics {
		requireNoErrorCode(t, entry, req, topic.ErrorCode)
	}
}

// nextToReplace returns a node of the system, and the active controller only if it is the last one.
func (r *replacement) nextToReplace(t *testing.T, system testnode.System) *testnode.Node {
	leader := r.WaitLeader(t, replaceTimeout, -1).Leader
	for _, n := range r.Nodes {
		if n.System() == system && n.ID != leader {
			return n
		}
	}
	return r.Node(leader)
}

// electControllerOf restarts the active controller until a node of the system has that role.
func (r *replacement) electControllerOf(t *testing.T, system testnode.System) {
	for range 5 {
		leader := r.Node(r.WaitLeader(t, replaceTimeout, -1).Leader)
		if leader.System() == system {
			return
		}
		leader.Restart(t)
		r.awaitInSync(t)
	}
}

// awaitInSync waits for all replicas, and gives partitions back to their first replica so that the new node leads some.
func (r *replacement) awaitInSync(t *testing.T) {
	t.Helper()
	admin := kadm.NewClient(r.adminClient)
	testnode.Until(t, replaceTimeout, "all replicas in sync, led by the first", func() error {
		topics, err := admin.ListTopicsWithInternal(t.Context())
		if err != nil {
			return err
		}
		topics.EachPartition(func(p kadm.PartitionDetail) {
			if len(p.ISR) != len(p.Replicas) || p.Leader != p.Replicas[0] {
				err = fmt.Errorf("%s-%d has leader %d and ISR %v of %v", p.Topic, p.Partition, p.Leader, p.ISR, p.Replicas)
			}
		})
		if err != nil {
			_, electErr := admin.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, nil)
			// lint: spaces the election requests to a real controller
			time.Sleep(200 * time.Millisecond)
			return fmt.Errorf("%w (election: %v)", err, electErr)
		}
		return nil
	})
}

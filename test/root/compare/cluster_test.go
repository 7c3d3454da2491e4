package compare

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/common/security/testcert"
	"weir/test/harness/loopfs"
	"weir/test/harness/testnode"
)

const (
	adminTimeout = 2 * time.Minute
	pollInterval = 100 * time.Millisecond
)

const tlsPort = 9094

// cluster is the nodes of one layout, each with a network namespace and a file system.
type cluster struct {
	*testnode.Cluster
	layout  layout
	volumes map[int32]*testnode.Volume
	servers []string
	roots   *x509.CertPool // for the TLS listener of a single node
	days    int            // that it has begun
}

func newCluster(t *testing.T, s *system, l layout) *cluster {
	c := &cluster{layout: l, volumes: map[int32]*testnode.Volume{}}
	members := testnode.Nodes(l.nodes, testnode.Member{System: s.kind})
	if l == twoNodes {
		members[1].Roles = testnode.BrokerOnly
	}
	replicas, inSync := fmt.Sprint(len(members)), fmt.Sprint(max(1, len(members)-1))
	c.Cluster = testnode.NewCluster(t, testnode.ClusterOptions{
		Members: members,
		Hosts:   true,
		Stock:   l == oneNode, // without its second compiler, Java signs far more slowly
		Props: map[string]string{
			"default.replication.factor":               replicas,
			"min.insync.replicas":                      inSync,
			"offsets.topic.replication.factor":         replicas,
			"transaction.state.log.replication.factor": replicas,
			"transaction.state.log.min.isr":            inSync,
			// The same node coordinates and leads in every run.
			"offsets.topic.num.partitions":         "1",
			"transaction.state.log.num.partitions": "1",
			// With the default of 300 s, a day would wait that long for Apache Kafka.
			"auto.leader.rebalance.enable":            fmt.Sprint(l.rebalances),
			"leader.imbalance.check.interval.seconds": "60",
			// Compaction runs often, and costs little.
			"log.cleaner.backoff.ms":         "500",
			"log.cleaner.dedupe.buffer.size": "2097152",
		},
	})
	for _, n := range c.Nodes {
		n.SetBinary(s.binary)
		if s.detectsLate {
			n.SetProp(t, config.KeyFastDetection, "false")
		}
		c.volumes[n.ID] = n.MoveToVolume(t, loopfs.Ext4, 2<<30)
		c.servers = append(c.servers, n.Addr)
	}
	if l == oneNode {
		c.prepareForCrowd(t, c.Nodes[0])
	}
	return c
}

// prepareForCrowd gives a node a TLS listener with an RSA key, and a common limit on open files.
func (c *cluster) prepareForCrowd(t *testing.T, n *testnode.Node) {
	address := findTLSAddress(n)
	host, _, _ := strings.Cut(address, ":")
	cert := testcert.SelfSigned(t, testcert.Spec{Name: "node", Hosts: []string{host}, Key: testcert.RSA})
	c.roots = cert.Pool()
	for key, value := range cert.Keystore(testcert.PKCS12) {
		n.SetProp(t, key, value)
	}
	n.SetProp(t, "listeners", n.Prop("listeners")+",SSL://"+address)
	n.SetProp(t, "listener.security.protocol.map", n.Prop("listener.security.protocol.map")+",SSL:SSL")
	n.LimitOpenFiles(4096)
}

func findTLSAddress(n *testnode.Node) string {
	host, _, _ := strings.Cut(n.Addr, ":")
	return fmt.Sprintf("%s:%d", host, tlsPort)
}

// beginDay keeps Apache Kafka's nodes, which start slowly. Weir's start empty, since outages raise their timeouts.
func (c *cluster) beginDay(t *testing.T) {
	c.days++
	for _, n := range c.Nodes {
		if n.System() == testnode.Ours {
			if n.Running() {
				n.Kill(t)
			}
			n.Wipe(t)
		}
	}
	for _, n := range c.Nodes {
		if !n.Running() {
			n.Launch(t)
		}
	}
	for _, n := range c.Nodes {
		n.WaitReady(t)
	}
}

// retry repeats a step until it succeeds, or until adminTimeout has passed.
func retry(ctx context.Context, step func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	for {
		err := step(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(pollInterval):
		}
	}
}

// operator administers a cluster, and retries what fails.
type operator struct {
	t      *testing.T
	client *kgo.Client
	admin  *kadm.Client
}

// assignment has the replicas of partitions, with the preferred leader first.
type assignment map[partition][]int32

func newOperator(t *testing.T, c *cluster) operator {
	cl := c.Client(t, kgo.MetadataMinAge(50*time.Millisecond), kgo.RequestTimeoutOverhead(3*time.Second))
	return operator{t, cl, kadm.NewClient(cl)}
}

func (o operator) do(what string, step func(context.Context) error) {
	o.t.Helper()
	if err := retry(o.t.Context(), step); err != nil {
		o.t.Fatalf("cannot %s: %v", what, err)
	}
}

func describeTopic(name string, configs map[string]string, replicas ...[]int32) kmsg.CreateTopicsRequestTopic {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	for index, ids := range replicas {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(index), Replicas: ids})
	}
	for key, value := range configs {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	return topic
}

func (o operator) createTopics(topics ...kmsg.CreateTopicsRequestTopic) {
	o.do("create topics", func(ctx context.Context) error {
		request := kmsg.NewPtrCreateTopicsRequest()
		request.Topics = topics
		response, err := request.RequestWith(ctx, o.client)
		if err != nil {
			return err
		}
		for _, topic := range response.Topics {
			if topic.ErrorCode != kerr.TopicAlreadyExists.Code {
				err = errors.Join(err, kerr.ErrorForCode(topic.ErrorCode))
			}
		}
		return err
	})
}

// awaitKnownEverywhere is for kafka-go, whose consumer never reads a topic that was unknown when it joined its group.
func (o operator) awaitKnownEverywhere(topic string) {
	for _, broker := range o.client.SeedBrokers() {
		o.do("find a new topic at each broker", func(ctx context.Context) error {
			request := kmsg.NewPtrMetadataRequest()
			request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
			response, err := request.RequestWith(ctx, broker)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(response.Topics[0].ErrorCode)
		})
	}
}

func (o operator) deleteTopics() {
	o.do("delete the topics", func(ctx context.Context) error {
		topics, err := o.admin.ListTopics(ctx)
		if err != nil {
			return err
		}
		deleted, err := o.admin.DeleteTopics(ctx, topics.Names()...)
		return errors.Join(err, deleted.Error())
	})
}

func (o operator) placeCoordinators(replicas []int32) {
	o.do("create the internal topics", func(ctx context.Context) error {
		groups := o.admin.FindGroupCoordinators(ctx, "any")
		return errors.Join(groups.Error(), o.admin.FindTxnCoordinators(ctx, "any").Error())
	})
	o.reassign(assignment{{"__consumer_offsets", 0}: replicas, {"__transaction_state", 0}: replicas})
	o.awaitInSync()
	o.electPreferred()
}

func (o operator) startReassignment(plan assignment) {
	var request kadm.AlterPartitionAssignmentsReq
	for p, replicas := range plan {
		request.Assign(p.Topic, p.Index, replicas)
	}
	o.do("reassign partitions", func(ctx context.Context) error {
		response, err := o.admin.AlterPartitionAssignments(ctx, request)
		return errors.Join(err, response.Error())
	})
}

func (o operator) reassign(plan assignment) {
	o.startReassignment(plan)
	o.do("finish the reassignment", func(ctx context.Context) error {
		return o.checkPartitions(ctx, func(p kadm.PartitionDetail) bool {
			replicas, moves := plan[partition{p.Topic, p.Partition}]
			return !moves || slices.Equal(p.Replicas, replicas)
		})
	})
}

func (o operator) awaitInSync() {
	o.do("get all replicas in sync", func(ctx context.Context) error {
		return o.checkPartitions(ctx, func(p kadm.PartitionDetail) bool { return len(p.ISR) == len(p.Replicas) })
	})
}

func (o operator) electPreferred() {
	o.do("elect the preferred leaders", func(ctx context.Context) error {
		if _, err := o.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, nil); err != nil {
			return err
		}
		return o.checkPartitions(ctx, hasPreferredLeader)
	})
}

func hasPreferredLeader(p kadm.PartitionDetail) bool { return p.Leader == p.Replicas[0] }

func (o operator) checkPartitions(ctx context.Context, isRight func(kadm.PartitionDetail) bool) error {
	topics, err := o.admin.ListTopicsWithInternal(ctx)
	topics.EachPartition(func(p kadm.PartitionDetail) {
		if p.Err != nil || !isRight(p) {
			err = fmt.Errorf("a partition is %+v", p)
		}
	})
	return err
}

func failOn(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

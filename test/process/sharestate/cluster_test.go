package sharestate

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/test/harness/testnode"
)

// startApart returns a cluster whose share coordinator is node 1, and in which node 2 holds topic t and the groups.
func startApart(t *testing.T, coordinator, leader testnode.System) (*testnode.Cluster, *session) {
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{{System: coordinator}, {System: leader, Roles: testnode.BrokerOnly}},
		Props: map[string]string{
			"share.coordinator.state.topic.num.partitions": "1", "share.coordinator.state.topic.min.isr": "1", "offsets.topic.num.partitions": "1",
			"group.share.heartbeat.interval.ms": "200", "group.share.min.heartbeat.interval.ms": "200",
		},
	})
	if coordinator != testnode.Ours { // Kafka does not start the topic with fewer replicas and raise them
		c.Node(1).SetProp(t, "share.coordinator.state.topic.replication.factor", "1")
	}
	c.Node(1).Start(t)
	s := connect(t, c.Node(1), map[string]uuid.UUID{})
	find := &kmsg.FindCoordinatorRequest{CoordinatorType: 2, CoordinatorKeys: []string{"g:" + testnode.ClusterID + ":0"}}
	testnode.Until(t, testnode.Patience, "the state topic", func() error {
		res, err := find.RequestWith(t.Context(), s.current)
		if err == nil && res.Coordinators[0].NodeID != 1 {
			err = fmt.Errorf("%+v", res.Coordinators[0])
		}
		return err
	})
	c.Node(2).Start(t)
	create := kmsg.NewPtrCreateTopicsRequest()
	for _, name := range []string{"t", "__consumer_offsets"} {
		create.Topics = append(create.Topics, kmsg.CreateTopicsRequestTopic{
			Topic: name, NumPartitions: -1, ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{2}}},
		})
	}
	created, err := create.RequestWith(t.Context(), s.current)
	if err != nil || len(created.Topics) != 2 || created.Topics[0].ErrorCode != 0 || created.Topics[1].ErrorCode != 0 {
		t.Fatalf("%+v: %v", created, err)
	}
	for _, topic := range created.Topics {
		s.topics[topic.Topic] = topic.TopicID
	}
	return c, s
}

// acceptRecords has a share group accept ten records, and checks what the coordinator stored.
func acceptRecords(t *testing.T, c *testnode.Cluster, s *session) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*testnode.Patience)
	defer cancel()
	alter := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: kmsg.StringPtr("earliest")}},
	}}}
	if res, err := alter.RequestWith(ctx, s.current); err != nil || res.Resources[0].ErrorCode != 0 {
		t.Fatalf("%+v: %v", res, err)
	}
	producer := c.Client(t, kgo.DefaultProduceTopic("t"))
	for range 10 {
		if err := producer.ProduceSync(ctx, kgo.StringRecord("v")).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	consumer := c.Client(t, kgo.ShareGroup("g"), kgo.ConsumeTopics("t"))
	for accepted := 0; accepted < 10; {
		fetches := consumer.PollFetches(ctx)
		for _, r := range fetches.Records() {
			r.Ack(kgo.AckAccept)
			accepted++
		}
		if err := errors.Join(fetches.Err(), consumer.FlushAcks(ctx)); err != nil {
			t.Fatal(err)
		}
	}
	// A leader stores the acknowledged batch, or the start offset after it.
	if got := s.send("read g | t 0 leader=0"); !strings.HasSuffix(got, "start=10") && !strings.HasSuffix(got, "start=0 0-9:2:1") {
		t.Errorf("the coordinator holds %s", got)
	}
}

func TestRemoteCoordinatorAndRaisedReplicationFactor(t *testing.T) {
	testnode.SkipIfShort(t)
	c, s := startApart(t, testnode.Ours, testnode.Ours)
	acceptRecords(t, c, s)
	t.Run("raised", func(t *testing.T) {
		testnode.NeedsInterop(t) // for its duration only: the controller waits before it adds replicas
		admin := kadm.NewClient(c.Client(t))
		testnode.Until(t, testnode.Patience, "a second replica", func() error {
			m, err := admin.Metadata(t.Context(), stateTopic)
			if topic := m.Topics[stateTopic]; err == nil && (!topic.IsInternal || len(topic.Partitions[0].ISR) != 2) {
				err = fmt.Errorf("%+v", topic)
			}
			return err
		})
	})
}

func TestKafkaAsCoordinatorOrAsItsClient(t *testing.T) {
	testnode.NeedsInterop(t)
	t.Run("coordinator", func(t *testing.T) {
		c, s := startApart(t, testnode.Apache, testnode.Ours)
		acceptRecords(t, c, s)
	})
	t.Run("client", func(t *testing.T) {
		c, s := startApart(t, testnode.Ours, testnode.Apache)
		acceptRecords(t, c, s)
	})
}

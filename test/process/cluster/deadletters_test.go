package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/sharestate"
	"weir/test/harness/shareload"
	"weir/test/harness/testnode"
)

// TestDeadLettersOutliveTheirLeader rejects records while their queue cannot be created, and then kills their leader.
// The group has no member from then on, so the new leader has to find the letters and create the queue by itself.
func TestDeadLettersOutliveTheirLeader(t *testing.T) {
	t.Parallel()
	const topic, queue, records = "work", "dead.work", 100
	props := shareload.Props()
	maps.Copy(props, map[string]string{
		"offsets.topic.num.partitions": "1", "default.replication.factor": "2",
		"broker.session.timeout.ms": "2000", "broker.heartbeat.interval.ms": "300",
	})
	x := &ordeal{Cluster: testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{}), Props: props})}
	x.Start(t)
	client := x.Client(t, prompt...)
	setConfigs(t, client, kmsg.ConfigResourceTypeGroupConfig, "rejecters", "share.auto.offset.reset=earliest",
		"errors.deadletterqueue.topic.name="+queue, "errors.deadletterqueue.copy.record.enable=true")
	testnode.Until(t, testnode.Patience, "the topic", func() error {
		if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 3, nil, topic); !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		}
		return nil
	})
	var work []*kgo.Record
	missing := map[string]bool{}
	for i := range records {
		work, missing[strconv.Itoa(i)] = append(work, &kgo.Record{Topic: topic, Value: []byte(strconv.Itoa(i))}), true
	}
	if err := x.Client(t).ProduceSync(t.Context(), work...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	rejectAll(t, x, topic, records)

	x.awaitLeader(t, topic, 0).Kill(t)
	setConfigs(t, client, kmsg.ConfigResourceTypeBroker, "", "errors.deadletterqueue.auto.create.topics.enable=true",
		"errors.deadletterqueue.topic.name.prefix=dead.")
	reader := x.Client(t, kgo.ConsumeTopics(queue), kgo.MetadataMinAge(100*time.Millisecond), kgo.MetadataMaxAge(time.Second))
	testnode.Until(t, 3*testnode.Patience, "every record in "+queue, func() error {
		for _, r := range pollBriefly(t, reader) {
			delete(missing, string(r.Value))
		}
		if len(missing) > 0 {
			return fmt.Errorf("%d are missing", len(missing))
		}
		return nil
	})
}

// rejectAll has a member reject records until all of them are stored as archiving. A reject that fails is repeated,
// because its record returns.
func rejectAll(t *testing.T, x *ordeal, topic string, records int) {
	t.Helper()
	member := x.Client(t, kgo.ShareGroup("rejecters"), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(200*time.Millisecond))
	defer member.Close()
	testnode.Until(t, 3*testnode.Patience, "every record to be stored as archiving", func() error {
		for _, r := range pollBriefly(t, member) {
			r.Ack(kgo.AckReject)
		}
		if err := member.FlushAcks(t.Context()); err != nil {
			return err
		}
		return checkArchiving(t.Context(), member, topic, records)
	})
}

// checkArchiving reads the group's stored state, without a leader epoch so that it fences nobody.
func checkArchiving(ctx context.Context, client *kgo.Client, topic string, records int) error {
	topics, err := kadm.NewClient(client).ListTopicsWithInternal(ctx, topic, sharestate.Topic)
	if err != nil {
		return err
	}
	req := &kmsg.ReadShareGroupStateRequest{GroupID: "rejecters", Topics: []kmsg.ReadShareGroupStateRequestTopic{
		{TopicID: topics[topic].ID, Partitions: []kmsg.ReadShareGroupStateRequestTopicPartition{{LeaderEpoch: -1}}},
	}}
	res, err := req.RequestWith(ctx, client.Broker(int(topics[sharestate.Topic].Partitions[0].Leader)))
	if err != nil {
		return err
	}
	stored := res.Topics[0].Partitions[0]
	for _, b := range stored.StateBatches {
		if b.DeliveryState == int8(sharestate.Archiving) {
			records -= int(b.LastOffset - b.FirstOffset + 1)
		}
	}
	if records > 0 {
		return fmt.Errorf("the state is %+v", stored)
	}
	return nil
}

// pollBriefly ignores errors, which show as missing records.
func pollBriefly(t *testing.T, client *kgo.Client) []*kgo.Record {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	return client.PollFetches(ctx).Records()
}

func setConfigs(t *testing.T, client *kgo.Client, kind kmsg.ConfigResourceType, name string, settings ...string) {
	t.Helper()
	r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for _, s := range settings {
		key, value, _ := strings.Cut(s, "=")
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value})
	}
	testnode.Until(t, 2*testnode.Patience, "the settings to be stored", func() error {
		res, err := (&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{r}}).RequestWith(t.Context(), client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(res.Resources[0].ErrorCode)
	})
}

package backup

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

const (
	partitions = 3
	restoredID = "QOfnZcV2QUOKkeBBK4RQ4Q"
)

func formatCluster(t *testing.T, system testnode.System, nodes int, id string) *testnode.Cluster {
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members:   testnode.Nodes(nodes, testnode.Member{System: system}),
		ClusterID: id,
		Props: map[string]string{
			"auto.create.topics.enable":                "false",
			"default.replication.factor":               fmt.Sprint(nodes),
			"offsets.topic.replication.factor":         fmt.Sprint(nodes),
			"offsets.topic.num.partitions":             "3",
			"transaction.state.log.replication.factor": fmt.Sprint(nodes),
			"transaction.state.log.num.partitions":     "3",
		},
	})
	if system == testnode.Ours {
		for _, n := range c.Nodes {
			n.EnableRegistry(t)
		}
	}
	return c
}

func joinAddresses(c *testnode.Cluster) string {
	var addresses []string
	for _, n := range c.Nodes {
		addresses = append(addresses, n.Addr)
	}
	return strings.Join(addresses, ",")
}

// connect returns a client that finds a new leader quickly.
func connect(t *testing.T, c *testnode.Cluster, options ...kgo.Opt) *kgo.Client {
	return c.Client(t, append(options,
		kgo.MetadataMinAge(50*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }),
		kgo.RequestRetries(1000),
		kgo.UnknownTopicRetries(-1),
		kgo.FetchMaxWait(100*time.Millisecond),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ProducerLinger(0),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
	)...)
}

func createTopic(t *testing.T, admin *kadm.Client, name string, count int32, configs map[string]*string) {
	testnode.Until(t, timeout, "the creation of "+name, func() error {
		_, err := admin.CreateTopic(t.Context(), count, -1, configs, name)
		if errors.Is(err, kerr.TopicAlreadyExists) {
			return nil // after a retry
		}
		return err
	})
}

// awaitReplicas returns the topics once all their replicas are in sync.
func awaitReplicas(t *testing.T, admin *kadm.Client) (topics kadm.TopicDetails) {
	testnode.Until(t, timeout, "full ISRs", func() (err error) {
		topics, err = admin.ListTopicsWithInternal(t.Context())
		topics.EachPartition(func(p kadm.PartitionDetail) {
			if p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
				err = fmt.Errorf("got %+v", p)
			}
		})
		return err
	})
	return topics
}

func fetchOffsets(t *testing.T, admin *kadm.Client, group string) (offsets kadm.OffsetResponses) {
	testnode.Until(t, timeout, "the offsets of "+group, func() (err error) {
		offsets, err = admin.FetchOffsets(t.Context(), group)
		if errors.Is(err, kerr.GroupIDNotFound) {
			return nil
		}
		return errors.Join(err, offsets.Error())
	})
	return offsets
}

// readTopics returns all committed records. To find each partition's end it appends a record, which also shows that
// the partition takes writes and that no transaction stays open.
func readTopics(t *testing.T, c *testnode.Cluster, topics ...string) (records []*kgo.Record) {
	const endKey = "end of the partition"
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	client := connect(t, c, kgo.ConsumeTopics(topics...))
	defer client.Close()
	var ends []*kgo.Record
	for _, topic := range topics {
		for p := range int32(partitions) {
			ends = append(ends, &kgo.Record{Topic: topic, Partition: p, Key: []byte(endKey), Value: []byte{}})
		}
	}
	check(t, client.ProduceSync(ctx, ends...).FirstErr())
	for pending := len(ends); pending > 0; {
		fetches := client.PollFetches(ctx)
		check(t, fetches.Err())
		for _, r := range fetches.Records() {
			if string(r.Key) == endKey {
				pending--
			} else {
				records = append(records, r)
			}
		}
	}
	return records
}

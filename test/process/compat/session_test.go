package compat

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

// session is a client of one running node. Its methods fail the test on any error.
type session struct {
	t       *testing.T
	node    *testnode.Node
	cluster *cluster // nil for a node that is not a fixture's
	client  *kgo.Client
	admin   *kadm.Client
}

func connect(t *testing.T, n *testnode.Node) *session {
	n.WaitLeaders(t)
	s := &session{t: t, node: n}
	s.client = s.newClient()
	s.admin = kadm.NewClient(s.client)
	return s
}

func (s *session) newClient(opts ...kgo.Opt) *kgo.Client {
	return s.node.Client(s.t, append([]kgo.Opt{
		kgo.ConnIdleTimeout(10 * time.Minute), // a share session, and so its metrics, end with the connection
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerLinger(0),
		kgo.RecordDeliveryTimeout(testnode.Patience),
		kgo.MetadataMinAge(10 * time.Millisecond),
	}, opts...)...)
}

func (s *session) topic(name string) kadm.TopicDetail {
	topics, err := s.admin.ListTopics(s.t.Context(), name)
	check(s.t, err, topics.Error())
	return topics[name]
}

func (s *session) produce(client *kgo.Client, topic, key string, value []byte) int64 {
	r := &kgo.Record{Topic: topic, Key: []byte(key), Value: value, Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("v")}}}
	check(s.t, client.ProduceSync(s.t.Context(), r).FirstErr())
	return r.Offset
}

// produceBatch sends an encoded batch to partition 0 and returns its base offset.
func (s *session) produceBatch(topic string, b batch.Batch) int64 {
	req := kmsg.NewPtrProduceRequest()
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic:      topic,
		TopicID:    s.topic(topic).ID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b}},
	}}
	res, err := req.RequestWith(s.t.Context(), s.client)
	check(s.t, err)
	p := res.Topics[0].Partitions[0]
	check(s.t, kerr.ErrorForCode(p.ErrorCode))
	return p.BaseOffset
}

type isolation int8

const (
	readUncommitted isolation = iota
	readCommitted
)

// read returns every record of a partition that is visible at an isolation level.
func (s *session) read(topic string, partition int32, level isolation) []*kgo.Record {
	detail := s.topic(topic)
	starts, err := s.admin.ListStartOffsets(s.t.Context(), topic)
	check(s.t, err, starts.Error())
	opts := kgo.ProcessFetchPartitionOpts{Offset: starts[topic][partition].Offset}
	if level == readCommitted {
		opts.IsolationLevel = kgo.ReadCommitted()
	}
	var records []*kgo.Record
	for {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, opts.Offset, 1<<20
		req := kmsg.NewPtrFetchRequest()
		req.IsolationLevel = int8(level)
		req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: detail.ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		res, err := req.RequestWith(s.t.Context(), s.client.Broker(int(detail.Partitions[partition].Leader)))
		check(s.t, err)
		fetched, next := kgo.ProcessFetchPartition(opts, &res.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
		check(s.t, fetched.Err)
		if next == opts.Offset {
			return records
		}
		records, opts.Offset = append(records, fetched.Records...), next
	}
}

// awaitKeys waits until the committed records of partition 0 have exactly these keys.
func (s *session) awaitKeys(topic string, want ...string) {
	s.t.Helper()
	testnode.Until(s.t, testnode.Patience, "keys of "+topic, func() error {
		var got []string
		for _, r := range s.read(topic, 0, readCommitted) {
			got = append(got, string(r.Key))
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
}

package cluster

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/load"
	"weir/test/harness/testnode"
)

// startNodeLoad creates a topic on a single node and writes a batch to it every millisecond.
func startNodeLoad(t *testing.T, n *testnode.Node, topic string, partitions int32, w load.Writer) *load.Load {
	t.Helper()
	createTopic(t, n, topic, partitions, nil)
	return load.Start(t, load.Config{
		Topic: topic, Partitions: partitions, Writers: []load.Writer{w}, Batch: 8, Interval: time.Duration(partitions) * time.Millisecond,
		Client: []kgo.Opt{kgo.SeedBrokers(n.Addr), kgo.MaxBufferedRecords(400), kgo.RetryBackoffFn(quickly)}, Patience: time.Minute,
	})
}

// readTopic reads every partition from its start to its present end. Offsets must be without holes.
func readTopic(ctx context.Context, addr, topic string, opts ...kgo.Opt) (map[int32][]string, error) {
	c, err := kgo.NewClient(append(opts, kgo.SeedBrokers(addr), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(100*time.Millisecond))...)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	ends, err := kadm.NewClient(c).ListEndOffsets(ctx, topic)
	if err != nil {
		return nil, err
	}
	out, missing := map[int32][]string{}, int64(0)
	for p, o := range ends[topic] {
		if o.Err != nil {
			return nil, fmt.Errorf("%s-%d: %w", topic, p, o.Err)
		}
		missing += o.Offset
	}
	for missing > 0 {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err0(); err != nil {
			return nil, fmt.Errorf("%s: %d records missing: %w", topic, missing, err)
		}
		for _, e := range fetches.Errors() {
			return nil, fmt.Errorf("%s-%d: %w", e.Topic, e.Partition, e.Err)
		}
		for _, r := range fetches.Records() {
			if have := out[r.Partition]; r.Offset != int64(len(have)) {
				return nil, fmt.Errorf("%s-%d: offset %d follows %d", topic, r.Partition, r.Offset, len(have)-1)
			}
			out[r.Partition] = append(out[r.Partition], string(r.Value))
			if r.Offset < ends[topic][r.Partition].Offset {
				missing--
			}
		}
	}
	return out, nil
}

// produceOne sends one record in a batch without producer id and returns its offset. The client must speak a version that
// names topics.
func produceOne(ctx context.Context, c *kgo.Client, r *kgo.Record, acks int16) (int64, error) {
	b := batch.NewBuilder(batch.NewOptions())
	var headers []batch.Header
	for _, h := range r.Headers {
		headers = append(headers, batch.Header{Key: []byte(h.Key), Value: h.Value})
	}
	b.Append(time.Now().UnixMilli(), r.Key, r.Value, headers)
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = acks, 5000
	t, p := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
	t.Topic, p.Partition, p.Records = r.Topic, r.Partition, b.Build()
	t.Partitions = append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	raw, err := c.Broker(1).Request(ctx, req)
	if err != nil {
		return -1, err
	}
	res := raw.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	return res.BaseOffset, kerr.ErrorForCode(res.ErrorCode)
}

// createTopic creates a topic and waits for nothing: when it returns, the topic can be produced to.
func createTopic(t testing.TB, n *testnode.Node, topic string, partitions int32, configs map[string]string) {
	t.Helper()
	c := map[string]*string{}
	for k, v := range configs {
		c[k] = &v
	}
	if _, err := n.Admin(t).CreateTopic(t.Context(), partitions, 1, c, topic); err != nil {
		t.Fatal(err)
	}
}

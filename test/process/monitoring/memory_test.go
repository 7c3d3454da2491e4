package monitoring

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

const (
	largeRecordBytes = 120 << 20
	// modestPeakBytes is less than a node needs that holds one such record.
	modestPeakBytes = 150 << 20
)

func TestScrapeHoldsNoLargeRecord(t *testing.T) {
	c := startCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{{}, {Roles: testnode.BrokerOnly}, {Roles: testnode.BrokerOnly}},
		Props:   map[string]string{"offsets.topic.num.partitions": "1"},
	})
	const partitions = 3 // one is on the coordinator
	c.createTopic(t, "images", partitions, 1, nil)
	b := buildInflating(largeRecordBytes, largeRecordBytes, 10)
	for p := range int32(partitions) {
		c.produceBatch(t, "images", p, b)
	}
	c.commit(t, "viewer", "images", partitions, 2)
	c.until(t, "the age in each partition", c.Nodes, func(all scraped) (errs []error) {
		for p := range partitions {
			labels := []string{"consumergroup", "viewer", "partition", fmt.Sprint(p)}
			errs = append(errs, all.positive("weir_consumergroup_lag_seconds", labels...))
		}
		return errs
	})
	for _, n := range c.Nodes {
		expectModestPeak(t, n)
	}
}

func TestRegistryHoldsOneRecordOfABatch(t *testing.T) {
	n := testnode.New(t, testnode.Options{Props: map[string]string{"offsets.topic.num.partitions": "1"}})
	n.EnableRegistry(t)
	n.Start(t)
	c := &cluster{client: n.Client(t)}
	c.admin = kadm.NewClient(c.client)
	_, err := n.Registry(t).CreateSchema(t.Context(), "before", sr.Schema{Schema: `"string"`})
	check(t, err)
	c.produceBatch(t, "_schemas", 0, buildInflating(slices.Repeat([]int{512 << 10}, 600)...))
	_, err = n.Registry(t).CreateSchema(t.Context(), "after", sr.Schema{Schema: `"int"`})
	check(t, err)
	expectModestPeak(t, n)
}

// buildInflating returns a small batch with records of those sizes, which are a minute apart.
func buildInflating(sizes ...int) batch.Batch {
	o := batch.NewOptions()
	o.Codec = batch.Gzip
	b, zeros := batch.NewBuilder(o), make([]byte, slices.Max(sizes))
	for i, size := range sizes {
		age := time.Duration(len(sizes)-i) * time.Minute
		b.Append(time.Now().Add(-age).UnixMilli(), []byte("k"), zeros[:size], nil)
	}
	return b.Build()
}

func (c *cluster) produceBatch(t *testing.T, topic string, partition int32, b batch.Batch) {
	t.Helper()
	testnode.Until(t, testnode.Patience, "a write to "+topic, func() error {
		topics, err := c.admin.ListTopicsWithInternal(t.Context(), topic)
		if err != nil {
			return err
		}
		req := kmsg.NewPtrProduceRequest()
		req.Topics = []kmsg.ProduceRequestTopic{{
			Topic: topic, TopicID: topics[topic].ID,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: b}},
		}}
		res, err := req.RequestWith(t.Context(), c.client.Broker(int(topics[topic].Partitions[partition].Leader)))
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode)
	})
}

func expectModestPeak(t *testing.T, n *testnode.Node) {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.PID()))
	check(t, err)
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kib int64
	_, err = fmt.Sscan(rest, &kib)
	check(t, err)
	t.Logf("node %d had a peak of %d MiB", n.ID, kib>>10)
	if kib<<10 > modestPeakBytes {
		t.Errorf("that is more than %d MiB", modestPeakBytes>>20)
	}
}

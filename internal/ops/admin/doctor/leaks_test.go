package doctor

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/storage/producer"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/family"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/admin/txn"
	"weir/test/harness/testnode"
	"weir/weirtest"
)

func TestLargeClusterHasNoLeak(t *testing.T) {
	fleet := &family.Family{Shape: "job-*", Names: slices.Repeat([]string{"job-12345678"}, 5000)}
	crowds := []Crowd{
		{Family: fleet, Watched: 500, Used: 10},
		{Family: fleet, Watched: 500, Running: 500},
	}
	c := healthy()
	c.Leaks = Leaks{Groups: crowds, Transactions: crowds, Producers: map[string]producer.Census{
		"long-lived producers":    {IDs: 500_000, Producers: 5000, Sampled: 2000, OneBatch: 1000},
		"a few on each partition": {IDs: 500_000, Producers: 500, Sampled: 2000, OneBatch: 2000},
		"few in all":              {IDs: 5000, Producers: 5000, Sampled: 2000, OneBatch: 2000},
	}}
	if found := slices.Concat(leakedGroups(c), leakedTransactionalIDs(c), leakedProducerIDs(c)); len(found) > 0 {
		t.Errorf("found %+v", found)
	}
}

// sentKeys records which kinds of requests a client sends.
type sentKeys struct{ sync.Map }

func (s *sentKeys) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	s.Store(kmsg.Key(key), true)
}

// encodeFirstBatch returns a producer's first batch, with one record.
func encodeFirstBatch(producerID int64) []byte {
	const lengthEnd, checksumStart, checksumEnd = 12, 17, 21
	record := kmsg.Record{Length: 6}
	now := time.Now().UnixMilli()
	b := kmsg.RecordBatch{
		Magic: 2, FirstTimestamp: now, MaxTimestamp: now, ProducerID: producerID, NumRecords: 1,
		Records: record.AppendTo(nil),
	}
	b.Length = int32(len(b.AppendTo(nil)) - lengthEnd)
	raw := b.AppendTo(nil)
	checksum := crc32.Checksum(raw[checksumEnd:], crc32.MakeTable(crc32.Castagnoli))
	binary.BigEndian.PutUint32(raw[checksumStart:], checksum)
	return raw
}

// leak makes a group and a transactional id, and writes to all partitions of the topic t with a new producer id.
func leak(t *testing.T, c *client.Client, n int, topicID [16]byte) error {
	suffix := fmt.Sprintf("%016x", uint64(n+1)*0x9e3779b97f4a7c15)
	stored := group.Store(t.Context(), c, "reply-"+suffix, group.Offsets{{Topic: "t"}: 0})
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = new("job-"+suffix), 60_000
	resp, err := client.Send[*kmsg.InitProducerIDResponse](t.Context(), c, "initProducerId", req)
	if err != nil {
		return err
	}
	topic := kmsg.ProduceRequestTopic{Topic: "t", TopicID: topicID}
	for p := range int32(10) {
		part := kmsg.ProduceRequestTopicPartition{Partition: p, Records: encodeFirstBatch(resp.ProducerID)}
		topic.Partitions = append(topic.Partitions, part)
	}
	produce := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{topic}}
	_, err = client.SendWhole[*kmsg.ProduceResponse](t.Context(), c, "produce", 1, produce)
	return cmp.Or(stored, err)
}

func TestLeaksAreNamedAndCostAHealthCheckNothing(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	nodes := weirtest.Start(t, weirtest.Topic("t", 10),
		weirtest.Setting("offsets.topic.num.partitions", "1"),
		weirtest.Setting("transaction.state.log.num.partitions", "1"))
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	connect := func(name string, more ...kgo.Opt) *client.Client {
		c, err := client.Connect(client.Options{Bootstrap: nodes.Bootstrap(), Name: name}, more...)
		must(err)
		t.Cleanup(c.Close)
		return c
	}
	app := connect("leaky")
	metadata, err := app.Metadata(t.Context(), "describeTopics", "t")
	must(err)
	for n := range family.MinRandom {
		must(leak(t, app, n, metadata.Topics[0].TopicID))
	}
	writer, err := kgo.NewClient(kgo.SeedBrokers(nodes.Bootstrap()), kgo.TransactionalID("open"),
		kgo.TransactionTimeout(10*time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	must(err)
	defer writer.Close()
	must(writer.BeginTransaction())
	must(writer.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())

	sent := new(sentKeys)
	tool := connect("tool", kgo.WithHooks(sent))
	cluster, err := Collect(t.Context(), tool, Options{Quick: true, SkipSlowBrokers: true})
	must(err)
	if len(cluster.Unread) > 0 {
		t.Errorf("not examined: %q", cluster.Unread)
	}
	at := client.Partition{Topic: "t"}
	open, err := txn.OpenProducers(t.Context(), tool, -1, []client.Partition{at})
	must(err)
	for _, key := range []kmsg.Key{kmsg.DescribeProducers, kmsg.DescribeGroups, kmsg.OffsetFetch} {
		if _, wasSent := sent.Load(key); wasSent {
			t.Errorf("%s was sent", key.Name())
		}
	}
	all, err := txn.Producers(t.Context(), tool, -1, []client.Partition{at})
	must(err)
	want := slices.DeleteFunc(all[at], func(p txn.Producer) bool { return p.CurrentTxnStartOffset < 0 })
	if len(want) != 1 || fmt.Sprint(open[at]) != fmt.Sprint(want) {
		t.Errorf("the open transactions are %+v, want %+v", open[at], want)
	}

	found, err := Examine(t.Context(), tool, Options{Quick: true})
	must(err)
	for _, pattern := range []string{
		`1000 groups named reply-\* look abandoned .*offsets in t;.*--match 'reply-\[0-9a-f\]\{16\}' --unused`,
		`1000 transactional ids named job-\* look abandoned`,
		`of t hold 10001 producer ids .*writers include .*leaky`,
	} {
		isNamed := func(f Finding) bool {
			return !f.Unhealthy() && regexp.MustCompile(pattern).MatchString(fmt.Sprint(f))
		}
		if !slices.ContainsFunc(found, isNamed) {
			t.Errorf("no finding matches %s: %v", pattern, found)
		}
	}
}

package damage

import (
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

const (
	topic    = "t"
	logStart = 4
)

// prepared is a cluster with one partition whose preferred leader is the victim. The partition has several segments
// and leader epochs, deleted records, and committed and aborted transactions.
type prepared struct {
	layout
	victim  int32
	topicID [16]byte
	end     int64
	times   []int64             // to look up
	want    map[string]string   // what the undamaged leader returned, by query
	disks   map[string][3]files // by how the cluster stopped
}

func prepare(t *testing.T, victim int32) *prepared {
	p := &prepared{layout: newLayout(t), victim: victim, want: map[string]string{}}
	c := p.startAll(t, p.format(t))
	p.topicID = p.create(t, c, topic, "cleanup.policy=delete")
	p.create(t, c, "compacted", "cleanup.policy=compact")
	client, err := kgo.NewClient(kgo.SeedBrokers(p.layout[(victim+1)%3].addr), kgo.TransactionalID("x"), kgo.DisableClientMetrics(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(20*time.Millisecond),
		kgo.RequestRetries(math.MaxInt), // the default of 20 would be used up in 400 ms; the retry timeout still applies
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }))
	must(t, err)
	defer client.Close()
	for i := range 18 {
		if i == 7 { // for a new leader epoch
			c[victim].stop(timeout)
			c[victim] = p.start(t, victim, files{}.read(t, c[victim].disk, dataDir))
			testnode.Until(t, timeout, "the victim leads", func() error { return p.lead(c) })
		}
		must(t, client.BeginTransaction())
		for _, to := range []string{topic, topic, "compacted"} {
			r := &kgo.Record{Topic: to, Key: []byte("k"), Value: fmt.Appendf(nil, "%0150d", i)}
			must(t, client.ProduceSync(t.Context(), r).FirstErr())
			if to == topic {
				p.end, p.times = r.Offset+2, append(p.times, r.Timestamp.UnixMilli())
			}
		}
		must(t, client.EndTransaction(t.Context(), i%2 == 0))
	}
	deleted, err := kadm.NewClient(client).DeleteRecords(t.Context(), kadm.Offsets{topic: {0: {Topic: topic, At: logStart}}})
	must(t, errors.Join(err, deleted.Error()))
	testnode.Until(t, timeout, "the data is served", func() error {
		return errors.Join(p.lead(c), p.query(c[victim], func(what, got string) { p.want[what] = got }))
	})
	var crashed, clean [3]files
	testnode.Until(t, timeout, "the disks are at rest", func() (err error) {
		for id, n := range c {
			f := files{}.read(t, n.disk, dataDir)
			if !maps.Equal(f.withoutStamp(), crashed[id].withoutStamp()) || !p.checkpointed(f) {
				err = fmt.Errorf("node %d still writes", id)
			}
			crashed[id] = f
		}
		return err
	})
	// The victim stops last, so that it is the first choice as the next leader.
	for i, handOver := range []time.Duration{timeout, 500 * time.Millisecond, 0} {
		id := (int(victim) + 1 + i) % 3
		c[id].stop(handOver)
		clean[id] = files{}.read(t, c[id].disk, dataDir)
	}
	p.disks = map[string][3]files{"clean": clean, "crashed": crashed}
	return p
}

var inventoryStamp = regexp.MustCompile(`^\w+\n|"LogStartsStamp":\{[^}]*\}`)

// withoutStamp leaves out the inventory's checksum and stamp, which change with each checkpoint of an idle node.
func (f files) withoutStamp() files {
	const inventory = dataDir + "/.weir-inventory"
	rest := files{}
	maps.Copy(rest, f)
	rest[inventory] = inventoryStamp.ReplaceAllString(f[inventory], "")
	return rest
}

func entry(offset int64) string { return fmt.Sprintf("\n%s 0 %d\n", topic, offset) }

func (p *prepared) checkpointed(f files) bool {
	segments := f.match("t-0/*.log")
	active := batch.Batch(f[segments[len(segments)-1]]).BaseOffset()
	return strings.Contains(f["/data/replication-offset-checkpoint"], entry(p.end)) &&
		strings.Contains(f["/data/log-start-offset-checkpoint"], entry(logStart)) &&
		strings.Contains(f["/data/recovery-point-offset-checkpoint"], entry(active)) &&
		strings.Contains(f["/data/.weir-inventory"], `"t-0"`) &&
		strings.Contains(f["/data/cleaner-offset-checkpoint"], "compacted")
}

func (p *prepared) create(t *testing.T, c cluster, name, policy string) (id [16]byte) {
	rt := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	replicas := []int32{p.victim, (p.victim + 1) % 3, (p.victim + 2) % 3}
	rt.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}
	for _, setting := range []string{policy, "internal.segment.bytes=2500", "index.interval.bytes=300"} {
		key, value, _ := strings.Cut(setting, "=")
		rt.Configs = append(rt.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	testnode.Until(t, timeout, "the topic is created", func() error {
		if slices.ContainsFunc(c[:], func(n *node) bool { return !n.serving.Load() }) {
			return errors.New("not all nodes serve")
		}
		req := &kmsg.CreateTopicsRequest{TimeoutMillis: 5000, Topics: []kmsg.CreateTopicsRequestTopic{rt}}
		res, err := ask[*kmsg.CreateTopicsResponse](c[0], req)
		if err != nil {
			return err
		}
		id = res.Topics[0].TopicID
		return kerr.ErrorForCode(res.Topics[0].ErrorCode)
	})
	return id
}

// state returns the partition as a healthy node sees it.
func (p *prepared) state(c cluster) (s kmsg.MetadataResponseTopicPartition, err error) {
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr(topic)}}}
	res, err := ask[*kmsg.MetadataResponse](c[(p.victim+1)%3], req)
	if err != nil {
		return s, err
	}
	if parts := res.Topics[0].Partitions; len(parts) == 0 || parts[0].Leader < 0 {
		return s, fmt.Errorf("no leader: %+v", parts)
	}
	return res.Topics[0].Partitions[0], nil
}

// lead returns nil when the victim leads a full ISR, and otherwise asks for its election.
func (p *prepared) lead(c cluster) error {
	s, err := p.state(c)
	if err != nil || s.Leader == p.victim && len(s.ISR) == 3 {
		return err
	}
	if s.Leader != p.victim && slices.Contains(s.ISR, p.victim) {
		_, err = ask[*kmsg.ElectLeadersResponse](c[s.Leader], kmsg.NewPtrElectLeadersRequest())
	}
	return errors.Join(err, fmt.Errorf("leader %d, ISR %v", s.Leader, s.ISR))
}

// query reads the prepared data in every way that a client can, and reports each result. It stops at the first error.
func (p *prepared) query(n *node, report func(what, got string)) error {
	if end, err := listOffset(n, -1); err != nil || end < p.end {
		return errors.Join(err, fmt.Errorf("the log ends at %d of %d", end, p.end))
	}
	for _, ts := range append([]int64{-2}, p.times...) {
		offset, err := listOffset(n, ts)
		if err != nil {
			return err
		}
		report(fmt.Sprint("offset for time ", ts), fmt.Sprint(offset))
	}
	epochs := map[int32]bool{}
	for offset := int64(logStart); offset < p.end; offset++ {
		b, aborted, err := p.fetch(n, offset)
		if err != nil {
			return err
		}
		epochs[b.LeaderEpoch()] = offset < p.end-1 // the last epoch may still grow
		report(fmt.Sprint("batch at ", offset), fmt.Sprintf("offset %d, bytes %08x, aborted %t", b.BaseOffset(), crc32.ChecksumIEEE(b), aborted))
	}
	maps.DeleteFunc(epochs, func(_ int32, ended bool) bool { return !ended })
	for epoch := range epochs {
		parts := []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1, LeaderEpoch: epoch}}
		req := &kmsg.OffsetForLeaderEpochRequest{ReplicaID: -1}
		req.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: topic, Partitions: parts}}
		res, err := ask[*kmsg.OffsetForLeaderEpochResponse](n, req)
		if err == nil {
			err = kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode)
		}
		if err != nil {
			return err
		}
		report(fmt.Sprint("end of epoch ", epoch), fmt.Sprint(res.Topics[0].Partitions[0].EndOffset))
	}
	return nil
}

func listOffset(n *node, timestamp int64) (int64, error) {
	req := kmsg.NewPtrListOffsetsRequest()
	parts := []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: timestamp}}
	req.ReplicaID, req.IsolationLevel, req.Topics = -1, 1, []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: parts}}
	res, err := ask[*kmsg.ListOffsetsResponse](n, req)
	if err != nil {
		return 0, err
	}
	return res.Topics[0].Partitions[0].Offset, kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode)
}

// fetch returns one batch as a read_committed consumer gets it.
func (p *prepared) fetch(n *node, offset int64) (b batch.Batch, aborted bool, err error) {
	req, part := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	part.FetchOffset, part.PartitionMaxBytes, req.IsolationLevel = offset, 1, 1
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: p.topicID, Partitions: []kmsg.FetchRequestTopicPartition{part}}}
	res, err := ask[*kmsg.FetchResponse](n, req)
	if err != nil {
		return nil, false, err
	}
	got := res.Topics[0].Partitions[0]
	if b, _, err = batch.Next(got.RecordBatches); err != nil {
		return nil, false, fmt.Errorf("fetch at %d: error code %d: %w", offset, got.ErrorCode, err)
	}
	for _, a := range got.AbortedTransactions {
		aborted = aborted || !b.IsControl() && a.ProducerID == b.ProducerID() && a.FirstOffset <= offset
	}
	return b, aborted, nil
}

// write produces a record with acks=all and reads it back.
func (p *prepared) write(n *node) error {
	builder := batch.NewBuilder(batch.NewOptions())
	builder.Append(time.Now().UnixMilli(), nil, []byte("new"), nil)
	sent := builder.Build()
	rt := kmsg.ProduceRequestTopic{Topic: topic, TopicID: p.topicID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: sent}}}
	res, err := ask[*kmsg.ProduceResponse](n, &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 2000, Topics: []kmsg.ProduceRequestTopic{rt}})
	if err != nil {
		return err
	}
	got := res.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(got.ErrorCode); err != nil {
		return fmt.Errorf("produce: %w", err)
	}
	b, _, err := p.fetch(n, got.BaseOffset)
	if err == nil && b.CRC() != sent.CRC() {
		err = fmt.Errorf("offset %d holds another record than was produced", got.BaseOffset)
	}
	return err
}

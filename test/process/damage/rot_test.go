package damage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

const (
	rotRecords, rotBatch = 30_000, 100
	healLimit            = 30 * time.Second
	patience             = 2 * time.Minute
)

// bit is a place in a batch.
type bit struct {
	at   int
	mask byte
}

// fields has a bit in each field of a batch's header, and one in a value.
var fields = map[string]bit{
	"base-offset-up": {6, 0x40}, "base-offset-down": {7, 0x10}, "length-beyond-file": {8, 1}, "length": {11, 1}, "leader-epoch": {15, 0x40},
	"magic": {16, 2}, "crc": {20, 1}, "attributes": {22, 0x10}, "last-offset-delta": {26, 0x40}, "base-timestamp": {34, 1},
	"max-timestamp": {38, 1}, "producer-id": {50, 1}, "producer-epoch": {52, 1}, "base-sequence": {56, 1}, "record-count": {60, 4},
	"value": {100, 1},
}

// running is a cluster of processes with default settings, and one partition of several segments.
type running struct {
	*testnode.Cluster
	admin   *kadm.Client
	metrics map[int32]string // address by node
}

func rotValue(offset int64) []byte { return fmt.Appendf(nil, "%0100d", offset) }

func startRunning(t *testing.T, nodes int) *running {
	r := &running{metrics: map[int32]string{}}
	r.Cluster = testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(nodes, testnode.Member{})})
	for _, n := range r.Nodes {
		r.metrics[n.ID] = fmt.Sprint("127.0.0.1:", testnode.FreePort(t))
		n.SetProp(t, "weir.metrics.listener", r.metrics[n.ID])
	}
	r.Start(t)
	r.admin = kadm.NewClient(r.Client(t, kgo.MetadataMinAge(20*time.Millisecond)))
	_, err := r.admin.CreateTopic(t.Context(), 1, int16(nodes), map[string]*string{"segment.bytes": new("1048576")}, topic)
	must(t, err)
	r.produce(t, 0, rotRecords)
	testnode.Until(t, patience, "the replicas are equal", func() error { return r.healed(t, r.files(t, r.Nodes[0], "*.log")) })
	return r
}

func (r *running) produce(t *testing.T, from, to int64) {
	client := r.Client(t, kgo.ManualFlushing(), kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer client.Close()
	for offset := from; offset < to; {
		results := kgo.AbortingFirstErrPromise(client)
		for range rotBatch {
			client.Produce(t.Context(), &kgo.Record{Value: rotValue(offset)}, results.Promise())
			offset++
		}
		must(t, errors.Join(client.Flush(t.Context()), results.Err()))
	}
}

// consume fails the test unless it gets exactly the records between two offsets. It checks no CRC, as many clients do not.
func (r *running) consume(t *testing.T, from, to int64) {
	t.Helper()
	client := r.Client(t, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(from)}}),
		kgo.DisableFetchCRCValidation(), kgo.MetadataMinAge(100*time.Millisecond))
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for next := from; next < to; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("consuming offset %d: %v", next, err)
		}
		for _, got := range fetches.Records() {
			if got.Offset != next || !bytes.Equal(got.Value, rotValue(next)) {
				t.Fatalf("expected offset %d, got offset %d with %q", next, got.Offset, got.Value)
			}
			next++
		}
	}
}

func (r *running) partition(t *testing.T) (kadm.PartitionDetail, error) {
	m, err := r.admin.Metadata(t.Context(), topic)
	return m.Topics[topic].Partitions[0], err
}

// roles returns the leader and the other nodes.
func (r *running) roles(t *testing.T) (leader *testnode.Node, followers []*testnode.Node) {
	p, err := r.partition(t)
	must(t, err)
	return r.Node(p.Leader), slices.DeleteFunc(slices.Clone(r.Nodes), func(n *testnode.Node) bool { return n.ID == p.Leader })
}

func partitionPath(n *testnode.Node, name string) string {
	return filepath.Join(n.LogDirs[0], topic+"-0", name)
}

// files returns the concatenated content of the partition's files that match a pattern.
func (r *running) files(t *testing.T, n *testnode.Node, pattern string) (all []byte) {
	names, err := filepath.Glob(partitionPath(n, pattern))
	must(t, err)
	for _, name := range names {
		raw, err := os.ReadFile(name)
		if !errors.Is(err, os.ErrNotExist) { // the log is being set aside
			must(t, err)
		}
		all = append(all, raw...)
	}
	return all
}

// healed returns nil when all replicas are in sync and hold the wanted bytes.
func (r *running) healed(t *testing.T, want []byte) error {
	for _, n := range r.Nodes {
		if !bytes.Equal(r.files(t, n, "*.log"), want) {
			return fmt.Errorf("the log of node %d differs", n.ID)
		}
		if damaged := r.metric(t, n, "weir_log_damaged_segments"); damaged > 0 {
			return fmt.Errorf("node %d has %d damaged segments", n.ID, damaged)
		}
	}
	p, err := r.partition(t)
	if err == nil && (len(p.ISR) < len(r.Nodes) || len(p.OfflineReplicas) > 0) {
		err = fmt.Errorf("ISR %v, offline %v", p.ISR, p.OfflineReplicas)
	}
	return err
}

func (r *running) metric(t *testing.T, n *testnode.Node, name string) int {
	res, err := http.Get("http://" + r.metrics[n.ID] + "/metrics")
	must(t, err)
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	must(t, err)
	_, rest, _ := strings.Cut(string(text), "\n"+name+" ")
	number, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.Atoi(number)
	must(t, err)
	return value
}

const firstSegment = "00000000000000000000"

// batchPosition returns where a batch begins in intact log bytes.
func batchPosition(t *testing.T, log []byte, number int) (pos int) {
	for range number {
		b, _, err := batch.Next(log[pos:])
		must(t, err)
		pos += b.Len()
	}
	return pos
}

// flip changes a bit in place.
func flip(t *testing.T, path string, pos int, b bit) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	must(t, err)
	one := make([]byte, 1)
	_, err = f.ReadAt(one, int64(pos+b.at))
	must(t, err)
	_, err = f.WriteAt([]byte{one[0] ^ b.mask}, int64(pos+b.at))
	must(t, errors.Join(err, f.Close()))
}

func (r *running) expectDoctor(t *testing.T, finding string) {
	t.Helper()
	if out := testnode.Weir(t, "", "doctor", "--quick", "--bootstrap-server", r.Nodes[0].Addr); !strings.Contains(out.Stdout, finding) {
		t.Errorf("weir doctor does not say %q:\n%s%s", finding, out.Stdout, out.Stderr)
	}
}

func TestBitRot(t *testing.T) {
	testnode.SkipIfShort(t)
	r := startRunning(t, 3)
	want := r.files(t, r.Nodes[0], "*.log")
	rot := func(t *testing.T, n *testnode.Node, number int, b bit) {
		flip(t, partitionPath(n, firstSegment+".log"), batchPosition(t, want, number), b)
	}
	run := func(name string, harm func(t *testing.T, leader *testnode.Node, followers []*testnode.Node)) {
		ok := t.Run(name, func(t *testing.T) {
			leader, followers := r.roles(t)
			began := time.Now()
			harm(t, leader, followers)
			r.consume(t, 0, rotRecords)
			testnode.Until(t, patience, "the replicas are equal", func() error { return r.healed(t, want) })
			testnode.CheckDuration(t, "until the replicas are equal", time.Since(began), healLimit)
		})
		if !ok {
			t.FailNow()
		}
	}
	names := slices.Sorted(maps.Keys(fields))
	sample := []string{"base-offset-up", "length-beyond-file", "value"}
	if testnode.Full() {
		sample = names
	}
	for _, name := range sample {
		run("leader/"+name, func(t *testing.T, leader *testnode.Node, _ []*testnode.Node) {
			before, err := r.partition(t)
			must(t, err)
			rot(t, leader, 20, fields[name])
			r.consume(t, 0, rotRecords)
			testnode.Until(t, patience, "the damaged leader has resigned", func() error {
				if after, err := r.partition(t); err != nil || after.LeaderEpoch == before.LeaderEpoch {
					return errors.Join(err, errors.New("the leader epoch is the same"))
				}
				return nil
			})
			if !strings.Contains(leader.LogText(t), "damaged records found") {
				t.Error("the leader has logged no damage")
			}
		})
	}
	run("follower/every-field", func(t *testing.T, _ *testnode.Node, followers []*testnode.Node) {
		for i, name := range names { // only the scrub reads there
			rot(t, followers[0], 4*i+20, fields[name])
		}
	})
	r.expectDoctor(t, "has fetched damaged records again from other replicas")
	if !testnode.Full() {
		return
	}
	run("all-replicas-in-different-places", func(t *testing.T, _ *testnode.Node, _ []*testnode.Node) {
		for i, n := range r.Nodes {
			rot(t, n, 20+i, fields["value"])
		}
	})
	run("leader/file-cut", func(t *testing.T, leader *testnode.Node, _ []*testnode.Node) {
		must(t, os.Truncate(partitionPath(leader, firstSegment+".log"), 500_000))
	})
	run("leader/file-cut-while-down", func(t *testing.T, leader *testnode.Node, _ []*testnode.Node) {
		leader.Stop(t) // the rest no longer fits into the segment, so the whole log is fetched
		must(t, os.Truncate(partitionPath(leader, firstSegment+".log"), 500_000))
		leader.Start(t)
	})
	run("leader/index", func(t *testing.T, leader *testnode.Node, _ []*testnode.Node) {
		index := r.files(t, leader, firstSegment+".index")
		flip(t, partitionPath(leader, firstSegment+".index"), 80, bit{6, 1})
		testnode.Until(t, patience, "the index is rebuilt", func() error {
			if !bytes.Equal(r.files(t, leader, firstSegment+".index"), index) || r.metric(t, leader, "weir_log_index_rebuilds_total") == 0 {
				return errors.New("it is not")
			}
			return nil
		})
	})
}

func TestBitRotInTheOnlyReplica(t *testing.T) {
	r := startRunning(t, 1)
	n := r.Nodes[0]
	log := r.files(t, n, "*.log")
	pos := batchPosition(t, log, 20)
	damaged := batch.Batch(log[pos:]) // the client may split a batch
	flip(t, partitionPath(n, firstSegment+".log"), pos, fields["value"])

	t.Logf("damaged offsets %d to %d", damaged.BaseOffset(), damaged.LastOffset())
	r.consume(t, 0, damaged.BaseOffset())
	client := r.Client(t, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(damaged.BaseOffset())}}),
		kgo.KeepRetryableFetchErrors())
	if fetches := client.PollFetches(t.Context()); !errors.Is(fetches.Err(), kerr.KafkaStorageError) || fetches.NumRecords() > 0 {
		t.Errorf("the damaged batch: %d records, error %v", fetches.NumRecords(), fetches.Err())
	}
	client.Close()
	awaitDamaged := func(want int) {
		testnode.Until(t, patience, "the metric shows it", func() error {
			if got := r.metric(t, n, "weir_log_damaged_segments"); got != want {
				return fmt.Errorf("%d damaged segments, want %d", got, want)
			}
			return nil
		})
	}
	awaitDamaged(1)
	r.produce(t, rotRecords, rotRecords+rotBatch)
	r.consume(t, damaged.NextOffset(), rotRecords+rotBatch)
	r.expectDoctor(t, "consumers cannot read past the damage")
	if lines := strings.Count(n.LogText(t), "damaged records found"); lines != 1 {
		t.Errorf("the damage was logged %d times", lines)
	}

	flip(t, partitionPath(n, firstSegment+".log"), pos, fields["value"]) // as a restore from a backup does
	r.consume(t, 0, rotRecords+rotBatch)
	awaitDamaged(0)
}

package fulldisk

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/loopfs"
	"weir/test/harness/testnode"
)

const (
	timeout     = 2 * time.Minute
	recordBytes = 100_000
)

type rig struct {
	*testing.T
	node    *testnode.Node
	disk    *testnode.Volume
	written map[string][]string // by topic: the values that partition 0 must end with
}

// accident is a full disk and the way out of it.
type accident struct {
	topic      string
	partitions int32
	records    int
	byClients  bool // otherwise another program takes the last byte
	powerCut   bool
	remedy     func(r *rig, topic string)
}

func startRig(t *testing.T, kind loopfs.Kind, size int64) *rig {
	testnode.NeedsNamespaces(t)
	n := testnode.New(t, testnode.Options{Props: map[string]string{
		"log.retention.check.interval.ms": "500", "log.initial.task.delay.ms": "0", "log.segment.bytes": "1048576",
		"offsets.topic.num.partitions": "1",
	}})
	r := &rig{T: t, node: n, disk: n.MoveToVolume(t, kind, size), written: map[string][]string{}}
	n.Start(t)
	return r
}

func TestRemedies(t *testing.T) {
	for _, kind := range []loopfs.Kind{loopfs.Ext4, loopfs.XFS} {
		t.Run(string(kind), func(t *testing.T) {
			r := startRig(t, kind, 300<<20)
			n := r.node
			r.create("kept", 1)
			for _, a := range []accident{
				{topic: "produced", partitions: 1, records: 1900, byClients: true, remedy: (*rig).limitSize},
				{topic: "sized", partitions: 1, records: 1600, remedy: (*rig).limitSize},
				{topic: "trimmed", partitions: 1, records: 1600, remedy: (*rig).trim},
				{topic: "one-segment-each", partitions: 50, records: 450, remedy: (*rig).expire},
				{topic: "deleted", partitions: 400, records: 800, powerCut: true, remedy: (*rig).recreate},
			} {
				r.survive(a)
			}
			r.checkRecords()
			n.Stop(t)
			n.Become(t, testnode.Apache)
			n.Start(t)
			r.checkRecords()
		})
	}
}

func TestRetentionAfterAKillWithoutInodes(t *testing.T) {
	r := startRig(t, loopfs.Ext4, 40<<20)
	r.create("t", 25)
	r.check(r.produce("t", 25, 225, make([]byte, recordBytes)))
	r.node.Kill(t)
	var err error
	for i := 0; err == nil; i++ {
		err = os.WriteFile(filepath.Join(r.disk.Path, strconv.Itoa(i)), nil, 0o600)
	}
	if free := r.disk.Available(t); !errors.Is(err, syscall.ENOSPC) || free < 1<<20 || free >= 10<<20 {
		t.Fatalf("%d bytes are free: %v", free, err)
	}
	r.node.Start(t)
	r.set("t", "retention.ms", "1")
	r.await("all partitions are freed", func() error {
		if free := r.disk.Available(r); free < 225*recordBytes {
			return fmt.Errorf("%d bytes are free", free)
		}
		return nil
	})
}

func (r *rig) survive(a accident) {
	r.Log("filling the disk with", a.topic)
	r.mark("kept", a.topic)
	r.create(a.topic, a.partitions)
	r.check(r.produce(a.topic, a.partitions, a.records, make([]byte, recordBytes)))
	if a.byClients {
		r.produceUntilRefused(a.topic)
		var offsets kadm.Offsets
		offsets.AddOffset(a.topic, 0, 1, -1)
		r.await("offsets are committed", func() error { return r.node.Admin(r).CommitAllOffsets(r.Context(), "group", offsets) })
	} else {
		r.disk.WriteBack(r)
		r.disk.Fill(r)
		defer r.disk.Free(r)
		r.produceUntilRefused(a.topic)
	}
	if a.powerCut {
		r.disk.WriteBack(r)
		r.node.Pause(r)
		r.disk.LosePower(r)
		r.node.Kill(r)
		r.disk.Remount(r)
		r.disk.Fill(r)
		r.node.Start(r)
		r.checkRecords()
	}
	a.remedy(r, a.topic)
	r.mark(a.topic, "after the remedy")
}

func (r *rig) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) await(what string, ready func() error) {
	r.Helper()
	testnode.Until(r, timeout, what, ready)
}

// awaitSpace waits for more than the headroom, above which deleted files stay for their delay.
func (r *rig) awaitSpace() {
	r.Helper()
	r.await("space is freed", func() error {
		if free := r.disk.Available(r); free < 10<<20 {
			return fmt.Errorf("%d bytes are free", free)
		}
		return nil
	})
}

func (r *rig) create(topic string, partitions int32) {
	_, err := r.node.Admin(r).CreateTopic(r.Context(), partitions, 1, nil, topic)
	r.check(err)
	r.node.WaitLeaders(r)
}

func (r *rig) produce(topic string, partitions int32, count int, value []byte, opts ...kgo.Opt) error {
	c := r.node.Client(r, append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	defer c.Close()
	defer time.AfterFunc(timeout, c.Close).Stop() // an idempotent producer ignores the end of its context
	records := make([]*kgo.Record, count)
	for i := range records {
		records[i] = &kgo.Record{Topic: topic, Partition: int32(i) % partitions, Value: value}
	}
	return c.ProduceSync(r.Context(), records...).FirstErr()
}

func (r *rig) produceUntilRefused(topic string) {
	err := r.produce(topic, 1, 4000, make([]byte, recordBytes), kgo.DisableIdempotentWrite(), kgo.RecordRetries(1))
	if !errors.Is(err, kerr.KafkaStorageError) {
		r.Fatalf("producing more than fits: %v", err)
	}
}

// mark writes a record that must be served from then on.
func (r *rig) mark(topic, value string) {
	r.check(r.produce(topic, 1, 1, []byte(value)))
	r.written[topic] = append(r.written[topic], value)
}

func (r *rig) set(topic, key, value string) {
	res, err := r.node.Admin(r).AlterTopicConfigs(r.Context(), []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
	r.check(err)
	r.check(res[0].Err)
}

func (r *rig) limitSize(topic string) {
	r.set(topic, "retention.bytes", "2000000")
	r.awaitSpace()
}

func (r *rig) expire(topic string) {
	r.set(topic, "retention.ms", "1")
	r.awaitSpace()
	r.set(topic, "retention.ms", "-1")
}

func (r *rig) trim(topic string) {
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, 1590, -1)
	res, err := r.node.Admin(r).DeleteRecords(r.Context(), offsets)
	r.check(errors.Join(err, res.Error()))
	r.awaitSpace()
}

func (r *rig) recreate(topic string) {
	_, err := r.node.Admin(r).DeleteTopic(r.Context(), topic)
	r.check(err)
	r.awaitSpace()
	r.create(topic, 50)
	r.check(r.produce(topic, 50, 50, make([]byte, recordBytes)))
}

// checkRecords reads each topic from its start, without gaps, up to its marks.
func (r *rig) checkRecords() {
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	r.node.WaitLeaders(r)
	for topic, want := range r.written {
		c := r.node.Client(r, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}))
		var got []string
		for next := int64(-1); len(got) < len(want); {
			fetches := c.PollFetches(ctx)
			r.check(fetches.Err())
			for _, record := range fetches.Records() {
				if next >= 0 && record.Offset != next {
					r.Fatalf("%s: offset %d instead of %d", topic, record.Offset, next)
				}
				if next = record.Offset + 1; len(record.Value) != recordBytes {
					got = append(got, string(record.Value))
				}
			}
		}
		if c.Close(); !slices.Equal(got, want) {
			r.Errorf("%s serves %q of %s; want %q", r.node.System(), got, topic, want)
		}
	}
}

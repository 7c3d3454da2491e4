package slowness

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/node/metadata/drain"
	"weir/test/harness/drains"
	"weir/test/harness/load"
	"weir/test/harness/testnode"
)

const (
	brokers    = 4
	partitions = 12
	patience   = 2 * time.Minute
	mebibyte   = 1 << 20
	recordSize = 16 << 10
	diskLimit  = 8 << 30 // for all nodes together
)

// cluster is three combined nodes and a fourth broker, with automatic draining.
type cluster struct {
	*testnode.Cluster
	admin *kadm.Client
	light *load.Load
}

func newCluster(t *testing.T) *cluster {
	return &cluster{Cluster: testnode.NewCluster(t, testnode.ClusterOptions{
		Members: append(testnode.Nodes(brokers-1, testnode.Member{}), testnode.Member{Roles: testnode.BrokerOnly}),
		Hosts:   true,
		Props: map[string]string{
			drain.AutomaticKey:                "true",
			"min.insync.replicas":             "2",
			"log.initial.task.delay.ms":       "0",
			"log.retention.check.interval.ms": "1000",
		},
	})}
}

// start also begins the light load, which lets every broker lead and follow.
func (c *cluster) start(t *testing.T) {
	c.Start(t)
	client := c.Client(t, kgo.MetadataMinAge(100*time.Millisecond))
	c.admin = kadm.NewClient(client)
	c.createTopic(t, "light", partitions, nil)
	c.light = load.Start(t, load.Config{
		Topic: "light", Partitions: partitions, Interval: 100 * time.Millisecond,
		Client: client.Opts(), Patience: patience, RetryReads: true,
	})
	c.light.AwaitProgress(t, patience)
}

func (c *cluster) createTopic(t *testing.T, name string, partitions int32, configs map[string]*string) {
	_, err := c.admin.CreateTopic(t.Context(), partitions, 3, configs, name)
	failOn(t, err)
	drains.AwaitBalance(t, c.admin)
}

// createLog creates a topic with one partition, and returns its replicas.
func (c *cluster) createLog(t *testing.T, name string) (replicas []int32) {
	c.createTopic(t, name, 1, nil)
	testnode.Until(t, patience, "the replicas of "+name, func() error {
		topics, err := c.admin.ListTopics(t.Context(), name)
		replicas = topics[name].Partitions[0].Replicas
		return errors.Join(err, topics.Error())
	})
	return replicas
}

// produce writes as fast as it can while more returns true, and returns the acknowledged bytes.
func (c *cluster) produce(t *testing.T, topic string, more func(sent int64) bool) int64 {
	client := c.Client(t, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedBytes(32*mebibyte),
		kgo.MetadataMinAge(100*time.Millisecond))
	var acked, failures atomic.Int64
	noteResult := func(_ *kgo.Record, err error) {
		if err == nil {
			acked.Add(recordSize)
		} else if failures.Add(1) == 1 {
			t.Errorf("writing to %s: %v", topic, err)
		}
	}
	value := make([]byte, recordSize)
	for sent := int64(0); more(sent); sent += recordSize {
		client.Produce(t.Context(), &kgo.Record{Topic: topic, Value: value}, noteResult)
	}
	failOn(t, client.Flush(t.Context()))
	return acked.Load()
}

func (c *cluster) fill(t *testing.T, topic string, size int64) {
	c.produce(t, topic, func(sent int64) bool { return sent < size })
}

// flood writes and reads a new topic as fast as it can. Retention bounds its size.
func (c *cluster) flood(t *testing.T, partitions int32, length time.Duration) {
	c.createTopic(t, "flood", partitions, map[string]*string{
		"segment.bytes": new("33554432"), "retention.bytes": new("33554432"), "file.delete.delay.ms": new("0"),
	})
	ctx, cancel := context.WithTimeout(t.Context(), length)
	var reading sync.WaitGroup
	defer reading.Wait()
	defer cancel()
	consumer := c.Client(t, kgo.ConsumeTopics("flood"))
	var read atomic.Int64
	reading.Go(func() {
		for ctx.Err() == nil {
			read.Add(int64(consumer.PollFetches(ctx).NumRecords()) * recordSize)
		}
	})
	var largest int64
	written := c.produce(t, "flood", func(sent int64) bool {
		if sent%(256*mebibyte) == 0 {
			largest = max(largest, c.measureDisks(t))
		}
		return ctx.Err() == nil && largest <= diskLimit
	})
	t.Logf("%d MiB written, %d read, at most %d stored", written/mebibyte, read.Load()/mebibyte, largest/mebibyte)
	if largest > diskLimit || written == 0 || read.Load() == 0 {
		t.Error("the flood has stalled, or outgrown its retention")
	}
}

func (c *cluster) measureDisks(t *testing.T) (size int64) {
	for _, n := range c.Nodes {
		failOn(t, filepath.Walk(n.Dir, func(_ string, info fs.FileInfo, err error) error {
			if err == nil {
				size += info.Size()
			} else if !errors.Is(err, fs.ErrNotExist) { // retention deletes files meanwhile
				return err
			}
			return nil
		}))
	}
	return size
}

func failOn(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

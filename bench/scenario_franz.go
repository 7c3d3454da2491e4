package bench

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// franzClient is a franz-go producer that counts what it sends.
type franzClient struct {
	*kgo.Client
	values   [][]byte
	requests atomic.Int64
	batches  atomic.Int64
	failure  atomic.Pointer[error]
}

func (c *franzClient) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == int16(kmsg.Produce) {
		c.requests.Add(1)
	}
}

func (c *franzClient) OnProduceBatchWritten(kgo.BrokerMetadata, string, int32, kgo.ProduceBatchMetrics) {
	c.batches.Add(1)
}

func (c *franzClient) acknowledge(_ *kgo.Record, err error) {
	if err != nil {
		c.failure.Store(new(err))
	}
}

// withFranz runs a round with a new topic and a client that has written one record to it.
func (b *Bench) withFranz(round func(context.Context, *franzClient), opts ...kgo.Opt) {
	tp := b.topic(partitions, members)
	b.fill(tp, defaultLoad, 1) // returns when the followers fetch the new topic
	c := &franzClient{values: payloads()}
	var err error
	c.Client, err = kgo.NewClient(append(opts, kgo.SeedBrokers(b.System.Bootstrap()...), kgo.DefaultProduceTopic(tp.name),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.WithHooks(c))...)
	b.check(err)
	defer c.Close()
	ctx, cancel := context.WithTimeout(b.Context(), patience)
	defer cancel()
	b.check(c.ProduceSync(ctx, kgo.SliceRecord(c.values[0])).FirstErr())
	c.requests.Store(0)
	c.batches.Store(0)
	round(ctx, c)
	if err := c.failure.Load(); err != nil {
		b.check(*err)
	}
	b.drop(tp)
}

func franzProducer(b *Bench) {
	records := volume[int64](b, 600_000, 5000)
	b.withFranz(func(ctx context.Context, c *franzClient) {
		b.throughput(goals{rate: 2, cpu: 0.4, memory: 0.1}, func() work {
			start, done := time.Now(), c.acknowledge
			for i := range int(records) {
				c.Produce(ctx, kgo.SliceRecord(c.values[i%len(c.values)]), done)
			}
			b.check(c.Flush(ctx))
			return work{bytes: records << 10, records: records, requests: c.requests.Load(), took: time.Since(start)}
		})
		b.put(figure{Name: "Mean batch", Unit: "KiB", Neutral: true}, float64(records)/float64(c.batches.Load()))
	}, kgo.ProducerBatchMaxBytes(512<<10), kgo.MaxBufferedRecords(32<<10)) // the default buffer is too small to fill such batches
}

// franzLatency sends 1,000 records per second without lingering, and measures from when each was due.
func franzLatency(b *Bench) {
	leadIn := amount(b, int(pacedLeadIn/time.Millisecond), 1)
	delays := make([]time.Duration, leadIn+amount(b, 2000, 50))
	b.withFranz(func(ctx context.Context, c *franzClient) {
		b.putCPUShare(cpuRow, func() {
			start := time.Now()
			for i := range delays {
				due := start.Add(time.Duration(i) * time.Millisecond)
				sleepUntil(due)
				c.Produce(ctx, kgo.SliceRecord(c.values[i%len(c.values)]), func(r *kgo.Record, err error) {
					delays[i] = time.Since(due)
					c.acknowledge(r, err)
				})
			}
			b.check(c.Flush(ctx))
		})
		b.putLatency("Acknowledged", slices.Sorted(slices.Values(delays[leadIn:])), 0.125)
	}, kgo.ProducerLinger(0))
}

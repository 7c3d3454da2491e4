package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
)

// fullSpeed is a time and not a count, because the rates of the sides can differ tenfold.
var fullSpeed = pace{length: 2 * time.Second}

// awaitedWrites has producers wait for the acknowledgement of each record.
func awaitedWrites(b *Bench) func() {
	tp := b.keptTopic(partitions, members)
	written := b.fill(tp, defaultLoad, 1).records // returns when the followers fetch the new topic
	return func() {
		all := make(crowd, amount(b, 16, 2))
		for i := range all {
			all[i] = b.connectFranz(kgo.DefaultProduceTopic(tp.name))
		}
		defer all.close()
		written += int64(all.measureRate(b, "record", fullSpeed, func(ctx context.Context, client *kgo.Client) error {
			return client.ProduceSync(ctx, newSmallRecord()).FirstErr()
		}))
		b.ends(tp, written)
	}
}

// offsetCommits has each client commit rising offsets to a group of its own.
func offsetCommits(b *Bench) func() {
	const offsetsPerCommit = 4
	name := b.createLastingTopics(1, offsetsPerCommit)[0]
	type progress struct {
		group  string
		offset int64
	}
	return func() {
		all, groups := make(crowd, amount(b, 64, 2)), map[*kgo.Client]*progress{}
		for i := range all {
			all[i] = b.connectFranz()
			groups[all[i]] = &progress{group: fmt.Sprint("bench-", i)}
		}
		defer all.close()
		all.measureRate(b, "commit", fullSpeed, func(ctx context.Context, client *kgo.Client) error {
			p := groups[client]
			p.offset++
			var offsets kadm.Offsets
			for partition := range int32(offsetsPerCommit) {
				offsets.AddOffset(name, partition, p.offset, -1)
			}
			return kadm.NewClient(client).CommitAllOffsets(ctx, p.group, offsets)
		})
		for client, p := range groups {
			stored, err := kadm.NewClient(client).FetchOffsets(b.Context(), p.group)
			b.check(errors.Join(err, stored.Error()))
			if got, _ := stored.Lookup(name, 0); got.At != p.offset {
				b.Fatalf("%s has offset %d, want %d", p.group, got.At, p.offset)
			}
		}
	}
}

// pipeline is a producer and a consumer of one topic.
type pipeline struct {
	crowd
	topic   topic
	records int64 // that the topic must hold
}

// openPipeline starts at the end of a topic that holds that many records.
func (b *Bench) openPipeline(tp topic, records int64, producerOptions ...kgo.Opt) *pipeline {
	starts := map[int32]kgo.Offset{}
	for partition, end := range b.ends(tp, records) {
		starts[int32(partition)] = kgo.NewOffset().At(end)
	}
	producer := b.connectFranz(append(producerOptions, kgo.DefaultProduceTopic(tp.name))...)
	consumer := b.connectFranz(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{tp.name: starts}),
		kgo.FetchMaxWait(500*time.Millisecond))
	return &pipeline{crowd: crowd{producer, consumer}, topic: tp, records: records}
}

// flow describes records that are sent in bursts, without waiting for their acknowledgements.
type flow struct {
	valueBytes int
	burst      int
	interval   time.Duration // between the bursts; 0 for full speed
}

// pass returns the sorted delays from when each record was due until the consumer had it.
func (p *pipeline) pass(b *Bench, f flow, bursts int) []time.Duration {
	ctx, cancel := context.WithTimeout(b.Context(), time.Duration(bursts)*f.interval+clusterLimit)
	defer cancel()
	both, ctx := errgroup.WithContext(ctx)
	producer, consumer, start := p.crowd[0], p.crowd[1], time.Now()
	both.Go(func() error {
		value, acks := make([]byte, f.valueBytes), kgo.AbortingFirstErrPromise(producer)
		for i := 0; i < bursts && ctx.Err() == nil; i++ {
			due := time.Duration(i) * f.interval
			sleepUntil(start.Add(due))
			for range f.burst {
				// The key picks a random partition, and tells the consumer when the record was due.
				key := fmt.Appendf(nil, "%08x%d", rand.Uint32(), due)
				producer.Produce(ctx, kgo.KeySliceRecord(key, value), acks.Promise())
			}
		}
		return acks.Err()
	})
	count := bursts * f.burst
	delays := make([]time.Duration, 0, count)
	both.Go(func() error {
		for len(delays) < count {
			fetches := consumer.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				return fmt.Errorf("after %d of %d records: %w", len(delays), count, err)
			}
			now := time.Since(start)
			for record := range fetches.RecordsAll() {
				due, err := strconv.ParseInt(string(record.Key[8:]), 10, 64)
				if err != nil {
					return err
				}
				delays = append(delays, now-time.Duration(due))
			}
		}
		return nil
	})
	b.check(both.Wait())
	p.records += int64(count)
	slices.Sort(delays)
	return delays
}

// finish counts the topic's records, and closes the clients.
func (p *pipeline) finish(b *Bench) {
	p.close()
	b.ends(p.topic, p.records)
}

// streamRecords passes large records at full speed.
func streamRecords(b *Bench) {
	f, bursts := flow{valueBytes: 10_000, burst: 100}, volume(b, 400, 2)
	opts := []kgo.Opt{kgo.MaxBufferedRecords(3200), kgo.ProducerLinger(10 * time.Millisecond)} // its default linger
	if b.smallRequests {
		opts, bursts = append(opts, kgo.ProducerBatchMaxBytes(javaBatch)), max(1, bursts/2)
	}
	tp := b.topic(partitions, members)
	p := b.openPipeline(tp, b.fill(tp, defaultLoad, 1).records, opts...)
	p.pass(b, f, 1) // opens the connections
	b.throughput(func() work {
		start := time.Now()
		records := len(p.pass(b, f, bursts))
		return work{bytes: int64(records * f.valueBytes), took: time.Since(start)}
	})
	p.finish(b)
	b.drop(tp)
}

// spreadFlow is 2,000 small records a second.
var spreadFlow = flow{valueBytes: 300, burst: 200, interval: 100 * time.Millisecond}

// createSpreadTopic returns a wide topic and the number of its records. Its followers fetch every partition.
func (b *Bench) createSpreadTopic() (topic, int64) {
	tp := b.keptTopic(amount(b, 1000, 30), members)
	return tp, b.fill(tp, defaultLoad, 1).records
}

// openingBursts open a pipeline's connections and fetch sessions.
const openingBursts = 5

// spreadRecords passes small records at a fixed rate through many partitions.
func spreadRecords(b *Bench) func() {
	tp, records := b.createSpreadTopic()
	return func() {
		p := b.openPipeline(tp, records)
		p.pass(b, spreadFlow, amount(b, openingBursts, 1))
		var delays []time.Duration
		seconds := b.meter(func() { delays = p.pass(b, spreadFlow, amount(b, 30, 2)) })
		b.put(figure{Name: p50Row, Unit: "ms"}, quantile(delays, 0.50))
		b.put(figure{Name: p99Row, Unit: "ms"}, quantile(delays, 0.99))
		b.put(figure{Name: cpuRow, Unit: "ms/record"}, 1000*seconds/float64(len(delays)))
		p.finish(b)
		records = p.records
	}
}

package bench

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
)

// smallProducers connects producers that each send batches of ten 100-byte records to one partition.
func (b *Bench) smallProducers(tp topic, count int) producers {
	b.Helper()
	var ps producers
	for i := range count {
		p, err := newProducer(tp, load{valueBytes: 100, batchBytes: 1000, acks: -1}, []int32{int32(i) % tp.partitions}, uint64(i))
		b.check(err)
		ps = append(ps, p)
	}
	return ps
}

func manyProducers(b *Bench) {
	tp := b.topic(partitions, 1)
	ps := b.smallProducers(tp, amount(b, 1000, 20))
	var s sent
	b.throughput(goals{rate: 1, cpu: 1, memory: 1}, func() work {
		s = ps.run(b.T, volume[int64](b, 50, 2)*int64(len(ps))*ps[0].bytes(), 1, nil)
		return s.work
	})
	b.putLatency("Acknowledged", s.delays, 1)
	ps.close()
	b.drop(tp)
}

// tailGroups has consumer groups of one franz-go member each follow a topic that is written at a fixed rate.
func tailGroups(b *Bench) {
	const every = 20 * time.Millisecond
	tp, l := b.topic(clients, 1), load{valueBytes: 1 << 10, batchBytes: pacedBatch, acks: -1}
	ps := newProducers(b.T, tp, l, clients)
	b.coordinator(ofGroups, "any")
	ctx, cancel := context.WithTimeout(b.Context(), patience)
	defer cancel()
	groups := make([]*kgo.Client, amount(b, 20, 2))
	for i := range groups {
		c, err := kgo.NewClient(kgo.SeedBrokers(b.System.Bootstrap()...), kgo.ConsumeTopics(tp.name), kgo.WithContext(ctx),
			kgo.ConsumerGroup(fmt.Sprint(tp.name, "-", i)), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		b.check(err)
		defer c.Close()
		groups[i] = c
	}
	var written int // batches in each partition
	phase := func(batches int) []time.Duration {
		begin, first := time.Now().Add(every), written
		due := func(i int) time.Time { return begin.Add(time.Duration(i) * every) }
		delays := make([][]time.Duration, len(groups))
		var readers errgroup.Group
		for i, c := range groups {
			readers.Go(func() error {
				for len(delays[i]) < batches*len(ps)*l.records() {
					fetches := c.PollFetches(ctx)
					if err := fetches.Err(); err != nil {
						return err
					}
					now := time.Now()
					fetches.EachRecord(func(r *kgo.Record) { delays[i] = append(delays[i], now.Sub(due(int(r.Offset)/l.records()-first))) })
				}
				return nil
			})
		}
		ps.run(b.T, int64(batches*len(ps))*ps[0].bytes(), pacedDepth, due)
		b.check(readers.Wait())
		written += batches
		return slices.Concat(delays...)
	}
	phase(1) // returns when all groups have joined
	var delays []time.Duration
	b.putCPUShare(cpuRow, func() { delays = phase(volume(b, 100, 2)) })
	slices.Sort(delays)
	b.putLatency("Consumed", delays, 1)
	ps.close()
	for _, c := range groups {
		c.LeaveGroup()
	}
	cancel()
	b.drop(tp)
}

// catchUp reads a topic that is not in the page cache, again and again, while another is written and read at a fixed rate.
func catchUp(b *Bench) func() {
	old := b.keptTopic(partitions, 1)
	written := b.fill(old, defaultLoad, amount[int64](b, gb/2, 1<<20))
	ends, node := b.ends(old, written.records), b.System.(oneNode).Node
	b.check(evict(node, old.name))
	return func() {
		live := b.topic(clients, 1)
		ps := newProducers(b.T, live, load{valueBytes: 1 << 10, batchBytes: pacedBatch, acks: -1}, clients)
		b.paced(ps, live, interval, amount(b, pacedLeadIn, interval))
		var acked, seen []time.Duration
		var read work
		c := b.throughput(goals{rate: 1, cpu: 1}, func() work {
			var stop atomic.Bool
			defer stop.Store(true)
			var reader errgroup.Group
			reader.Go(func() error {
				for read.records == 0 || !stop.Load() {
					if err := evict(node, old.name); err != nil {
						return err
					}
					start := time.Now()
					records, err := consume(old, clients, ends)
					if err != nil {
						return err
					}
					read.records, read.bytes, read.took = read.records+records, read.bytes+written.bytes, read.took+time.Since(start)
				}
				return nil
			})
			acked, seen = b.paced(ps, live, interval, volume(b, 2*time.Second, 20*time.Millisecond))
			stop.Store(true)
			b.check(reader.Wait())
			return read
		})
		if !b.short && c.diskBytes < read.bytes/2 {
			b.Fatalf("only %d of %d bytes came from the disk; is the temporary directory in memory?", c.diskBytes, read.bytes)
		}
		b.putLatency("Live writes acknowledged", acked, 1)
		b.putLatency("Live writes consumed", seen, 1)
		ps.close()
		b.drop(live)
	}
}

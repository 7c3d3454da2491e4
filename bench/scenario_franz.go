package bench

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// franzLatency sends 1,000 records per second without lingering, and measures from when each was due.
func franzLatency(b *Bench) {
	tp := b.topic(partitions, members)
	written := b.fill(tp, defaultLoad, 1) // returns when the followers fetch the new topic
	client, err := kgo.NewClient(kgo.SeedBrokers(b.System.Bootstrap()...), kgo.DefaultProduceTopic(tp.name),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0))
	b.check(err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(b.Context(), patience)
	defer cancel()
	values := payloads()
	send := func(records int) []time.Duration {
		delays, errs, start := make([]time.Duration, records), make([]error, records), time.Now()
		for i := range records {
			due := start.Add(time.Duration(i) * time.Millisecond)
			sleepUntil(due)
			client.Produce(ctx, kgo.SliceRecord(values[i%len(values)]), func(_ *kgo.Record, err error) {
				delays[i], errs[i] = time.Since(due), err
			})
		}
		b.check(client.Flush(ctx))
		b.check(cmp.Or(errs...))
		written.records += int64(records)
		return delays
	}
	send(amount(b, 500, 1)) // the first requests open connections
	var delays []time.Duration
	var took float64
	seconds := b.meter(func() { took = timed(func() { delays = send(volume(b, 30_000, 50)) }) })
	slices.Sort(delays)
	b.put(figure{Name: p50Row, Unit: "ms"}, quantile(delays, 0.50))
	b.put(figure{Name: p99Row, Unit: "ms"}, quantile(delays, 0.99))
	b.put(figure{Name: cpuRow, Unit: "% of a core"}, 100*seconds/took)
	b.ends(tp, written.records)
	b.drop(tp)
}

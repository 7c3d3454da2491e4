package bench

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// pacedWriter sends records at fixed intervals with franz-go, without lingering.
type pacedWriter struct {
	client   *kgo.Client
	interval time.Duration
	values   [][]byte
	records  int64 // sent so far
}

func (b *Bench) newPacedWriter(tp topic, interval time.Duration, opts ...kgo.Opt) *pacedWriter {
	b.Helper()
	opts = append(opts, kgo.SeedBrokers(b.System.Bootstrap()...), kgo.DefaultProduceTopic(tp.name),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0))
	client, err := kgo.NewClient(opts...)
	b.check(err)
	return &pacedWriter{client: client, interval: interval, values: payloads()}
}

// sendWhile sends at least one record. It returns the sorted delays from when each was due until its acknowledgement.
func (w *pacedWriter) sendWhile(ctx context.Context, more func(sent int) bool) ([]time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, clusterLimit)
	defer cancel()
	var delays []time.Duration
	var failure error
	start := time.Now()
	for i := 0; i == 0 || more(i); i++ {
		due := start.Add(time.Duration(i) * w.interval)
		sleepUntil(due)
		// The client runs one callback at a time.
		w.client.Produce(ctx, kgo.SliceRecord(w.values[i%len(w.values)]), func(_ *kgo.Record, err error) {
			delays = append(delays, time.Since(due))
			failure = cmp.Or(failure, err)
		})
		w.records++
	}
	if err := w.client.Flush(ctx); err != nil {
		return nil, err
	}
	slices.Sort(delays)
	return delays, failure
}

func (w *pacedWriter) send(b *Bench, records int) []time.Duration {
	b.Helper()
	delays, err := w.sendWhile(b.Context(), func(sent int) bool { return sent < records })
	b.check(err)
	return delays
}

// franzLatency sends 1,000 records per second.
func franzLatency(b *Bench) {
	tp := b.topic(partitions, members)
	written := b.fill(tp, defaultLoad, 1) // returns when the followers fetch the new topic
	w := b.newPacedWriter(tp, time.Millisecond)
	defer w.client.Close()
	w.send(b, amount(b, 500, 1)) // the first requests open connections
	var delays []time.Duration
	var took float64
	seconds := b.meter(func() { took = timed(func() { delays = w.send(b, volume(b, 30_000, 50)) }) })
	b.put(figure{Name: p50Row, Unit: "ms"}, quantile(delays, 0.50))
	b.put(figure{Name: p99Row, Unit: "ms"}, quantile(delays, 0.99))
	b.put(figure{Name: cpuRow, Unit: "% of a core"}, 100*seconds/took)
	b.ends(tp, written.records+w.records)
	b.drop(tp)
}

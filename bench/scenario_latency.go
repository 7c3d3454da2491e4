package bench

import (
	"slices"
	"sync"
	"time"
)

const (
	// Each producer sends a batch of ten records of 1 KiB per interval: 20 MB/s to one node, and 5 MB/s to three. Three Apache
	// Kafka nodes on two cores do not keep up with the rate of one.
	interval        = 2 * time.Millisecond
	clusterInterval = 12 * time.Millisecond
	pacedBatch      = 10 << 10
	pacedDepth      = 4096 // requests in flight; a system that stalls does not slow the schedule down
	// pacedLeadIn is not measured: the first requests to a new topic open connections and files.
	pacedLeadIn = 400 * time.Millisecond
)

// latency measures from when a request is due until it is acknowledged, and until a consumer has its records.
func latency(sh shape, every, length time.Duration, goal float64) func(*Bench) func() {
	return eachRound(func(b *Bench) {
		tp := b.topic(sh.partitions, sh.replicas)
		ps := newProducers(b.T, tp, load{valueBytes: 1 << 10, batchBytes: pacedBatch, acks: -1}, sh.clients)
		b.paced(ps, tp, every, amount(b, pacedLeadIn, every))
		b.putCPUShare(cpuRow, func() {
			acked, seen := b.paced(ps, tp, every, amount(b, length, 100*time.Millisecond))
			b.putLatency("Acknowledged", acked, goal)
			b.putLatency("Consumed", seen, goal)
		})
		ps.close()
		b.drop(tp)
	})
}

func (b *Bench) putLatency(name string, sorted []time.Duration, goal float64) {
	b.put(figure{Name: name + ", p50", Unit: "ms"}, quantile(sorted, 0.50))
	b.put(figure{Name: name + ", p99", Unit: "ms", goal: goal}, quantile(sorted, 0.99))
}

// paced runs producers, and a consumer for each partition, at the fixed rate of a request every so often, and returns both
// kinds of delays, ascending. Each partition is in the requests of one producer, alone.
func (b *Bench) paced(ps producers, tp topic, every, length time.Duration) (acked, seen []time.Duration) {
	b.Helper()
	ends, err := endsOf(b.System, tp)
	if err != nil {
		b.Fatal(err)
	}
	n := int(length / every)
	begin := time.Now().Add(50 * time.Millisecond)
	due := func(i int) time.Time { return begin.Add(time.Duration(i) * every) }
	delays, errs := make([][]time.Duration, tp.partitions), make([]error, tp.partitions)
	var wg sync.WaitGroup
	for i := range tp.partitions {
		f, err := newConsumer(tp, []int32{i})
		if err != nil {
			b.Fatal(err)
		}
		f.offsets[i] = ends[i]
		wg.Go(func() {
			defer f.close()
			delays[i], errs[i] = f.watch(i, n, ps[0].load.records(), due)
		})
	}
	s := ps.run(b.T, int64(n)*int64(len(ps))*ps[0].bytes(), pacedDepth, due)
	wg.Wait()
	for i := range errs {
		if errs[i] != nil {
			b.Fatal(errs[i])
		}
		seen = append(seen, delays[i]...)
	}
	slices.Sort(seen)
	return s.delays, seen
}

// watch reads n batches of a partition as they come and notes how long each took since it was due.
func (f *consumer) watch(partition int32, n, records int, due pace) ([]time.Duration, error) {
	first := f.offsets[partition]
	out := make([]time.Duration, 0, n)
	for len(out) < n {
		if _, err := f.fetch(); err != nil {
			return nil, err
		}
		now := time.Now()
		for whole := int(f.offsets[partition]-first) / records; len(out) < whole; {
			out = append(out, now.Sub(due(len(out))))
		}
	}
	return out, nil
}

package plan

import (
	"context"
	"slices"
	"time"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/rebalance"
)

const (
	// DefaultSampleTime is longer than the balancer's, because rates are multiplied by days of retention.
	DefaultSampleTime = 10 * time.Second
	// maxNoise is the standard error of the writes, as a part of them, above which a sample is too unsteady.
	maxNoise = 0.15
)

// watcher follows one broker through a sample.
type watcher struct {
	sizes map[balance.ID]int64
	grown int64
	// meter has the writes to all its replicas. The partitions' own errors would hide a burst that they share.
	meter   balance.Meter
	failure error
}

func (w *watcher) record(sizes map[balance.ID]int64) {
	for id, before := range w.sizes {
		w.grown += max(sizes[id]-before, 0)
	}
	w.sizes = sizes
	w.meter.Record(w.grown, time.Now().UnixMilli())
}

// sample sets the rates. Unlike the balancer it goes on without a broker that fails, and records the gap.
func (m *measurement) sample(ctx context.Context, length time.Duration, read rebalance.SizeReader) error {
	var model balance.Cluster
	watchers := map[int32]*watcher{}
	for _, b := range m.Brokers {
		if len(b.Dirs) > 0 {
			model.Brokers = append(model.Brokers, balance.Broker{ID: b.ID})
			watchers[b.ID] = &watcher{}
		}
	}
	for _, p := range m.Partitions {
		// A follower in sync grows like its silent leader.
		i := slices.IndexFunc(p.ISR, func(id int32) bool { return watchers[id] != nil })
		if p.Leader >= 0 && watchers[p.Leader] == nil && i >= 0 {
			p.Leader = p.ISR[i]
		}
		model.Partitions = append(model.Partitions, p.Partition)
	}
	readOrSkip := func(ctx context.Context, id int32) (sizes map[balance.ID]int64, _ error) {
		w := watchers[id]
		if w.failure == nil {
			sizes, w.failure = read(ctx, id)
		}
		if w.failure == nil {
			w.record(sizes)
		}
		return sizes, nil
	}
	start := time.Now()
	if err := rebalance.SampleTraffic(ctx, &model, length, balance.Readings, readOrSkip); err != nil {
		return err
	}
	m.sampled = time.Since(start)
	hasRate := map[balance.ID]bool{}
	for _, b := range model.Brokers {
		for i, meter := range b.Sample.Meters {
			hasRate[meter.ID] = (&balance.Sample{Meters: b.Sample.Meters[i : i+1]}).HasRates()
		}
	}
	for i, p := range model.Partitions {
		m.Partitions[i].Rate, m.Partitions[i].HasRate = p.Rate, hasRate[p.ID]
	}
	m.judgeSample(watchers)
	return ctx.Err()
}

func (m *measurement) judgeSample(watchers map[int32]*watcher) {
	causes := map[int32]error{}
	var rates, noises float64
	for id, w := range watchers {
		if w.failure != nil {
			causes[id] = explain(w.failure, "DESCRIBE on the cluster")
			m.IsUncertain, m.LacksState = true, true
		}
		rate, noise := w.meter.Estimate()
		rates += float64(rate)
		noises += float64(noise)
	}
	m.addBrokerGaps("the writes, for all or part of the sample,", causes)
	if noises > maxNoise*rates {
		m.IsUncertain = true
		m.addGap("a steady rate: writes came in bursts (±%.0f %%); try a longer --sample", 100*noises/rates)
	}
}

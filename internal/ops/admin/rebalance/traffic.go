package rebalance

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/move"
	"weir/internal/ops/cli"
)

const (
	// DefaultSampleTime is how long traffic is watched before a plan is made.
	DefaultSampleTime = 5 * time.Second
	// readingTimeout is how long a broker may take for one reading.
	readingTimeout = 10 * time.Second
	// idleReadings without any growth end a sample early.
	idleReadings = 3
)

// weighTraffic gives the model its rates, or returns why it cannot.
func weighTraffic(
	ctx context.Context, e *move.Engine, o Options, c *balance.Cluster, loads map[int32]balance.Load,
) error {
	holdsReplicas := func(id int32) bool { return loads[id].Replicas > 0 }
	if o.IgnoreTraffic || len(o.Leaving) > 0 && !slices.ContainsFunc(o.Leaving, holdsReplicas) {
		return nil
	}
	for i := range c.Brokers {
		c.Brokers[i].Throttle = o.Rate
	}
	readSizes := func(ctx context.Context, broker int32) (map[balance.ID]int64, error) {
		res, err := e.ReadDirs(ctx, broker)
		if err != nil {
			return nil, err
		}
		return balance.Sizes(res), nil
	}
	return SampleTraffic(ctx, c, cmp.Or(o.SampleTime, DefaultSampleTime), idleReadings, readSizes)
}

// SizeReader returns the bytes of each replica on a broker.
type SizeReader func(ctx context.Context, broker int32) (map[balance.ID]int64, error)

// SampleTraffic watches the leaders' logs grow, and sets the partitions' rates. After a failure it sets none, because
// a silent broker would pass for an idle one. It ends early if the first maxIdle readings show no growth.
func SampleTraffic(ctx context.Context, c *balance.Cluster, length time.Duration, maxIdle int, read SizeReader) error {
	samples := map[int32]*balance.Sample{}
	for _, b := range c.Brokers {
		samples[b.ID] = &balance.Sample{}
	}
	for _, p := range c.Partitions {
		if led := samples[p.Leader]; led != nil {
			led.Meters = append(led.Meters, balance.Meter{ID: p.ID})
		}
	}
	for i := range balance.Readings {
		if i == maxIdle && !hasGrown(samples) {
			break
		}
		if i > 0 {
			clock.Sleep(ctx, clock.System{}, length/(balance.Readings-1))
		}
		if err := readLeaders(ctx, read, c.Brokers, samples); err != nil {
			return err
		}
	}
	for i, b := range c.Brokers {
		c.Brokers[i].Sample = samples[b.ID]
	}
	c.SetRates()
	return nil
}

// readLeaders takes one reading from all leaders at once.
func readLeaders(
	ctx context.Context, read SizeReader, brokers []balance.Broker, samples map[int32]*balance.Sample,
) error {
	ctx, cancel := context.WithTimeout(ctx, readingTimeout)
	defer cancel()
	var wg sync.WaitGroup
	failures := make([]error, len(brokers))
	for i, b := range brokers {
		if meters := samples[b.ID].Meters; len(meters) > 0 {
			wg.Go(func() { failures[i] = readLeader(ctx, read, b.ID, meters) })
		}
	}
	wg.Wait()
	return cmp.Or(failures...)
}

func readLeader(ctx context.Context, read SizeReader, broker int32, meters []balance.Meter) error {
	sizes, err := read(ctx, broker)
	if err != nil {
		return err
	}
	nowMs := time.Now().UnixMilli()
	for i := range meters {
		if size, ok := sizes[meters[i].ID]; ok {
			meters[i].Record(size, nowMs)
		}
	}
	return nil
}

func hasGrown(samples map[int32]*balance.Sample) bool {
	for _, s := range samples {
		for i := range s.Meters {
			if rate, _ := s.Meters[i].Estimate(); rate > 0 {
				return true
			}
		}
	}
	return false
}

// TrafficNotes says what keeps the plan from evening out traffic.
func (p Proposal) TrafficNotes() (notes []string) {
	if p.NoSample != nil {
		notes = append(notes, fmt.Sprintf("this plan ignores traffic, which could not be measured: %v", p.NoSample))
	}
	if p.Plan.Unsteady {
		notes = append(notes, "traffic came in bursts, so only large differences count; a longer --sample shows more")
	}
	if hot := p.Plan.Hot; len(hot) > 0 {
		notes = append(notes, "no plan can even out a partition that alone gets more than a broker's share of the "+
			"traffic: "+listRates(hot)+"; add partitions to the topic, or spread its keys better")
	}
	if fast := p.Plan.TooFast; len(fast) > 0 {
		notes = append(notes, fmt.Sprintf("at this throttle, a new replica may never catch up with %s; "+
			"such replicas move only if they must, unless the throttle is at least %s/s",
			listRates(fast), cli.Size(2*fast[0].Rate*int64(len(fast[0].Replicas)))))
	}
	return notes
}

func listRates(partitions []balance.Partition) string {
	var items []string
	for _, p := range partitions {
		items = append(items, fmt.Sprintf("%s (%s/s)", p.ID, cli.Size(p.Rate)))
	}
	return cli.Some(items)
}

package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/drain"
	"weir/internal/ops/admin/client"
)

// A drained broker that is behind is watched for at least ShortLagWatch. Behind a narrow link, one fetch can take
// seconds, so its rate may show only later.
const (
	ShortLagWatch = 3 * time.Second
	LongLagWatch  = 10 * time.Second

	lagPollInterval    = 500 * time.Millisecond
	minRateWindow      = 2 * time.Second
	stepsOfASteadyRate = 5
)

// MeasureDrainLags compares the drained brokers' log ends with those of their leaders. It returns as soon as
// they keep up, and otherwise watches them for up to limit. It needs DESCRIBE on the topics.
func (c *Cluster) MeasureDrainLags(ctx context.Context, conn *client.Client, limit time.Duration) map[int32]DrainLag {
	read := func(ctx context.Context, broker int32, partitions []client.Partition) (partitionOffsets, error) {
		return readEnds(ctx, conn, broker, partitions)
	}
	lags := map[int32]DrainLag{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, b := range c.Brokers {
		if b.Drain == "" {
			continue
		}
		wg.Go(func() {
			lag := (&lagWatch{cluster: c, broker: b.ID, read: read}).run(ctx, limit)
			mu.Lock()
			defer mu.Unlock()
			lags[b.ID] = lag
		})
	}
	wg.Wait()
	return lags
}

type partitionOffsets map[client.Partition]int64

func (o partitionOffsets) sum(partitions []client.Partition) (total int64) {
	for _, p := range partitions {
		total += o[p]
	}
	return total
}

// readEnds returns the log ends that are known, beside the first error. It does not ask as a consumer, because a new
// leader refuses that while it waits for the drained broker.
func readEnds(
	ctx context.Context, c *client.Client, broker int32, partitions []client.Partition,
) (ends partitionOffsets, failure error) {
	ctx, cancel := context.WithTimeout(ctx, sickTimeout)
	defer cancel()
	req := offsetsRequest(partitions, AnyReplica, HighWatermark)
	resp, err := client.SendTo[*kmsg.ListOffsetsResponse](ctx, c, "listOffsets", broker, req)
	if err != nil && ctx.Err() != nil {
		return nil, fmt.Errorf("broker %d did not respond in time", broker)
	}
	if err != nil {
		return nil, fmt.Errorf("broker %d: %w", broker, err)
	}
	ends = partitionOffsets{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			name := client.Partition{Topic: t.Topic, Partition: p.Partition}
			if err := client.Refused(p.ErrorCode, nil); err != nil {
				failure = cmp.Or(failure, fmt.Errorf("%s on broker %d: %w", name, broker, err))
			} else if p.Offset >= 0 {
				ends[name] = p.Offset
			}
		}
	}
	return ends, failure
}

// lagWatch measures one drained broker.
type lagWatch struct {
	cluster *Cluster
	broker  int32
	read    func(ctx context.Context, broker int32, partitions []client.Partition) (partitionOffsets, error)

	lag     DrainLag    // Behind has the partitions that have not been seen to keep up
	samples []lagSample // each has all of those
}

type lagSample struct {
	at              time.Time // after the leaders had responded, and before the drained broker was asked
	leaders, copies partitionOffsets
}

func (s lagSample) lacks(p Partition) bool {
	_, hasLeader := s.leaders[p.Name()]
	_, hasCopy := s.copies[p.Name()]
	return !hasLeader || !hasCopy
}

func (w *lagWatch) run(ctx context.Context, limit time.Duration) DrainLag {
	w.selectPartitions()
	if len(w.lag.Behind) == 0 {
		return w.lag
	}
	first, err := w.takeSample(ctx)
	w.markUnmeasured(first.lacks, cmp.Or(err, errNoResult))
	w.addSample(first)
	for len(w.lag.Behind) > 0 && !w.knowsRate() && time.Since(first.at) < limit && ctx.Err() == nil {
		clock.Sleep(ctx, clock.System{}, lagPollInterval)
		var next lagSample
		next, err = w.takeSample(ctx)
		if !slices.ContainsFunc(w.lag.Behind, next.lacks) {
			w.addSample(next)
		}
	}
	if w.measureSpan() < drain.MaxLag { // the missing records may just have been in flight
		w.markUnmeasured(func(Partition) bool { return true }, cmp.Or(err, ctx.Err(), errNoResult))
	}
	if len(w.lag.Behind) > 0 {
		w.summarize()
	}
	return w.lag
}

// selectPartitions leaves out replicas that a move is adding, because they are expected to be behind.
func (w *lagWatch) selectPartitions() {
	c := w.cluster
	for _, t := range c.Topics {
		for _, p := range t.Partitions {
			move, _ := c.Reassignment(p)
			isOutside := slices.Contains(p.Replicas, w.broker) && !slices.Contains(p.InSync, w.broker)
			switch {
			case !isOutside || p.Leader < 0 || slices.Contains(move.Adding, w.broker):
			case !c.Alive(w.broker):
				w.lag.IsDown = true
				w.lag.skip(p, fmt.Errorf("broker %d is down or unreachable", w.broker))
			case !c.Alive(p.Leader):
				w.lag.skip(p, fmt.Errorf("broker %d is down or unreachable", p.Leader))
			default:
				w.lag.Behind = append(w.lag.Behind, p)
			}
		}
	}
}

func (w *lagWatch) markUnmeasured(isUnknown func(Partition) bool, reason error) {
	for _, p := range w.lag.Behind {
		if isUnknown(p) {
			w.lag.skip(p, reason)
		}
	}
	w.lag.Behind = slices.DeleteFunc(w.lag.Behind, isUnknown)
}

// takeSample returns the offsets that are known, beside the first error.
func (w *lagWatch) takeSample(ctx context.Context) (s lagSample, failure error) {
	var all []client.Partition
	s.leaders = partitionOffsets{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for leader, partitions := range w.groupByLeader() {
		all = append(all, partitions...)
		wg.Go(func() {
			ends, err := w.read(ctx, leader, partitions)
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(s.leaders, ends)
			failure = cmp.Or(failure, err)
		})
	}
	wg.Wait()
	s.at = time.Now()
	var err error
	s.copies, err = w.read(ctx, w.broker, all)
	return s, cmp.Or(err, failure)
}

// addSample drops the partitions in which the broker has all that the leaders had drain.MaxLag earlier.
func (w *lagWatch) addSample(s lagSample) {
	w.samples = append(w.samples, s)
	due := w.samples[0]
	for _, earlier := range w.samples {
		if s.at.Sub(earlier.at) >= drain.MaxLag {
			due = earlier
		}
	}
	w.lag.Behind = slices.DeleteFunc(w.lag.Behind, func(p Partition) bool {
		return s.copies[p.Name()] >= due.leaders[p.Name()]
	})
}

func (w *lagWatch) measureSpan() time.Duration {
	return w.samples[len(w.samples)-1].at.Sub(w.samples[0].at)
}

// groupByLeader returns the partitions that arrive in the same fetches.
func (w *lagWatch) groupByLeader() map[int32][]client.Partition {
	groups := map[int32][]client.Partition{}
	for _, p := range w.lag.Behind {
		groups[p.Leader] = append(groups[p.Leader], p.Name())
	}
	return groups
}

func (w *lagWatch) knowsRate() bool {
	for _, partitions := range w.groupByLeader() {
		if len(w.listSteps(partitions)) < stepsOfASteadyRate {
			return false
		}
	}
	return w.measureSpan() >= ShortLagWatch
}

// listSteps returns the samples before which the broker stored records of the partitions.
func (w *lagWatch) listSteps(partitions []client.Partition) (steps []lagSample) {
	for i, s := range w.samples[1:] {
		if s.copies.sum(partitions) > w.samples[i].copies.sum(partitions) {
			steps = append(steps, s)
		}
	}
	return steps
}

func (w *lagWatch) summarize() {
	first, last := w.samples[0], w.samples[len(w.samples)-1]
	w.lag.Watched = w.measureSpan()
	for _, partitions := range w.groupByLeader() {
		w.lag.Records += last.leaders.sum(partitions) - last.copies.sum(partitions)
		w.lag.Written += computeRate(partitions, first.leaders, last.leaders, w.lag.Watched)
		copied, isRough := w.estimateCopyRate(partitions)
		w.lag.Copied += copied
		w.lag.IsCopiedRough = w.lag.IsCopiedRough || isRough
	}
}

// estimateCopyRate measures from one step to another, because a window that begins just before a large fetch arrives
// would show a broker as catching up that is not.
func (w *lagWatch) estimateCopyRate(partitions []client.Partition) (perSecond float64, isRough bool) {
	steps := w.listSteps(partitions)
	if len(steps) == 0 {
		return 0, true
	}
	from, to := steps[0], steps[len(steps)-1]
	if window := to.at.Sub(from.at); window >= minRateWindow {
		return computeRate(partitions, from.copies, to.copies, window), false
	}
	// This was a single burst, and the time between two bursts is at least the longer of the pauses around it.
	first, last := w.samples[0], w.samples[len(w.samples)-1]
	pause := max(to.at.Sub(first.at), last.at.Sub(from.at))
	return computeRate(partitions, first.copies, last.copies, pause), true
}

func computeRate(partitions []client.Partition, before, after partitionOffsets, d time.Duration) float64 {
	return float64(max(after.sum(partitions)-before.sum(partitions), 0)) / d.Seconds()
}

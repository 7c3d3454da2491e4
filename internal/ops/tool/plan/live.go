package plan

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/sizing"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
)

// Options describe a plan for a running cluster.
type Options struct {
	sizing.Options
	SampleTime time.Duration
	Output     cli.Format
}

// Run measures a cluster and prints its plan. It changes nothing.
func Run(ctx context.Context, e *cli.Env, connection client.Options, o Options) error {
	c, err := client.Connect(connection)
	if err != nil {
		return err
	}
	defer c.Close()
	e.Status(fmt.Sprintf("watching the traffic for %s", o.SampleTime))
	m, err := measure(ctx, c, o)
	e.Status("")
	if err != nil {
		return err
	}
	return newResult(m, o).print(e)
}

// result is a judged cluster.
type result struct {
	sizing.Report
	m           *measurement
	o           Options
	assumptions []string
}

func newResult(m *measurement, o Options) *result {
	r := &result{Report: sizing.Assess(&m.Cluster, o.Options), m: m, o: o}
	if r.Unmeasured > 0 {
		m.addGap("the size or the writes of %d of %s", r.Unmeasured, cli.Count(len(m.Partitions), "partition"))
	}
	r.explainTopics()
	r.explainBrokers()
	if o.Growth > 0 {
		r.assume("each loss happens after the growth")
	}
	return r
}

func (r *result) assume(format string, args ...any) {
	r.assumptions = append(r.assumptions, fmt.Sprintf(format, args...))
}

// explainTopics names the topics whose future size is not simply their rate times their retention.
func (r *result) explainTopics() {
	var endless, kept, compacted, bounded, idle, tiered []string
	var endlessRate sizing.Figure
	for _, t := range r.Topics {
		settings := r.m.Topics[t.Topic]
		switch {
		case t.Limit == sizing.Unlimited && t.Rate > 0:
			endless = append(endless, t.Topic)
			endlessRate += t.Rate
		case t.Limit == sizing.Unlimited:
			kept = append(kept, t.Topic)
		case t.Limit == sizing.ByCompaction:
			compacted = append(compacted, t.Topic)
		case t.Limit == sizing.ByPresent && t.Rate == 0:
			idle = append(idle, t.Topic)
		case settings.IsCompacted:
			bounded = append(bounded, t.Topic)
		}
		if settings.IsTiered {
			tiered = append(tiered, t.Topic)
		}
	}
	if len(endless) > 0 {
		r.m.addGap("the final size of %s: no retention, and %s more each day%s", cli.Some(endless),
			formatBytes(endlessRate*86400), r.describeFirstFull())
	}
	if len(kept) > 0 {
		r.m.addGap("the final size of %s: no retention and no writes, so the present size counts", cli.Some(kept))
	}
	if len(compacted) > 0 {
		r.m.addGap("the final size of %s: compacted, so new keys would add to it", cli.Some(compacted))
	}
	if r.Total.Rate == 0 {
		r.m.addGap("the usual writes: there were none in the sample; try a longer --sample, or a busy hour")
	} else if len(idle) > 0 {
		r.assume("idle in the sample, and counted at the present size: %s", cli.Some(idle))
	}
	if len(bounded) > 0 {
		r.assume("counted by retention, though compaction may save space: %s", cli.Some(bounded))
	}
	if len(tiered) > 0 {
		r.assume("counted by local retention, so uploads must keep up: %s", cli.Some(tiered))
	}
}

// describeFirstFull says when the topics without retention take the room that the others leave.
func (r *result) describeFirstFull() (text string) {
	soonest := math.Inf(1)
	for _, d := range r.Disks {
		if seconds := float64((d.Size - d.AfterGrowth) / d.Endless); seconds > 0 && seconds < soonest {
			soonest = seconds
			span := amount.FormatSpan(math.Ceil(seconds/60) * 60)
			text = fmt.Sprintf(", which takes the rest of broker %d's disk in %s", d.Broker, span)
		}
	}
	return text
}

func (r *result) explainBrokers() {
	var down, drained, sharing, sizeless []int32
	for _, b := range r.m.Brokers {
		if slices.ContainsFunc(b.Dirs, func(d sizing.Dir) bool { return d.Total == 0 }) {
			sizeless = append(sizeless, b.ID)
		}
		if b.IsDown {
			down = append(down, b.ID)
		} else if b.IsDrained {
			drained = append(drained, b.ID)
		}
	}
	for _, d := range r.Disks {
		if len(d.Dirs) > 1 && r.o.Capacity == 0 && d.Size.IsKnown() {
			sharing = append(sharing, d.Broker)
		}
	}
	slices.Sort(sharing)
	if r.o.Capacity > 0 {
		r.assume("each broker has %s for its logs alone, as --broker-capacity states", bytes(r.o.Capacity))
	} else if len(sizeless) > 0 {
		r.m.addGap("the size of the disks of %s; --broker-capacity states it", cli.NameBrokers(sizeless))
	}
	if len(down) > 0 {
		r.assume("each loss comes on top of what is down now: %s", cli.NameBrokers(down))
	}
	if len(r.m.DownVoters) > 0 {
		r.assume("each loss comes on top of the controllers that are down now: %s", cli.Some(r.m.DownVoters))
	}
	if len(drained) > 0 {
		r.assume("drained, and given no rebuilt replicas: %s", cli.NameBrokers(drained))
	}
	if len(sharing) > 0 {
		r.assume("directories with the same free space share a disk: %s", cli.NameBrokers(slices.Compact(sharing)))
	}
	if slices.ContainsFunc(r.m.Partitions, func(p sizing.Partition) bool { return p.Reassigning() }) {
		r.assume("the disks are shown as they will be after the moves under way")
	}
}

func (r *result) print(e *cli.Env) error {
	if r.o.Output == "" || r.o.Output == "table" {
		return r.printText(e)
	}
	var count, removable any
	if r.Need.Brokers > 0 {
		count = r.Need.Brokers
	}
	if r.Need.CanRemove == sizing.Yes {
		removable = r.Need.Removable
	}
	t := cli.Table{Rows: [][]any{nil}}
	add := func(column string, value any) {
		t.Columns, t.Rows[0] = append(t.Columns, column), append(t.Rows[0], value)
	}
	add("brokers", count)
	add("controllers", Controllers(r.o.Failures))
	add("brokersNow", len(r.m.Brokers))
	add("isLowerBound", r.Need.IsLowerBound)
	add("canRemoveBroker", r.Need.CanRemove)
	add("removableBroker", removable)
	add("sampleMs", r.m.sampled.Milliseconds())
	add("total", r.Total)
	add("readBytesPerSecond", r.Reads)
	add("topics", append([]sizing.TopicUsage{}, r.Topics...))
	add("diskUse", r.Disks)
	add("losses", r.Losses)
	add("notMeasured", append([]string{}, r.m.gaps...))
	add("assumptions", append([]string{}, r.assumptions...))
	return e.Show(r.o.Output, t)
}

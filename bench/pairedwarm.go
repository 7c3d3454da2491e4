package bench

import (
	"cmp"
	"context"
	"slices"
	"time"
)

const (
	defaultWarmLimit = 15 * time.Minute
	// recentRounds decide whether Apache Kafka is warm. One would not do, because compiling comes in bursts.
	recentRounds = 2
	// risingFactor is how far the recent rounds must exceed the best earlier one for a rate to count as rising.
	risingFactor = 1.02
)

// warmUpPaired runs all loads in turn on Apache Kafka alone, until it is warm in each or the limit has passed.
// It returns the loads in which it is still cold. There is no cap, because that would slow the compilers too.
func (c *contender) warmUpPaired(loads []pairedLoad) (cold []string) {
	defer c.favourCompilers()()
	deadline := time.Now().Add(cmp.Or(c.warmLimit, amount(c.Bench, defaultWarmLimit, 0)))
	history := make([]result, len(loads))
	for {
		cold = nil
		for i, l := range loads {
			if !history[i].isWarm() {
				cold = append(cold, l.name)
			}
		}
		if len(cold) == 0 {
			return nil
		}
		if !time.Now().Before(deadline) {
			logf("the warm-up has reached its limit, and Apache Kafka is still cold in %v; WARM sets the limit", cold)
			return cold
		}
		if slices.ContainsFunc(loads, func(l pairedLoad) bool { return l.needs == "kcat" }) {
			c.sendSmallRequests()
		}
		for i, l := range loads {
			lineup{c}.runRound(l, roundPlan{cores: uncapped}, &history[i])
			c.progress("warming up: compiling took %.1f %% of the CPU time", c.usage.compilerPercent())
		}
	}
}

// isWarm reports whether, in the rounds of a warm-up, compiling has subsided and every rate has stopped rising.
func (r *result) isWarm() bool {
	if len(r.KafkaCPU) < 2*recentRounds || r.KafkaCPU[len(r.KafkaCPU)-recentRounds:].cold() {
		return false
	}
	return !slices.ContainsFunc(r.Rows, func(w *row) bool { return w.More && isRising(w.Samples[kafkaSide]) })
}

// isRising compares with the best earlier round, so that the recovery from a slow moment of the machine does not count.
func isRising(rates []float64) bool {
	split := len(rates) - recentRounds
	return geometricMean(rates[split:]) > risingFactor*slices.Max(rates[:split])
}

// sendSmallRequests has kcat write and read tiny batches. With its defaults it sends too few requests to get the code
// compiled that its versions of them run.
func (c *contender) sendSmallRequests() {
	produce := connectKcat(unpaced, "-X", "batch.num.messages=2", "-X", "sticky.partitioning.linger.ms=0")
	streams := writeLoad{connect: produce}.open(lineup{c})
	consume := runEndlessly(c.newKcat(streams[0].topic, "-C", "-q", "-f", ""))
	whileWriting(streams, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, amount(c.Bench, writeWindow, shortWindow))
		defer cancel()
		return consume(ctx)
	})
	streams[0].close()
}

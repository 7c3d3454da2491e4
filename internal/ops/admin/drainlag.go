package admin

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"weir/internal/node/metadata/racks"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
)

// LagAdvice says what to do about a drained broker that is behind. Ending the drain is no fix, because writes do not
// wait for a replica outside the ISR either way.
const LagAdvice = "start any broker that is down, and stop no other broker; repair this one's network, disk or " +
	"processor, or else slow the producers down; if there is a spare broker, and this one is not the last of " +
	"its rack, weir decommission can move its replicas"

// DrainLag is how far a drained broker is behind its leaders, in the partitions whose ISRs it has left.
type DrainLag struct {
	Behind  []Partition // by more than drain.MaxLag
	Records int64       // that it lacks there, counted by offsets

	Watched         time.Duration
	Written, Copied float64 // records per second in those partitions
	IsCopiedRough   bool    // it stored records too seldom to show that it catches up

	Unmeasured []Partition
	Err        error // the first reason for that
	IsDown     bool  // the drained broker itself, so nothing was measured
}

// Trend is how a lag develops.
type Trend string

// The trends. JSON output has these values.
const (
	KeepsUp      Trend = "keeps-up"
	CatchesUp    Trend = "catches-up"
	FallsBehind  Trend = "falls-behind" // or stays as far behind
	UnknownTrend Trend = "unknown"
)

// Trend never returns KeepsUp unless every partition was measured.
func (l DrainLag) Trend() Trend {
	switch {
	case len(l.Behind) == 0 && len(l.Unmeasured) == 0:
		return KeepsUp
	case len(l.Behind) == 0:
		return UnknownTrend
	case l.Copied <= l.Written:
		return FallsBehind
	case l.IsCopiedRough:
		return UnknownTrend
	}
	return CatchesUp
}

// CatchUpSeconds is valid if the trend is CatchesUp.
func (l DrainLag) CatchUpSeconds() float64 {
	return math.Ceil(float64(l.Records) / (l.Copied - l.Written))
}

func (l *DrainLag) skip(p Partition, reason error) {
	l.Unmeasured, l.Err = append(l.Unmeasured, p), cmp.Or(l.Err, reason)
}

// DescribeLag returns clauses about a drained broker, which they call "it": how far it is behind, how that develops,
// and what the failure of another broker would cost.
func (c *Cluster) DescribeLag(l DrainLag, rule racks.Rule) (clauses []string) {
	if l.Trend() == KeepsUp {
		return []string{"it keeps up with its leaders"}
	}
	if l.IsDown {
		exposure := c.describeExposure(DrainLag{Behind: l.Unmeasured}, rule)
		return append([]string{"it is down or unreachable"}, exposure...)
	}
	if len(l.Behind) > 0 {
		distance := fmt.Sprintf("it is %s behind in %s (%s)",
			cli.Count(l.Records, "record"), cli.Count(len(l.Behind), "partition"), cli.Some(l.Behind))
		clauses = append([]string{distance, l.describeTrend()}, c.describeExposure(l, rule)...)
	}
	if len(l.Unmeasured) > 0 {
		clauses = append(clauses, fmt.Sprintf("whether it keeps up with %s is unknown (%v)",
			cli.Count(len(l.Unmeasured), "partition"), l.Err))
	}
	return clauses
}

func (l DrainLag) describeTrend() string {
	switch {
	case l.Copied == 0:
		return fmt.Sprintf("it stored nothing in %s, while producers wrote %s records a second",
			amount.Roughly(l.Watched.Seconds()), formatRate(l.Written))
	case l.Trend() == CatchesUp:
		return "it will catch up in about " + amount.Roughly(l.CatchUpSeconds())
	case l.Trend() == UnknownTrend:
		return fmt.Sprintf("whether the lag grows is unknown, because it stored records too seldom in %s",
			amount.Roughly(l.Watched.Seconds()))
	}
	development, copied := "grows", formatRate(l.Copied)
	if l.Copied == l.Written {
		development = "does not shrink"
	}
	if l.IsCopiedRough {
		copied = "roughly " + copied
	}
	return fmt.Sprintf("the lag %s, because producers write %s records a second and it copies %s",
		development, formatRate(l.Written), copied)
}

func (c *Cluster) describeExposure(l DrainLag, rule racks.Rule) (clauses []string) {
	var waiting, exposed int
	for _, p := range l.Behind {
		t := c.Topic(p.Topic)
		refuses := func(isr []int32) bool { return len(isr) < c.Need(*t, p) || !rule.Accepts(isr) }
		refusesWithout := func(id int32) bool { return refuses(listWithout(p.InSync, id)) }
		if refuses(p.InSync) {
			waiting++
		} else if slices.ContainsFunc(p.InSync, refusesWithout) {
			exposed++
		}
	}
	if waiting > 0 {
		clauses = append(clauses, fmt.Sprintf("writes to %s already wait for it, or for another replica",
			cli.Count(waiting, "partition")))
	}
	if exposed > 0 {
		clauses = append(clauses, fmt.Sprintf("if another broker fails, writes to %s can stop %s",
			cli.Count(exposed, "partition"), l.describeOutage()))
	}
	if rest := len(l.Behind) - waiting - exposed; rest > 0 {
		clauses = append(clauses, fmt.Sprintf("if another broker fails, it cannot replace that one's copy of %s "+
			"until it has caught up", cli.Count(rest, "partition")))
	}
	return clauses
}

// describeOutage ignores new records, because those stop.
func (l DrainLag) describeOutage() string {
	const end = "until it has caught up"
	if l.Copied == 0 {
		return end
	}
	length := amount.Roughly(math.Ceil(float64(l.Records) / l.Copied))
	if l.IsCopiedRough {
		return end + ", which would now take roughly " + length
	}
	return end + ", which would now take about " + length
}

func listWithout(ids []int32, left int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return id == left })
}

// formatRate does not round a low rate to zero.
func formatRate(perSecond float64) string {
	if perSecond < 10 {
		return fmt.Sprintf("%.2g", perSecond)
	}
	return fmt.Sprintf("%.0f", perSecond)
}

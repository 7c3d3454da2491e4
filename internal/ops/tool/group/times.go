package group

import (
	"context"
	"fmt"
	"strings"
	"time"

	"weir/internal/addon/lag"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/tool/internal/short"
)

// Options are the flags of List and Describe.
type Options struct {
	Times bool // show the lag in time in any output, and take longer to measure it
}

var timeStyle = lag.Style{Seconds: formatSeconds, AtLeast: "≥", AtMost: "≤", NoDeadline: "-"}

// showsTimes is false for output that a script may read, which a script may also ask for at any rate.
func (o Options) showsTimes(s *short.Session) bool {
	return o.Times || !s.IsData() && (s.Terminal || s.Dialogue)
}

// measure never fails the command, which is useful without its results.
func (o Options) measure(ctx context.Context, s *short.Session, listed []group.Listed, all statuses) {
	effort, advice := group.Effort{Timeout: 2 * time.Second, Bytes: 16 << 20}, "; --time reads more, and waits longer"
	switch {
	case o.Times:
		effort, advice = group.Effort{Timeout: brokerTimeout, Bytes: 256 << 20, Reach: group.UntilThrottled}, ""
	case !o.showsTimes(s):
		effort.Reach = group.OnlyFree
	}
	groups := make([]*group.Status, len(listed))
	for i, l := range listed {
		groups[i] = all[l.ID]
	}
	err := group.Measure(ctx, s.Client, groups, effort)
	if !group.NeedsMoreEffort(err) {
		advice = ""
	}
	if err != nil && o.showsTimes(s) { // otherwise the lag merely includes markers and aborted records, as with Kafka
		s.Hint("some times are not measured: %v%s", err, advice)
	}
}

// timeColumns returns the columns that timeCells fills.
func (o Options) timeColumns(s *short.Session) []string {
	switch {
	case !o.showsTimes(s):
		return nil
	case s.IsData():
		return []string{"lagSeconds", "retentionLeftSeconds", "retentionLimit", "timesComplete"}
	}
	return []string{"behind", "loses records in"}
}

func (o Options) timeCells(s *short.Session, t lag.Times) []any {
	switch {
	case !o.showsTimes(s):
		return nil
	case s.IsData():
		return timeData(t)
	}
	return []any{timeStyle.FormatAge(t.Age), describeDeadline(t.Deadline)}
}

// groupTimeCells is timeCells for a whole group.
func (o Options) groupTimeCells(s *short.Session, g *group.Status) []any {
	cells := o.timeCells(s, g.WorstTimes())
	if g.HasNoPartitions() && !s.IsData() {
		clear(cells)
	}
	return cells
}

func timeData(t lag.Times) []any {
	var age, left, limit any
	if t.Age.Quality != lag.Unmeasured {
		age = t.Age.Seconds()
	}
	switch {
	case t.Deadline.Limit != lag.NoLimit:
		left, limit = t.Deadline.Seconds(), t.Deadline.Limit
	case t.Deadline.Quality == lag.Complete:
		limit = "none"
	}
	return []any{age, left, limit, t.Age.Quality == lag.Complete && t.Deadline.Quality == lag.Complete}
}

// describeDeadline names the limit too.
func describeDeadline(d lag.Deadline) string {
	if d.Limit == lag.NoLimit || d.Limit == lag.Lost {
		return timeStyle.FormatDeadline(d)
	}
	return fmt.Sprintf("%s (%s)", timeStyle.FormatDeadline(d), d.Limit)
}

// formatSeconds leaves out the spaces, so that a time is one field of its row: 45s, 14min5s, 6d23h.
func formatSeconds(n int64) string { return strings.ReplaceAll(amount.FormatSpan(float64(n)), " ", "") }

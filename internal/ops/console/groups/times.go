package groups

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/addon/lag"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	ageTitle      = "Behind"
	deadlineTitle = "Loses records in"

	// The effort is small because pages refresh. What one refresh leaves out comes first in the next.
	timesTimeout = 1500 * time.Millisecond
	timesBytes   = 4 << 20
)

// measureTimes returns why some times are not measured. What it reads is remembered for this viewer alone.
func measureTimes(ctx context.Context, id *web.Identity, c *client.Client, all statuses) error {
	memory := web.State(id, func() *group.Memory { return new(group.Memory) })
	effort := group.Effort{Timeout: timesTimeout, Bytes: timesBytes, Memory: memory}
	return group.Measure(ctx, c, slices.Collect(maps.Values(all)), effort)
}

func formatSeconds(n int64) string { return amount.FormatSpan(float64(n)) }

var timeStyle = lag.Style{Seconds: formatSeconds, AtLeast: "≥ ", AtMost: "≤ ", NoDeadline: "–"}

func ageCell(t lag.Times) g.Node {
	if t.Age.Quality == lag.Unmeasured {
		return ui.Muted(lag.NotMeasured)
	}
	return ui.Text(timeStyle.FormatAge(t.Age))
}

func deadlineCell(t lag.Times) g.Node {
	text := timeStyle.FormatDeadline(t.Deadline)
	switch t.Deadline.Limit {
	case lag.NoLimit:
		return ui.Muted(text)
	case lag.Lost:
		return ui.Badge(ui.Bad, text)
	default:
		return h.Span(ui.Tooltip("by "+string(t.Deadline.Limit)), ui.Text(text))
	}
}

// groupCell shows a group's worst times.
func groupCell(show func(lag.Times) g.Node) func(*group.Status) g.Node {
	return func(s *group.Status) g.Node {
		if s.HasNoPartitions() {
			return ui.None()
		}
		return show(s.WorstTimes())
	}
}

// ageOrder puts what is not measured before zero.
func ageOrder(t lag.Times) int64 {
	if t.Age.Quality == lag.Unmeasured {
		return -1
	}
	return t.Age.Ms
}

func deadlineOrder(t lag.Times) int64 {
	if t.Deadline.Limit == lag.NoLimit {
		return math.MaxInt64
	}
	return t.Deadline.Ms
}

func timeStats(s *group.Status) (age, deadline ui.Stat) {
	t := s.WorstTimes()
	age = ui.Stat{Label: ageTitle, Value: timeStyle.FormatAge(t.Age), Note: "age of the first unread record"}
	deadline = ui.Stat{Label: deadlineTitle, Value: timeStyle.FormatDeadline(t.Deadline)}
	switch {
	case t.Deadline.Limit == lag.Lost:
		deadline.Note = "unread records have been deleted"
	case t.Deadline.Limit != lag.NoLimit:
		deadline.Note = "by " + string(t.Deadline.Limit) + ", if it stops reading"
	case t.Deadline.Quality == lag.Complete:
		deadline.Note = "retention threatens nothing unread"
	}
	return age, deadline
}

func timesNotice(reason error) g.Node {
	if reason == nil {
		return nil
	}
	return ui.Notice(ui.Info, "Some times are not measured", h.P(ui.Text(ui.Capitalize(reason.Error())+".")))
}

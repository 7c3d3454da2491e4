package records

import (
	"cmp"
	"encoding/base64"
	"math"
	"strconv"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// maxPagedPartitions bounds a page that merges partitions, whose address holds an offset for each.
const maxPagedPartitions = 200

func loadTopic(r *web.Request) (*topics.Topic, error) {
	t, err := topics.Load(r.Ctx, r.Client, r.Value("topic"))
	if err == nil && r.Value(topicIDParam) != "" && r.Value(topicIDParam) != formatTopicID(t) {
		return nil, admin.ErrRecreated
	}
	return t, err
}

// topicIDParam ties the offsets in an address to one topic of that name.
const topicIDParam = "topic-id"

func formatTopicID(t *topics.Topic) string { return base64.RawURLEncoding.EncodeToString(t.ID[:]) }

// selectPartitions understands "" for all, "3" and "200-399".
func selectPartitions(t *topics.Topic, text string) ([]topics.Partition, error) {
	if text = strings.TrimSpace(text); text == "" {
		return t.Partitions, nil
	}
	from, to, _ := strings.Cut(text, "-")
	first, firstErr := strconv.Atoi(from)
	last, lastErr := strconv.Atoi(cmp.Or(to, from))
	if firstErr != nil || lastErr != nil || first > last || last >= len(t.Partitions) {
		return nil, web.Invalid("Choose a partition, or a range of partitions, within 0-%d, not %.40q.", len(t.Partitions)-1, text)
	}
	return t.Partitions[first : last+1], nil
}

func partitionField(r *web.Request, t *topics.Topic, all string) g.Node {
	field := ui.Field{Label: "Partition", Name: "partition", Value: r.Value("partition")}
	if len(t.Partitions) > maxPagedPartitions || strings.Contains(field.Value, "-") {
		field.Placeholder = all
		return ui.Input(field)
	}
	options := []ui.Option{{Label: all}}
	for _, p := range t.Partitions {
		options = append(options, ui.Option{Value: ui.ID(p.ID), Label: ui.ID(p.ID)})
	}
	return ui.Select(field, options...)
}

const uncommittedLabel = "Show aborted and open"

func showsUncommitted(r *web.Request) bool { return r.Value("uncommitted") != "" }

func committedField(r *web.Request) g.Node {
	return ui.Checkbox(uncommittedLabel, "uncommitted", "1", showsUncommitted(r))
}

// startFields lets the viewer choose among the given starts, an offset and a time.
func startFields(r *web.Request, options ...ui.Option) g.Node {
	options = append(options, ui.Option{Value: "offset", Label: "Offset"}, ui.Option{Value: "time", Label: "Time"})
	return g.Group{
		ui.Select(ui.Field{Label: "Start at", Name: "start", Value: r.Value("start")}, options...),
		ui.Input(ui.Field{Label: "Offset, or time in UTC", Name: "at", Value: r.Value("at"), Placeholder: "42, 2026-01-31 14:00, 15m"},
			h.AutoComplete("off")),
	}
}

// parseStart reads the fields of startFields, or the cursor that overrides them.
func parseStart(r *web.Request, cursor string, fallback int64) (reader.Position, error) {
	if cursor != "" {
		var p reader.Position
		for text := range strings.SplitSeq(cursor, ".") {
			offset, err := strconv.ParseInt(text, 10, 64)
			if err != nil || len(p.Offsets) == maxPagedPartitions {
				return p, web.Invalid("The position in the address is not valid.")
			}
			p.Offsets = append(p.Offsets, offset)
		}
		return p, nil
	}
	switch start := r.Value("start"); start {
	case "":
		return reader.Position{Offset: fallback}, nil
	case "newest":
		return reader.Position{Offset: math.MaxInt64}, nil
	case "oldest":
		return reader.Position{}, nil
	case "offset":
		offset, err := strconv.ParseInt(amount.Ungroup(strings.TrimSpace(r.Value("at"))), 10, 64)
		if err != nil || offset < 0 {
			return reader.Position{}, web.Invalid("An offset is a whole number from 0, not %.40q.", r.Value("at"))
		}
		return reader.Position{Offset: offset}, nil
	case "time":
		t, err := web.ParseTime(r.Value("at"), time.Now())
		return reader.Position{Time: &t}, err
	default:
		return reader.Position{}, web.Invalid("The start is newest, oldest, offset or time, not %.40q.", start)
	}
}

func formatCursor(offsets []int64) string {
	texts := make([]string, len(offsets))
	for i, offset := range offsets {
		texts[i] = ui.ID(offset)
	}
	return strings.Join(texts, ".")
}

// renderFailures names the partitions that could not be read, if there are any.
func renderFailures(t *topics.Topic, spans []*reader.Span) g.Node {
	const shown = 3
	var items g.Group
	var count int
	for _, s := range spans {
		if s.Err == nil {
			continue
		}
		if count++; count <= shown {
			href := web.PartitionURL(t.Name, s.Partition)
			items = append(items, h.P(h.A(h.Href(href), ui.Textf("Partition %d", s.Partition)), ui.Textf(": %v", s.Err)))
		}
	}
	return g.If(count > 0, ui.Notice(ui.Warn, ui.Count(count, "partition")+" could not be read", h.Role("alert"), items))
}

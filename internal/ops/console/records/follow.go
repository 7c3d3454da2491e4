package records

import (
	"cmp"
	"context"
	"slices"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/common/base/clock"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	followInterval = 400 * time.Millisecond
	// maxFollowedPerPoll keeps the view current on a busy topic: what exceeds it is skipped and counted.
	maxFollowedPerPoll = 100
	maxFollowedRows    = 300
	pollsPerReload     = 5
)

func (a *area) followPage(r *web.Request) (web.Page, error) {
	t, err := loadTopic(r)
	if err != nil {
		return web.Page{}, err
	}
	v, err := a.newView(r, t)
	if err != nil {
		return web.Page{}, err
	}
	form := toolbar("/records/follow", t.Name, partitionField(r, t, "All"), formatFields(r), committedField(r), ui.Button(ui.Primary, "Follow"))
	return t.Page(r, tableCard(form, ui.Stream("follow", "/records/follow/events?"+r.URL.Query().Encode(),
		h.Div(h.Class("record-status"), h.Div(h.ID("status"), ui.Muted("Connecting…")), ui.StopButton("Stop")),
		h.Div(h.ID("failures"), h.Class("region")), h.Div(h.ID("held"), h.Class("region")),
		v.table("rows").Render(nil),
	))), nil
}

type follower struct {
	topicReader
	view    view
	known   int             // partitions at the start; later ones are read from their beginning
	next    map[int32]int64 // lacks partitions whose leaders have not responded yet
	shown   int
	skipped int64
}

func (a *area) follow(r *web.Request, stream *web.Stream) error {
	t, err := loadTopic(r)
	if err != nil {
		return err
	}
	v, err := a.newView(r, t)
	if err != nil {
		return err
	}
	f := &follower{view: v, topicReader: a.newReader(r, t, 0), known: len(t.Partitions), next: map[int32]int64{}}
	table := v.table("")
	for polls := 1; ; polls++ {
		partitions, err := selectPartitions(&topics.Topic{Topic: f.Topic}, r.Value("partition"))
		if err != nil {
			return err
		}
		rows, spans, err := f.poll(r.Ctx, partitions)
		if err != nil {
			return err
		}
		if len(rows) > 0 {
			err = stream.Send(ui.Prepend("rows", maxFollowedRows), g.Map(rows, table.Row))
		}
		failures := renderFailures(t, spans)
		if err := cmp.Or(err, stream.Send(ui.Replace("status"), f.status()), stream.Send(ui.Replace("failures"), failures)); err != nil {
			return err
		}
		clock.Sleep(r.Ctx, clock.System{}, followInterval)
		if failures != nil || polls%pollsPerReload == 0 {
			err = f.reload(r.Ctx)
		}
		if err == nil && failures == nil && polls%pollsPerReload == 0 {
			err = stream.Send(ui.Replace("held"), f.renderHeld(r.Ctx, partitions))
		}
		if err := cmp.Or(r.Ctx.Err(), err); err != nil {
			return err
		}
	}
}

func (f *follower) status() g.Node {
	text := "Following. New records appear at the top."
	if f.shown > 0 {
		text = "Received " + ui.Count(f.shown, "record") + ", newest first."
	}
	if f.skipped > 0 {
		text += " Skipped " + ui.Count(f.skipped, "offset") + " to keep up."
	}
	return ui.Row(h.Span(h.Class("spinner"), ui.WhileRunning()), ui.Muted(text))
}

// poll returns the new records, newest first.
func (f *follower) poll(ctx context.Context, partitions []topics.Partition) ([]row, []*reader.Span, error) {
	ends := f.Offsets(ctx, partitions, admin.HighWatermark)
	spans := make([]*reader.Span, len(partitions))
	for i, p := range partitions {
		end := ends[p.ID]
		next, ok := f.next[p.ID]
		if !ok && int(p.ID) < f.known {
			next = end.At
		}
		spans[i] = &reader.Span{Partition: p.ID, Next: min(next, end.At), End: end.At, Err: end.Err} // the log may have been truncated
	}
	f.skipped += skipToBudget(spans, maxFollowedPerPoll)
	// Rows are sorted by the latest time up to each, which keeps a partition's order when its timestamps go back.
	type timedRow struct {
		row
		latest int64
	}
	var timed []timedRow
	latest := map[int32]int64{}
	err := f.readAll(ctx, spans, func(_ *reader.Span, r *reader.Record) bool {
		latest[r.Partition] = max(latest[r.Partition], r.Timestamp)
		timed = append(timed, timedRow{f.view.row(ctx, r), latest[r.Partition]})
		return true
	})
	for _, s := range spans {
		if ends[s.Partition].Err == nil {
			f.next[s.Partition] = s.Next
		}
	}
	slices.SortStableFunc(timed, func(a, b timedRow) int { return cmp.Compare(a.latest, b.latest) })
	var rows []row
	for _, t := range slices.Backward(timed) {
		rows = append(rows, t.row)
	}
	f.shown += len(rows)
	return rows, spans, err
}

// skipToBudget shortens spans from their start until they have at most budget offsets in all, sharing it evenly.
func skipToBudget(spans []*reader.Span, budget int64) (skipped int64) {
	active := slices.DeleteFunc(slices.Clone(spans), (*reader.Span).Done)
	slices.SortFunc(active, func(a, b *reader.Span) int { return cmp.Compare(a.End-a.Next, b.End-b.Next) })
	for i, s := range active {
		keep := min(s.End-s.Next, budget/int64(len(active)-i))
		skipped += s.End - keep - s.Next
		s.Next, budget = s.End-keep, budget-keep
	}
	return skipped
}

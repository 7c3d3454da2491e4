package records

import (
	"cmp"
	"context"
	"slices"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/base/clock"
	"weir/internal/console/topics"
	"weir/internal/console/ui"
	"weir/internal/console/web"
)

const (
	followInterval = 400 * time.Millisecond
	// maxFollowedPerPoll keeps the view current on a busy topic: what exceeds it is skipped and counted.
	maxFollowedPerPoll = 100
	maxFollowedRows    = 300
	pollsPerReload     = 5
)

func followPage(r *web.Request) (web.Page, error) {
	t, err := loadTopic(r)
	if err != nil {
		return web.Page{}, err
	}
	form := toolbar("/records/follow", t.Name, partitionField(r, t, "All"), committedField(r), ui.Button(ui.Primary, "Follow"))
	return t.Page(r, tableCard(form, ui.Stream("follow", "/records/follow/events?"+r.URL.Query().Encode(),
		h.Div(h.Class("record-status"), h.Div(h.ID("status"), ui.Muted("Connecting…")), ui.StopButton("Stop")),
		h.Div(h.ID("failures"), h.Class("region")),
		recordTable(t.Name, "rows").Render(nil),
	))), nil
}

type follower struct {
	*reader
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
	f := &follower{reader: a.newReader(r, t, 0), known: len(t.Partitions), next: map[int32]int64{}}
	table := recordTable(t.Name, "")
	for polls := 1; ; polls++ {
		partitions, err := selectPartitions(f.topic, r.Value("partition"))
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
func (f *follower) poll(ctx context.Context, partitions []topics.Partition) ([]row, []*span, error) {
	ends := f.offsets(ctx, partitions, topics.HighWatermark)
	spans := make([]*span, len(partitions))
	for i, p := range partitions {
		end := ends[p.ID]
		next, ok := f.next[p.ID]
		if !ok && int(p.ID) < f.known {
			next = end.At
		}
		spans[i] = &span{partition: p.ID, next: min(next, end.At), end: end.At, err: end.Err} // the log may have been truncated
	}
	f.skipped += skipToBudget(spans, maxFollowedPerPoll)
	// Rows are sorted by the latest time up to each, which keeps a partition's order when its timestamps go back.
	type timedRow struct {
		row
		latest int64
	}
	var timed []timedRow
	latest := map[int32]int64{}
	err := f.readAll(ctx, spans, func(_ *span, r *record) bool {
		latest[r.partition] = max(latest[r.partition], r.Timestamp)
		timed = append(timed, timedRow{newRow(r), latest[r.partition]})
		return true
	})
	for _, s := range spans {
		if ends[s.partition].Err == nil {
			f.next[s.partition] = s.next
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
func skipToBudget(spans []*span, budget int64) (skipped int64) {
	active := slices.DeleteFunc(slices.Clone(spans), (*span).done)
	slices.SortFunc(active, func(a, b *span) int { return cmp.Compare(a.end-a.next, b.end-b.next) })
	for i, s := range active {
		keep := min(s.end-s.next, budget/int64(len(active)-i))
		skipped += s.end - keep - s.next
		s.next, budget = s.end-keep, budget-keep
	}
	return skipped
}

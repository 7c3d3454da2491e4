package records

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin/filter"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	maxMatches       = 500
	searchRetryTime  = 15 * time.Second // outlasts a failover
	progressInterval = 100 * time.Millisecond
)

// A search buffers matches of each partition to put them in order.
const (
	maxBufferedMatches = 10_000
	minPartitionBuffer = 16
	// Every so often a record that does not match takes part in the merge. Otherwise a partition without matches would hold
	// back the others' until it had been read whole.
	placeholderInterval = 1024
)

type search struct {
	view        view
	matcher     *matcher // nil for none
	filter      *filter.Filter
	partitions  []topics.Partition
	from        reader.Position
	newestFirst bool

	extents     []reader.Extent
	spans       []*reader.Span
	merge       *reader.Merge[*row]
	exhausted   bool  // the merge has ended
	scanned     int64 // records; a search from the newest reads some twice
	bytes       int64
	matches     []row
	undecodable *row // the first such record
}

func (a *area) parseSearch(r *web.Request, t *topics.Topic) (s *search, err error) {
	if err := a.compiles.Acquire(r.Ctx, r.Address(), 1); err != nil {
		return nil, err
	}
	defer a.compiles.Release(r.Address(), 1)
	s = &search{newestFirst: r.Value("start") == "newest"}
	if s.filter, err = filter.Parse(r.Value("filter")); err != nil {
		return nil, web.Invalid("T%s.", err.Error()[1:]) // each begins with "the filter"
	}
	var matchErr, viewErr, partitionErr, startErr error
	if r.Value("q") != "" || s.filter == nil {
		s.matcher, matchErr = newMatcher(r.Value("q"), r.Value("match"), r.Value("in"))
	}
	s.view, viewErr = a.newView(r, t)
	s.partitions, partitionErr = selectPartitions(t, r.Value("partition"))
	s.from, startErr = parseStart(r, r.Value("after"), 0)
	return s, cmp.Or(matchErr, viewErr, partitionErr, startErr)
}

func (a *area) searchPage(r *web.Request) (web.Page, error) {
	t, err := loadTopic(r)
	if err != nil {
		return web.Page{}, err
	}
	blank := r.Value("q") == "" && strings.TrimSpace(r.Value("filter")) == ""
	form := toolbar("/records/search", t.Name,
		ui.Input(ui.Field{Label: "Find", Name: "q", Type: "search", Value: r.Value("q")}, g.If(blank, h.AutoFocus())),
		ui.Select(ui.Field{Label: "As", Name: "match", Value: r.Value("match")}, ui.Option{Label: "Exact text"},
			ui.Option{Value: "fold", Label: "Text, in any case"}, ui.Option{Value: "regex", Label: "Regular expression"}),
		ui.Select(ui.Field{Label: "In", Name: "in", Value: r.Value("in")}, ui.Option{Label: "Everything"},
			ui.Option{Value: "key", Label: "Keys"}, ui.Option{Value: "value", Label: "Values"}, ui.Option{Value: "headers", Label: "Headers"}),
		ui.Input(ui.Field{Label: "Filter on fields", Name: "filter", Value: r.Value("filter"), Placeholder: `status = "FAILED" and amount > 100`}),
		partitionField(r, t, "All"), startFields(r, ui.Option{Label: "Oldest"}, ui.Option{Value: "newest", Label: "Newest"}),
		formatFields(r), committedField(r), ui.Button(ui.Primary, "Search"))
	var body g.Node
	if blank {
		body = ui.Empty("Search this topic",
			"Enter a text, a filter or both. A search reads every record, so on a large topic start at a time or at the newest.")
	} else if s, err := a.parseSearch(r, t); err != nil {
		body = web.ErrorNode(err)
	} else {
		body = ui.Stream("search", "/records/search/events?"+r.URL.Query().Encode(),
			h.Div(h.Class("record-status"), h.Div(h.ID("status"), ui.Progress("Starting…", 0, 0)), ui.StopButton("Cancel")),
			h.Div(h.ID("outcome"), h.Class("region")),
			s.view.table("rows").Render(nil))
	}
	return t.Page(r, tableCard(form, body)), nil
}

func (a *area) search(r *web.Request, stream *web.Stream) error {
	t, err := loadTopic(r)
	if err != nil {
		return err
	}
	s, err := a.parseSearch(r, t)
	if err != nil {
		return err
	}
	if !a.searches.tryAcquire() {
		return fmt.Errorf("the console runs at most %d searches at a time: retry when one has ended", maxSearches)
	}
	defer a.searches.release()
	rd := a.newReader(r, t, searchRetryTime)
	s.begin(r.Ctx, rd)
	table := s.view.table("")
	var reported time.Time
	for len(s.matches) < maxMatches && !s.exhausted {
		sent := len(s.matches)
		err := s.step(r.Ctx, rd)
		if err != nil {
			return err
		}
		rows := s.matches[sent:]
		if len(rows) > 0 {
			err = stream.Send(ui.Append("rows", 0), g.Map(rows, table.Row))
		}
		if time.Since(reported) >= progressInterval {
			reported, err = time.Now(), cmp.Or(err, stream.Send(ui.Replace("status"), s.progress()))
		}
		if err != nil {
			return err
		}
	}
	outcome := g.Group{s.outcome(r, t), rd.renderHeld(r.Ctx, s.partitions)}
	return cmp.Or(stream.Send(ui.Replace("status"), s.progress()), stream.Send(ui.Replace("outcome"), outcome))
}

func (s *search) begin(ctx context.Context, rd topicReader) {
	s.extents = rd.Locate(ctx, s.partitions, s.from)
	size := min(maxMatches, max(minPartitionBuffer, maxBufferedMatches/max(1, len(s.extents))))
	s.merge = reader.NewMerge(rd.Reader, s.extents, s.newestFirst, size, func(rec *reader.Record) (*row, bool) {
		found := s.examine(ctx, rec)
		return found, found != nil || s.scanned%placeholderInterval == 0
	})
	s.spans = s.merge.Spans()
	for _, span := range s.spans {
		span.Bulk = !s.newestFirst
	}
}

// examine returns the record's row if it matches.
func (s *search) examine(ctx context.Context, rec *reader.Record) *row {
	if rec.Kind.IsControl() {
		return nil
	}
	s.scanned, s.bytes = s.scanned+1, s.bytes+int64(len(rec.Key)+len(rec.Value))
	decoded := s.view.decode(ctx, rec)
	if s.undecodable == nil && decoded.Err() != nil {
		s.undecodable = new(newRow(rec, decoded))
	}
	if !s.filter.Match(decoded) {
		return nil
	}
	if found, ok := s.matcher.match(ctx, rec, decoded); ok {
		return new(found)
	}
	return nil
}

func (s *search) step(ctx context.Context, rd topicReader) error {
	if err := s.merge.Fill(ctx); err != nil {
		return rd.explain(err)
	}
	item, ok := s.merge.Take()
	if s.exhausted = !ok; item.Value != nil {
		s.matches = append(s.matches, *item.Value)
	}
	return nil
}

func (s *search) progress() g.Node {
	var done, total int64 // offsets
	for i, e := range s.extents {
		if s.newestFirst {
			done, total = done+max(0, e.At-s.merge.Boundary(i)), total+max(0, e.At-e.Low)
		} else {
			done, total = done+max(0, s.merge.Boundary(i)-e.At), total+max(0, e.High-e.At)
		}
	}
	matches := ui.Number(len(s.matches)) + " matches"
	if len(s.matches) == 1 {
		matches = "1 match"
	}
	read := ui.Count(s.scanned, "record") + " (" + ui.Size(s.bytes) + "), oldest first"
	if s.newestFirst {
		read = ui.Count(done, "offset") + ", newest first"
	}
	if total == 0 {
		done, total = 1, 1
	}
	return ui.Progress(matches+" in "+read, min(done, total), total)
}

func (s *search) outcome(r *web.Request, t *topics.Topic) g.Node {
	failures := renderFailures(t, s.spans)
	nodes := g.Group{failures}
	if first := s.undecodable; first != nil {
		link := h.A(h.Href(s.view.recordLink("/records/record", first.partition, first.offset)),
			ui.Textf("Partition %d, offset %d", first.partition, first.offset))
		nodes = append(nodes, ui.Notice(ui.Warn, "Some records could not be decoded",
			h.P(g.Text("Only their bytes were searched, and no condition on their fields holds.")), h.P(link, ui.Textf(": %.300s", first.problem))))
	}
	switch {
	case !s.exhausted:
		nodes = append(nodes, ui.Notice(ui.Info, "Stopped at "+ui.Number(maxMatches)+" matches", s.continuation(r)))
	case len(s.matches) == 0 && failures == nil:
		nodes = append(nodes, ui.Notice(ui.Neutral, "No record matches"))
	}
	nodes = append(nodes, s.view.exportLinks(s.matches))
	if command := consumeCommand(r, t, s.partitions); command != "" {
		nodes = append(nodes, ui.Details(ui.Muted("Equivalent command"), ui.Command(command),
			h.P(h.Class("muted small"), g.Text("It prints all matches. For records with a schema id, add --schema-registry URL unless your settings name it."))))
	}
	return nodes
}

func (s *search) continuation(r *web.Request) g.Node {
	if len(s.spans) > maxPagedPartitions {
		return h.P(g.Text("Narrow the query, the partitions or the start to see the others."))
	}
	cursor := make([]int64, len(s.spans))
	for i := range cursor {
		cursor[i] = s.merge.Boundary(i)
	}
	query := r.URL.Query()
	query.Set("after", formatCursor(cursor))
	return ui.ButtonLink(ui.Small, "Continue the search", "/records/search?"+query.Encode())
}

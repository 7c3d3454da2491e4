package records

import (
	"fmt"
	"time"
	"unicode/utf8"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/console/ui"
)

const (
	keySnippetBytes   = 80
	valueSnippetBytes = 200
	matchContextBytes = 30
)

// snippet is a bounded copy of a key or value.
type snippet struct {
	text   string
	size   int    // of the whole; -1 for null
	from   int    // where text begins in the whole
	marked [2]int // the match within text
	binary bool
	label  string // the format, if it is not obvious
}

func newSnippet(data []byte, limit int) snippet {
	if data == nil {
		return snippet{size: -1}
	}
	shown := data[:runeStart(data, limit)]
	return snippet{text: string(shown), size: len(data), binary: !decode.IsText(shown)}
}

// newValueSnippet returns the start of a decoded key or value.
func newValueSnippet(v decode.Value, limit int) snippet {
	if v.Format == decode.Binary {
		s := newSnippet(v.Raw, limit)
		s.binary = true
		return s
	}
	s := newSnippet(v.Text, limit)
	s.binary, s.label = false, formatLabel(v)
	return s
}

func formatLabel(v decode.Value) string {
	switch {
	case v.Format == decode.Internal:
		return v.Schema
	case v.IsJSON() && v.Format != decode.JSON:
		return string(v.Format)
	}
	return ""
}

// newMatchSnippet returns the part of data around a match.
func newMatchSnippet(data []byte, limit int, match []int) snippet {
	from := 0
	if match[1] > limit/2 {
		from = runeStart(data, max(0, match[0]-matchContextBytes))
	}
	s := newSnippet(data[from:], limit)
	s.size, s.from = len(data), from
	s.marked = [2]int{min(match[0]-from, len(s.text)), min(match[1]-from, len(s.text))}
	return s
}

// runeStart returns the last position up to at that splits no character.
func runeStart(data []byte, at int) int {
	if at >= len(data) {
		return len(data)
	}
	for i := at; i >= 0 && i > at-utf8.UTFMax; i-- {
		if utf8.RuneStart(data[i]) {
			return i
		}
	}
	return at
}

func (s snippet) render() g.Node {
	ellipsis := func(cut bool) g.Node { return g.If(cut, ui.Muted("…")) }
	label := func(text string) g.Node { return g.If(text != "", h.Span(h.Class("snippet-label"), g.Text(text))) }
	switch from, to := s.marked[0], s.marked[1]; {
	case s.size <= 0:
		return renderAbsent(s.size < 0)
	case to == 0 && s.binary:
		return h.Code(h.Class("snippet"), label("hex"), g.Text(fmt.Sprintf("% x", s.text)),
			ellipsis(len(s.text) < s.size))
	default:
		return h.Code(h.Class("snippet"), label(s.label), ellipsis(s.from > 0), ui.Text(s.text[:from]),
			g.If(to > from, h.Mark(ui.Text(s.text[from:to]))), ui.Text(s.text[to:]), ellipsis(s.from+len(s.text) < s.size))
	}
}

func renderAbsent(null bool) g.Node {
	if null {
		return h.Span(h.Class("record-null"), g.Text("null"))
	}
	return h.Span(h.Class("record-null"), g.Text("empty"))
}

// row is what a table shows of a record.
type row struct {
	partition int32
	offset    int64
	timestamp int64
	kind      reader.Kind
	key       snippet
	value     snippet
	bytes     int   // of the key and the value
	problem   error // why they could not be decoded
	headers   int
	header    *[2]snippet // the name and value of the header that matched a search
}

func newRow(r *reader.Record, decoded *decode.Record) row {
	return row{
		partition: r.Partition, offset: r.Offset, timestamp: r.Timestamp, kind: r.Kind, headers: r.Headers.Len(),
		key: newValueSnippet(decoded.Key, keySnippetBytes), value: newValueSnippet(decoded.Value, valueSnippetBytes),
		bytes: len(r.Key) + len(r.Value), problem: decoded.Err(),
	}
}

func recordURL(topic string, partition int32, offset int64) string {
	return ui.URL("/records/record", "topic", topic, "partition", ui.ID(partition), "offset", ui.ID(offset))
}

func renderTimestamp(ms int64) g.Node {
	if ms < 0 {
		return ui.None()
	}
	return ui.Time(time.UnixMilli(ms))
}

func kindBadge(k reader.Kind) g.Node {
	switch k {
	case reader.Aborted:
		return ui.Badge(ui.Warn, "Aborted")
	case reader.Pending:
		return ui.Badge(ui.Info, "Pending")
	case reader.CommitMarker:
		return ui.Badge(ui.Neutral, "Commit marker")
	case reader.AbortMarker:
		return ui.Badge(ui.Neutral, "Abort marker")
	case reader.OtherControl:
		return ui.Badge(ui.Neutral, "Control record")
	default:
		return nil
	}
}

// renderValue returns a cell that loads the whole record when it is opened.
func (v view) renderValue(r row) g.Node {
	if r.kind.IsControl() {
		return kindBadge(r.kind)
	}
	cell := g.Group{kindBadge(r.kind), g.If(kindBadge(r.kind) != nil, g.Text(" ")), r.value.render()}
	if r.header != nil {
		cell = append(cell, ui.Row(h.Span(h.Class("muted small"), g.Text("Header")), r.header[0].render(), ui.Muted("="), r.header[1].render()))
	}
	if r.problem != nil {
		cell = append(cell, h.Span(h.Class("record-problem small"), ui.Badge(ui.Warn, "Not decoded"), ui.Textf(" %.300s", r.problem)))
	}
	return h.Details(h.Class("record-more"), h.Summary(h.Span(cell)),
		h.Div(h.Class("region"), h.Data("lazy", v.recordLink("/records/expand", r.partition, r.offset)), ui.Muted("Loading…")))
}

func (r row) renderSize() g.Node {
	if r.kind.IsControl() {
		return nil
	}
	return g.Group{ui.Text(ui.Size(r.bytes)),
		g.If(r.headers > 0, h.Div(h.Class("muted small"), ui.Text(ui.Count(r.headers, "header"))))}
}

func (v view) table(bodyID string) ui.Table[row] {
	return ui.Table[row]{Noun: "records", BodyID: bodyID, Columns: []ui.Column[row]{
		{Title: "Offset", Cell: func(r row) g.Node {
			return h.A(h.Href(v.recordLink("/records/record", r.partition, r.offset)), g.Text(ui.ID(r.offset)))
		}},
		{Title: "Partition", Cell: func(r row) g.Node { return g.Text(ui.ID(r.partition)) }},
		{Title: "Time", Cell: func(r row) g.Node { return renderTimestamp(r.timestamp) }},
		{Title: "Key", Wide: true, Cell: func(r row) g.Node { return g.If(!r.kind.IsControl(), r.key.render()) }},
		{Title: "Value", Wide: true, Cell: v.renderValue},
		{Title: "Size", Numeric: true, Wide: true, Cell: row.renderSize},
	}}
}

func tableCard(content ...g.Node) g.Node {
	return h.Section(h.Class("card record-table"), g.Group(content))
}

// toolbar returns the form above a table of records.
func toolbar(path, topic string, fields ...g.Node) g.Node {
	return h.Form(h.Class("toolbar record-tools"), h.Method("get"), h.Action(path), ui.Hidden("topic", topic), g.Group(fields))
}

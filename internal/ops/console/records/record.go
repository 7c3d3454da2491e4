package records

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"net/url"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/common/protocol/batch"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	maxShownHeaders     = 200
	maxShownHeaderBytes = 2 << 10
)

// address names one record.
type address struct {
	topic     *topics.Topic
	partition topics.Partition
	offset    int64
}

func parseAddress(r *web.Request) (address, error) {
	t, err := loadTopic(r)
	if err != nil {
		return address{}, err
	}
	p, err := t.Partition(r.Value("partition"))
	if err != nil {
		return address{}, err
	}
	offset, err := r.Int("offset", -1, 0, math.MaxInt64-1)
	if err == nil && offset < 0 {
		err = web.Invalid("The address lacks an offset.")
	}
	return address{t, p, offset}, err
}

// readRecord calls use with the record, or returns an error that says why there is none.
func (a *area) readRecord(r *web.Request, at address, use func(*reader.Record)) error {
	rd := a.newReader(r, at.topic, pageRetryTime)
	rd.Committed = false
	e := rd.Locate(r.Ctx, []topics.Partition{at.partition}, reader.Position{})[0]
	switch {
	case e.Err != nil:
		return e.Err
	case at.offset < e.Low:
		return web.NotFound("Offset %d has been deleted: the partition now begins at %d.", at.offset, e.Low)
	case at.offset >= e.High:
		return web.NotFound("Offset %d cannot be read yet: the high watermark is %d.", at.offset, e.High)
	}
	s := &reader.Span{Partition: e.Partition, Next: at.offset, End: at.offset + 1}
	found := false
	err := rd.readAll(r.Ctx, []*reader.Span{s}, func(_ *reader.Span, rec *reader.Record) bool {
		use(rec)
		found = true
		return true
	})
	switch {
	case err != nil:
		return err
	case s.Err != nil:
		return s.Err
	case !found:
		return web.NotFound("Offset %d holds no record any more: compaction or retention has removed it.", at.offset)
	}
	return nil
}

func (a *area) recordPage(r *web.Request) (web.Page, error) {
	at, err := parseAddress(r)
	if err != nil {
		return web.Page{}, err
	}
	v, err := a.newView(r, at.topic)
	if err != nil {
		return web.Page{}, err
	}
	var body, badge, again g.Node
	if err := a.readRecord(r, at, func(rec *reader.Record) {
		body, badge, again = renderRecord(r, rec, v.decode(r.Ctx, rec)), kindBadge(rec.Kind), produceAgainLink(r, at, rec, ui.Plain)
	}); err != nil {
		body = web.ErrorNode(err)
	}
	name, partition := at.topic.Name, ui.ID(at.partition.ID)
	header := ui.Header{
		Crumbs: append(at.topic.Crumbs(), ui.Link{Label: "Records", URL: ui.URL("/records", "topic", name)}),
		Title:  "Partition " + partition + ", offset " + ui.ID(at.offset), Badges: []g.Node{badge},
		Actions: []g.Node{again, ui.ButtonLink(ui.Plain, "Browse from here",
			v.link("/records", "partition", partition, "start", "offset", "at", ui.ID(at.offset)))},
	}
	title := fmt.Sprintf("%s-%s at %d", name, partition, at.offset)
	return web.Page{Title: title, Section: "/topics", Body: g.Group{ui.PageHeader(header), body}}, nil
}

func produceAgainLink(r *web.Request, at address, rec *reader.Record, style ui.Style) g.Node {
	if !r.May(web.OnTopic(kmsg.ACLOperationWrite, at.topic.Name)) {
		return nil
	}
	return g.If(!r.ReadOnly && !at.topic.Internal && !rec.Kind.IsControl(), ui.ButtonLink(style, "Produce again",
		ui.URL("/records/produce", "topic", at.topic.Name, topicIDParam, formatTopicID(at.topic),
			"partition", ui.ID(at.partition.ID), "offset", ui.ID(at.offset))))
}

// expand returns what a row shows when it is opened.
func (a *area) expand(r *web.Request) (body g.Node, err error) {
	at, err := parseAddress(r)
	if err != nil {
		return nil, err
	}
	v, err := a.newView(r, at.topic)
	if err != nil {
		return nil, err
	}
	err = a.readRecord(r, at, func(rec *reader.Record) {
		decoded := v.decode(r.Ctx, rec)
		part := func(title string, value decode.Value) g.Node {
			if len(value.Raw) == 0 && !value.IsJSON() {
				return nil
			}
			_, content := renderPayload(value, "")
			return g.Group{h.P(h.Class("muted small"), ui.Text(title+": "+describe(value))), content}
		}
		parts := g.Group{part("Value", decoded.Value), part("Key", decoded.Key)}
		if rec.Headers.Len() > 0 {
			count, table := headerTable(rec.Headers)
			parts = append(parts, h.P(h.Class("muted small"), ui.Text("Headers: "+count)), table)
		}
		body = append(parts, ui.Row(ui.ButtonLink(ui.Small, "Open", v.recordLink("/records/record", at.partition.ID, at.offset)),
			produceAgainLink(r, at, rec, ui.Small)))
	})
	return body, err
}

// describe returns a key's or value's size, and what it was decoded with.
func describe(v decode.Value) string {
	parts := []string{ui.Size(len(v.Raw))}
	if label := formatLabel(v); label != "" && label != v.Schema {
		parts = append(parts, label)
	}
	if v.Schema != "" {
		parts = append(parts, v.Schema)
	}
	if v.Warning != nil {
		parts = append(parts, "may be another message of that schema")
	}
	return strings.Join(parts, ", ")
}

// renderRecord copies what it shows.
func renderRecord(r *web.Request, rec *reader.Record, decoded *decode.Record) g.Node {
	source := "set by the producer"
	if rec.Entry.TimestampType() == batch.LogAppendTime {
		source = "set by the broker"
	}
	source = "(" + ui.ID(rec.Timestamp) + ", " + source + ")"
	facts := []ui.Fact{
		{Label: "Time", Value: g.Group{renderTimestamp(rec.Timestamp), g.Text(" "), ui.Muted(source)}},
		{Label: "Batch", Value: ui.Text(ui.Size(rec.Entry.Len()) + ", compression " + rec.Entry.Codec().String())},
	}
	if b, ok := rec.Entry.Batch(); ok && b.HasProducerID() {
		facts = append(facts, ui.Fact{Label: "Producer", Value: ui.Textf("id %d, epoch %d", b.ProducerID(), b.ProducerEpoch())})
	}
	if text, ok := map[reader.Kind]string{
		reader.Committed: "Committed",
		reader.Aborted:   "Aborted: consumers with read_committed skip this record",
		reader.Pending:   "This or an earlier transaction is open: consumers with read_committed do not get this record yet",
	}[rec.Kind]; ok {
		facts = append(facts, ui.Fact{Label: "Transaction", Value: g.Text(text)})
	}
	return g.Group{
		ui.Card("", ui.Facts(facts...)),
		renderPart(r, "Key", "key", decoded.Key), renderPart(r, "Value", "value", decoded.Value), renderHeaders(rec.Headers),
	}
}

func renderPart(r *web.Request, title, part string, v decode.Value) g.Node {
	if data := v.Raw; len(data) == 0 && !v.IsJSON() {
		return ui.Card(title, h.ID(part), h.P(renderAbsent(data == nil), g.If(data == nil && part == "value", ui.Muted(" (a tombstone)"))))
	}
	view, content := renderPayload(v, r.Value(part))
	choice := func(label, name string) ui.Link {
		return ui.Link{Label: label, URL: r.LinkWith(part, name), Current: view == name}
	}
	download := ui.With(&url.URL{Path: "/records/download", RawQuery: r.URL.RawQuery}, "key", "", "value", "", "part", part)
	tools := g.Group{ui.Muted(describe(v)),
		ui.Segments(title+" format", choice("JSON", "json"), choice("Text", "text"), choice("Hex", "hex")),
		ui.ButtonLink(ui.Small, "Download", download)}
	return ui.CardWith(title, tools, h.ID(part), content)
}

func renderHeaders(headers batch.Headers) g.Node {
	if headers.Len() == 0 {
		return ui.Card("Headers", h.ID("headers"), h.P(h.Class("record-null"), g.Text("none")))
	}
	count, table := headerTable(headers)
	return ui.CardWith("Headers", ui.Muted(count), h.ID("headers"), table)
}

func headerTable(headers batch.Headers) (count string, node g.Node) {
	var rows [][2]snippet
	for header := range headers.All {
		rows = append(rows, [2]snippet{newSnippet(header.Key, valueSnippetBytes), newSnippet(header.Value, maxShownHeaderBytes)})
		if len(rows) == maxShownHeaders {
			break
		}
	}
	table := ui.Table[[2]snippet]{Noun: "headers", Columns: []ui.Column[[2]snippet]{
		{Title: "Name", Cell: func(header [2]snippet) g.Node { return header[0].render() }},
		{Title: "Value", Wide: true, Cell: func(header [2]snippet) g.Node { return header[1].render() }},
	}}
	count = ui.Number(headers.Len())
	if len(rows) < headers.Len() {
		count = "The first " + ui.Number(len(rows)) + " of " + count
	}
	return count, h.Div(h.Class("record-headers"), table.Render(rows))
}

func (a *area) download(r *web.Request) (name string, data []byte, err error) {
	at, err := parseAddress(r)
	if err != nil {
		return "", nil, err
	}
	part := r.Value("part")
	if part != "key" && part != "value" {
		return "", nil, web.Invalid("A download is of the key or the value, not of %.40q.", part)
	}
	if err := a.downloads.acquire(r.Ctx); err != nil {
		return "", nil, err
	}
	context.AfterFunc(r.Ctx, a.downloads.release) // the copy lives until the response is written
	err = a.readRecord(r, at, func(rec *reader.Record) {
		if part == "key" {
			data = bytes.Clone(rec.Key)
		} else {
			data = bytes.Clone(rec.Value)
		}
	})
	if err == nil && data == nil {
		err = web.NotFound("The record's %s is null.", part)
	}
	return fmt.Sprintf("%s-%d-%d.%s", at.topic.Name, at.partition.ID, at.offset, part), data, err
}

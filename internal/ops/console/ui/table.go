package ui

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"
)

const defaultPageSize = 50

// Column is a column of a Table.
type Column[T any] struct {
	Title   string // empty for a column of actions
	Cell    func(T) g.Node
	Compare func(a, b T) int // makes it sortable; see [By]
	Numeric bool             // right-aligned, and sorted in descending order at first
	Wide    bool             // takes a whole line on a phone, as the first column does
}

// header is a Column without its type of row; see tableFrame.
type header struct {
	title                   string
	sortable, numeric, wide bool
}

func (c Column[T]) header() header { return header{c.Title, c.Compare != nil, c.Numeric, c.Wide} }

// key is the column's name in URLs.
func (c header) key() string { return strings.ReplaceAll(strings.ToLower(c.title), " ", "-") }

// By returns a comparison by one value.
func By[T any, V cmp.Ordered](value func(T) V) func(a, b T) int {
	return func(a, b T) int { return cmp.Compare(value(a), value(b)) }
}

// Table shows rows. Its filter, order and page are the URL's parameters q, sort and page. On a phone each row becomes a block.
type Table[T any] struct {
	URL      *url.URL // of the page, also when a region renders the table; without it all rows are shown as given
	Prefix   string   // of the parameters, if a page has several tables
	Noun     string   // what the rows are, in the plural
	Columns  []Column[T]
	Search   func(T) string // the text that the filter looks in; without it there is no filter field
	Filters  g.Node         // more fields for the filter form; the caller applies them
	Params   []string       // the names of those fields
	Sort     string         // the default order: a title in lower case with "-" for spaces; a leading "-" reverses it
	PageSize int
	RowID    func(T) string // a unique id, for tables in live regions
	BodyID   string         // the id of the body, for streams that add rows; such a table is shown even without rows
	Empty    g.Node         // shown if there are no rows at all
}

// View is the part of a table's rows that its URL selects.
type View[T any] struct {
	Rows   []T
	counts rowCounts
}

type rowCounts struct {
	total, matched, shown int
	page                  int // from 1
}

// tableFrame is a Table without its type of row. It has most of the code, which would otherwise be compiled for each such type.
type tableFrame struct {
	url                *url.URL
	prefix, noun, sort string
	bodyID             string
	headers            []header
	searchable         bool
	filters, empty     g.Node
	params             []string
	pageSize           int
}

func (t Table[T]) frame() *tableFrame {
	f := &tableFrame{
		url: t.URL, prefix: t.Prefix, noun: cmp.Or(t.Noun, "rows"), sort: t.Sort, bodyID: t.BodyID, searchable: t.Search != nil,
		filters: t.Filters, empty: t.Empty, params: t.Params, pageSize: cmp.Or(t.PageSize, defaultPageSize),
	}
	for _, c := range t.Columns {
		f.headers = append(f.headers, c.header())
	}
	return f
}

// Render returns the table for all its rows.
func (t Table[T]) Render(rows []T) g.Node { return t.Show(t.Select(rows)) }

// Select filters, sorts and paginates, so that the caller can load more about the visible rows before it calls Show.
func (t Table[T]) Select(rows []T) View[T] {
	visible, counts := t.frame().selectRows(len(rows),
		func(row int) string { return t.Search(rows[row]) },
		func(column, a, b int) int { return t.Columns[column].Compare(rows[a], rows[b]) })
	v := View[T]{Rows: make([]T, len(visible)), counts: counts}
	for i, row := range visible {
		v.Rows[i] = rows[row]
	}
	return v
}

// Show returns the table for the rows that Select chose.
func (t Table[T]) Show(v View[T]) g.Node { return t.Wrap(v, t.frame().grid(g.Map(v.Rows, t.Row))) }

// Wrap returns the filter, the pager and the empty states around the caller's own rendering of the rows.
func (t Table[T]) Wrap(v View[T], body g.Node) g.Node {
	v.counts.shown = len(v.Rows)
	return t.frame().wrap(v.counts, body)
}

// Row returns one row, for a stream.
func (t Table[T]) Row(row T) g.Node {
	cells := make(g.Group, 0, len(t.Columns)+1)
	if t.RowID != nil {
		cells = append(cells, h.ID(t.Prefix+"row-"+url.QueryEscape(t.RowID(row))))
	}
	for _, c := range t.Columns {
		cells = append(cells, c.header().cell(c.Cell(row)))
	}
	return h.Tr(cells)
}

func (t *tableFrame) param(name string) string {
	if t.url == nil {
		return ""
	}
	return t.url.Query().Get(t.prefix + name)
}

func (t *tableFrame) order() (key string, descending bool) {
	return strings.CutPrefix(cmp.Or(t.param("sort"), t.sort), "-")
}

// selectRows returns the indexes of the visible rows.
func (t *tableFrame) selectRows(total int, search func(row int) string, compare func(column, a, b int) int) ([]int, rowCounts) {
	rows := make([]int, total)
	for i := range rows {
		rows[i] = i
	}
	if words := strings.Fields(strings.ToLower(t.param("q"))); len(words) > 0 && t.searchable {
		rows = slices.DeleteFunc(rows, func(row int) bool {
			text := strings.ToLower(search(row))
			return slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) })
		})
	}
	key, descending := t.order()
	if i := slices.IndexFunc(t.headers, func(c header) bool { return c.sortable && c.key() == key }); i >= 0 {
		slices.SortStableFunc(rows, func(a, b int) int {
			if descending {
				a, b = b, a
			}
			return compare(i, a, b)
		})
	}
	v := rowCounts{total: total, matched: len(rows), page: 1}
	if t.url != nil {
		if page, err := strconv.Atoi(t.param("page")); err == nil {
			v.page = max(1, min(page, (v.matched+t.pageSize-1)/t.pageSize))
		}
		rows = rows[(v.page-1)*t.pageSize : min(v.page*t.pageSize, v.matched)]
	}
	return rows, v
}

func (t *tableFrame) grid(rows g.Group) g.Node {
	return h.Div(h.Class("table-scroll"), h.Table(h.Class("rows"), h.Aria("label", t.noun),
		h.THead(h.Tr(g.Map(t.headers, t.heading))),
		h.TBody(g.If(t.bodyID != "", h.ID(t.bodyID)), rows),
	))
}

func (t *tableFrame) wrap(v rowCounts, body g.Node) g.Node {
	switch {
	case v.matched > 0 || t.bodyID != "":
	case v.total > 0:
		body = state(Neutral, IconSearch, "No "+t.noun+" match the filter", "",
			[]g.Node{ButtonLink(Plain, "Clear the filter", With(t.url, t.prefix+"q", "", t.prefix+"page", ""))})
	case t.empty != nil:
		body = t.empty
	default:
		body = Empty("No "+t.noun, "")
	}
	return h.Div(h.Class("table"), t.filterForm(v), body, t.pager(v))
}

func (c header) cell(content g.Node) g.Node {
	return h.Td(c.class(), g.If(c.title != "", h.Data("label", c.title)), content)
}

func (c header) class() g.Node {
	switch {
	case c.numeric:
		return h.Class("numeric")
	case c.title == "":
		return h.Class("actions")
	case c.wide:
		return h.Class("wide")
	}
	return nil
}

func (t *tableFrame) heading(c header) g.Node {
	if !c.sortable || t.url == nil {
		return h.Th(g.Attr("scope", "col"), c.class(), Text(c.title))
	}
	key, descending := t.order()
	var sorted g.Node
	nextDescending := c.numeric
	if key == c.key() {
		nextDescending = !descending
		sorted = h.Aria("sort", "ascending")
		if descending {
			sorted = h.Aria("sort", "descending")
		}
	}
	next := c.key()
	if nextDescending {
		next = "-" + next
	}
	return h.Th(g.Attr("scope", "col"), c.class(), sorted,
		h.A(h.Href(With(t.url, t.prefix+"sort", next, t.prefix+"page", "")), InPlace(), Text(c.title)))
}

func (t *tableFrame) filterForm(v rowCounts) g.Node {
	if t.url == nil || t.filters == nil && (!t.searchable || v.total == 0) {
		return nil
	}
	count := Number(v.total) + " in total"
	if v.matched != v.total {
		count = Number(v.matched) + " of " + Number(v.total)
	}
	return Toolbar(t.url.Path, AutoSubmit(),
		g.If(t.searchable, FilterField(t.prefix+"q", t.param("q"), "Filter "+t.noun)),
		t.filters,
		h.Span(h.Class("table-count"), Text(count)),
		HiddenValues(t.url.Query(), append([]string{t.prefix + "q", t.prefix + "page"}, t.params...)...),
	)
}

// FilterField returns the field that the key "/" focuses.
func FilterField(name, value, label string) g.Node {
	return h.Label(h.Class("filter"), Icon(IconSearch),
		h.Input(h.Type("search"), h.Name(name), h.Value(value), h.Placeholder(label), h.Aria("label", label), h.AutoComplete("off"), verbatim()))
}

func (t *tableFrame) pager(v rowCounts) g.Node {
	if v.shown == v.matched {
		return nil
	}
	first := (v.page-1)*t.pageSize + 1
	last := first + v.shown - 1
	var previous, next string
	if v.page > 1 {
		previous = With(t.url, t.prefix+"page", ID(v.page-1))
	}
	if last < v.matched {
		next = With(t.url, t.prefix+"page", ID(v.page+1))
	}
	return Pager(Number(first)+"–"+Number(last)+" of "+Number(v.matched), previous, next)
}

// Pager returns links to the previous and the next page. An empty URL disables its link.
func Pager(position, previous, next string) g.Node {
	link := func(label, rel, href string) g.Node {
		if href == "" {
			return h.Span(h.Class(string(Small)), h.Aria("disabled", "true"), g.Text(label))
		}
		return h.A(h.Class(string(Small)), h.Rel(rel), h.Href(href), InPlace(), g.Text(label))
	}
	return h.Nav(h.Class("pager"), h.Aria("label", "Pages"), Muted(position), link("Previous", "prev", previous), link("Next", "next", next))
}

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

// key is the column's name in URLs.
func (c Column[T]) key() string { return strings.ReplaceAll(strings.ToLower(c.Title), " ", "-") }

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
	Rows    []T
	total   int
	matched int
	page    int // from 1
}

// Render returns the table for all its rows.
func (t Table[T]) Render(rows []T) g.Node { return t.Show(t.Select(rows)) }

func (t Table[T]) param(name string) string {
	if t.URL == nil {
		return ""
	}
	return t.URL.Query().Get(t.Prefix + name)
}

func (t Table[T]) pageSize() int { return cmp.Or(t.PageSize, defaultPageSize) }

func (t Table[T]) order() (key string, descending bool) {
	return strings.CutPrefix(cmp.Or(t.param("sort"), t.Sort), "-")
}

// Select filters, sorts and paginates, so that the caller can load more about the visible rows before it calls Show.
func (t Table[T]) Select(rows []T) View[T] {
	v := View[T]{Rows: slices.Clone(rows), total: len(rows), page: 1}
	if words := strings.Fields(strings.ToLower(t.param("q"))); len(words) > 0 && t.Search != nil {
		v.Rows = slices.DeleteFunc(v.Rows, func(row T) bool {
			text := strings.ToLower(t.Search(row))
			return slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) })
		})
	}
	v.matched = len(v.Rows)
	key, descending := t.order()
	if i := slices.IndexFunc(t.Columns, func(c Column[T]) bool { return c.Compare != nil && c.key() == key }); i >= 0 {
		compare := t.Columns[i].Compare
		slices.SortStableFunc(v.Rows, func(a, b T) int {
			if descending {
				a, b = b, a
			}
			return compare(a, b)
		})
	}
	if t.URL == nil {
		return v
	}
	size := t.pageSize()
	if page, err := strconv.Atoi(t.param("page")); err == nil {
		v.page = max(1, min(page, (v.matched+size-1)/size))
	}
	v.Rows = v.Rows[(v.page-1)*size : min(v.page*size, v.matched)]
	return v
}

// Show returns the table for the rows that Select chose.
func (t Table[T]) Show(v View[T]) g.Node {
	return t.Wrap(v, h.Div(h.Class("table-scroll"), h.Table(h.Class("rows"), h.Aria("label", cmp.Or(t.Noun, "rows")),
		h.THead(h.Tr(g.Map(t.Columns, t.heading))),
		h.TBody(g.If(t.BodyID != "", h.ID(t.BodyID)), g.Map(v.Rows, t.Row)),
	)))
}

// Wrap returns the filter, the pager and the empty states around the caller's own rendering of the rows.
func (t Table[T]) Wrap(v View[T], body g.Node) g.Node {
	noun := cmp.Or(t.Noun, "rows")
	switch {
	case v.matched > 0 || t.BodyID != "":
	case v.total > 0:
		body = state(Neutral, IconSearch, "No "+noun+" match the filter", "",
			[]g.Node{ButtonLink(Plain, "Clear the filter", With(t.URL, t.Prefix+"q", "", t.Prefix+"page", ""))})
	case t.Empty != nil:
		body = t.Empty
	default:
		body = Empty("No "+noun, "")
	}
	return h.Div(h.Class("table"), t.filterForm(v, noun), body, t.pager(v))
}

// Row returns one row, for a stream.
func (t Table[T]) Row(row T) g.Node {
	cells := make(g.Group, 0, len(t.Columns)+1)
	if t.RowID != nil {
		cells = append(cells, h.ID(t.Prefix+"row-"+url.QueryEscape(t.RowID(row))))
	}
	for _, c := range t.Columns {
		cells = append(cells, h.Td(c.class(), g.If(c.Title != "", h.Data("label", c.Title)), c.Cell(row)))
	}
	return h.Tr(cells)
}

func (c Column[T]) class() g.Node {
	switch {
	case c.Numeric:
		return h.Class("numeric")
	case c.Title == "":
		return h.Class("actions")
	case c.Wide:
		return h.Class("wide")
	}
	return nil
}

func (t Table[T]) heading(c Column[T]) g.Node {
	if c.Compare == nil || t.URL == nil {
		return h.Th(g.Attr("scope", "col"), c.class(), Text(c.Title))
	}
	key, descending := t.order()
	var sorted g.Node
	nextDescending := c.Numeric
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
		h.A(h.Href(With(t.URL, t.Prefix+"sort", next, t.Prefix+"page", "")), InPlace(), Text(c.Title)))
}

func (t Table[T]) filterForm(v View[T], noun string) g.Node {
	if t.URL == nil || t.Filters == nil && (t.Search == nil || v.total == 0) {
		return nil
	}
	count := Number(v.total) + " in total"
	if v.matched != v.total {
		count = Number(v.matched) + " of " + Number(v.total)
	}
	return Toolbar(t.URL.Path, AutoSubmit(),
		g.If(t.Search != nil, FilterField(t.Prefix+"q", t.param("q"), "Filter "+noun)),
		t.Filters,
		h.Span(h.Class("table-count"), Text(count)),
		HiddenValues(t.URL.Query(), append([]string{t.Prefix + "q", t.Prefix + "page"}, t.Params...)...),
	)
}

// FilterField returns the field that the key "/" focuses.
func FilterField(name, value, label string) g.Node {
	return h.Label(h.Class("filter"), Icon(IconSearch),
		h.Input(h.Type("search"), h.Name(name), h.Value(value), h.Placeholder(label), h.Aria("label", label), h.AutoComplete("off"), verbatim()))
}

func (t Table[T]) pager(v View[T]) g.Node {
	if len(v.Rows) == v.matched {
		return nil
	}
	first := (v.page-1)*t.pageSize() + 1
	last := first + len(v.Rows) - 1
	var previous, next string
	if v.page > 1 {
		previous = With(t.URL, t.Prefix+"page", ID(v.page-1))
	}
	if last < v.matched {
		next = With(t.URL, t.Prefix+"page", ID(v.page+1))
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

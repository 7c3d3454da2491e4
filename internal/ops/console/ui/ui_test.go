package ui

import (
	"math"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	g "maragu.dev/gomponents"
)

func render(t testing.TB, n g.Node) string {
	t.Helper()
	var b strings.Builder
	if err := n.Render(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestFormats(t *testing.T) {
	for _, c := range [][2]string{
		{Number(999), "999"},
		{Number(-123456), "-123,456"},
		{Number(int64(math.MinInt64)), "-9,223,372,036,854,775,808"},
		{Count(1, "topic") + Count(1000, "topic"), "1 topic1,000 topics"},
		{Compact(0.54), "0.5"},
		{Compact(999.7), "1k"},
		{Compact(12345), "12.3k"},
		{Percent(math.MaxInt64-1, math.MaxInt64), "99%"},
		{Percent(1, 0), "0%"},
		{Duration(250 * time.Millisecond), "250 ms"},
		{Duration(185 * time.Second), "3 min 5 s"},
		{Duration(48 * time.Hour), "2 d"},
		{URL("/group", "id", "../a&b", "q", ""), "/group?id=..%2Fa%26b"},
		{shorten("äbcdefghijklmnöp", 8), "äbcde…öp"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}

func FuzzUserTextStaysText(f *testing.F) {
	for _, s := range []string{`"'><script>`, "a\u202eb\x1b[2J\xff\r", strings.Repeat("ü", 2000)} {
		f.Add(s)
	}
	page := func(s string) g.Node {
		return Document(Frame{Title: s, User: s, Cluster: s},
			PageHeader(Header{Title: s, Crumbs: []Link{{Label: s, URL: URL("/", "q", s)}}}), Card(s, Command(s), Badge(Bad, s), Failure(s, s)),
			Stats(Stat{Label: s, Value: s, Note: s}), Confirm(Confirmation{Name: s, Error: s}), Progress(s, 1, 2))
	}
	tags := strings.Count(render(f, page("x")), "<")
	f.Fuzz(func(t *testing.T, s string) {
		html := render(t, page("x"+s))
		if strings.Count(html, "<") != tags || strings.ContainsAny(html, "\u202e\x1b\r") || strings.ToValidUTF8(html, "") != html {
			t.Errorf("%q gives %s", s, html)
		}
	})
}

func TestTableFollowsItsURL(t *testing.T) {
	table := Table[int]{
		PageSize: 3, Sort: "value", Search: ID[int],
		Columns: []Column[int]{{Title: "Value", Cell: func(n int) g.Node { return Text(ID(n)) }, Compare: By(func(n int) int { return n })}},
	}
	rows := []int{21, 1, 12, 3, 14, 5, 6}
	for query, want := range map[string][]int{
		"":                          {1, 3, 5},
		"page=2":                    {6, 12, 14},
		"page=9223372036854775807":  {21},
		"page=-1&sort=-value":       {21, 14, 12},
		"page=x&sort=unknown":       {21, 1, 12},
		"q=1+2":                     {12, 21},
		"q=nothing&page=3&sort=%ff": {},
	} {
		table.URL = &url.URL{Path: "/t", RawQuery: query}
		if got := table.Select(rows).Rows; !slices.Equal(got, want) {
			t.Errorf("%q selects %v, want %v", query, got, want)
		}
	}
	table.URL.RawQuery = "name=a&page=2"
	html := render(t, table.Render(rows))
	for _, want := range []string{"4–6 of 7", `href="/t?name=a&amp;page=3"`, `href="/t?name=a&amp;sort=-value"`, `name="name" value="a"`} {
		if !strings.Contains(html, want) {
			t.Errorf("no %s in %s", want, html)
		}
	}
}

func TestChartLeavesGapsOpen(t *testing.T) {
	at := func(seconds int64, v float64) Point { return Point{At: time.Unix(seconds, 0), Value: v} }
	html := render(t, LineChart(Chart{Gap: 2 * time.Second, Points: []Point{at(0, 0), at(1, 50), at(9, 95), at(10, 25)}}))
	if want := `d="M0 100L100 50h0M900 5L1000 75h0"`; !strings.Contains(html, want) {
		t.Errorf("no %s in %s", want, html)
	}
}

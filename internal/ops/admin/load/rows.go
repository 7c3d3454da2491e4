package load

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/software"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/measure/traffic"
)

// Rates is traffic.Counts for one second. Busy is in threads: 1 means that one was always at work.
type Rates struct {
	Requests, Busy, BytesIn, BytesOut, Written, Read, Errors, Throttled, EmptyFetches, Connects float64
}

// PerSecond returns the rate of a count over some milliseconds.
func PerSecond(n, ms int64) float64 { return float64(n) * 1000 / float64(max(ms, 1)) }

func toRates(c traffic.Counts, ms int64) Rates {
	return Rates{
		Requests: PerSecond(c.Requests, ms), Busy: PerSecond(c.BusyNanos, ms) / 1e9,
		BytesIn: PerSecond(c.BytesIn, ms), BytesOut: PerSecond(c.BytesOut, ms),
		Written: PerSecond(c.Written, ms), Read: PerSecond(c.Read, ms),
		Errors: PerSecond(c.Errors, ms), Throttled: PerSecond(c.Throttled, ms),
		EmptyFetches: PerSecond(c.EmptyFetches, ms), Connects: PerSecond(c.Connects, ms),
	}
}

// Add adds other rates.
func (r *Rates) Add(o Rates) {
	r.Requests += o.Requests
	r.Busy += o.Busy
	r.BytesIn += o.BytesIn
	r.BytesOut += o.BytesOut
	r.Written += o.Written
	r.Read += o.Read
	r.Errors += o.Errors
	r.Throttled += o.Throttled
	r.EmptyFetches += o.EmptyFetches
	r.Connects += o.Connects
}

// By is what the rows stand for.
type By string

// The groupings. Other nodes' traffic has rows of its own in each.
const (
	ByClient  By = "client"
	ByUser    By = "user"
	ByAddress By = "address"
	ByTopic   By = "topic" // its rows come from GroupByTopic
)

// ListGroupings returns all values of By.
func ListGroupings() []By { return []By{ByClient, ByUser, ByAddress, ByTopic} }

func (by By) selectKey(s traffic.Source) traffic.Source {
	var key traffic.Source
	if s.Kind == traffic.Node {
		key.Kind, key.ManyIDs = s.Kind, true
	}
	switch {
	case by == ByAddress:
		key.Address = s.Address
	case by == ByUser || s.Kind == traffic.Node:
		key.User, key.ManyUsers = s.User, s.ManyUsers
	default:
		key.Client = s.Client
	}
	return key
}

// Row is the load from a client, a user or an address, on all measured brokers.
type Row struct {
	traffic.Source                // only the fields of the grouping are set
	Addresses, Libraries []string // sorted
	Connections          int
	Now                  Rates
	errors               traffic.Counts // for their code
	// Before is from the oldest period that the brokers remember, about an hour ago. It is valid if HasBefore.
	Before    Rates
	HasBefore bool
	// APIs has Requests and Busy by the request's name, and Topics has Written and Read. Light ones may be missing.
	APIs, Topics map[string]Rates
}

func addTo(m map[string]Rates, name string, r Rates) {
	r.Add(m[name])
	m[name] = r
}

func insertName(list []string, name string) []string {
	i, found := slices.BinarySearch(list, name)
	if found || name == "" {
		return list
	}
	return slices.Insert(list, i, name)
}

// describeLibrary leaves out the version that Weir sends, which is the same in every release.
func describeLibrary(library string) string {
	if strings.HasPrefix(library, software.WeirName+" ") {
		return software.WeirName
	}
	return library
}

func (r *Row) add(from *traffic.Row, report *traffic.Report) {
	r.Addresses = insertName(r.Addresses, from.Address)
	r.Libraries = insertName(r.Libraries, describeLibrary(from.Library))
	r.Connections += from.Connections
	r.Now.Add(toRates(from.Now, report.NowMs))
	r.errors.Add(from.Now)
	for _, a := range from.APIs {
		counts := traffic.Counts{Requests: a.Requests, BusyNanos: a.BusyNanos}
		addTo(r.APIs, wire.Name(a.Key), toRates(counts, report.NowMs))
	}
	for _, t := range from.Topics {
		addTo(r.Topics, t.Topic, toRates(traffic.Counts{Written: t.Written, Read: t.Read}, report.NowMs))
	}
}

// Group returns the rows, those that take most of the brokers' time first, and other nodes last.
func (l Load) Group(by By) []*Row {
	rows := map[traffic.Source]*Row{}
	for _, id := range slices.Sorted(maps.Keys(l.Reports)) {
		report := l.Reports[id]
		isForgotten := findForgotten(&report)
		pasts := map[traffic.Source]*traffic.Row{} // summed first, since one id or address may have replaced another
		for _, from := range report.Rows {
			key := by.selectKey(from.Source)
			if rows[key] == nil {
				rows[key] = &Row{Source: key, HasBefore: true, APIs: map[string]Rates{}, Topics: map[string]Rates{}}
			}
			rows[key].add(from, &report)
			pasts[key] = cmp.Or(pasts[key], &traffic.Row{Source: key})
			pasts[key].AddBefore(from.Before, from.BeforeLateMs)
		}
		for key, past := range pasts {
			switch ms := report.MeasureBeforeMs(past); {
			case ms > 0:
				rows[key].Before.Add(toRates(past.Before, ms))
			case report.BeforeMs == 0 || by == ByClient && isForgotten(key.Client):
				rows[key].HasBefore = false
			}
		}
	}
	rank := func(r *Row) float64 {
		if r.Kind == traffic.Node {
			return -1
		}
		return r.Now.Busy
	}
	return slices.SortedFunc(maps.Values(rows), func(a, b *Row) int {
		return cmp.Or(cmp.Compare(rank(b), rank(a)), a.Compare(b.Client), cmp.Compare(a.Address, b.Address))
	})
}

// findForgotten returns a function that reports whether a client's past may be in a sum over many ids.
func findForgotten(report *traffic.Report) func(traffic.Client) bool {
	users, anyUser := map[string]bool{}, false
	for _, r := range report.Rows {
		if r.ManyIDs && r.Before.Requests > 0 {
			users[r.User], anyUser = true, anyUser || r.ManyUsers
		}
	}
	return func(c traffic.Client) bool { return !c.ManyIDs && (anyUser || users[c.User]) }
}

func findLargest(m map[string]Rates, size func(Rates) float64) (name string) {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		if size(m[key]) > size(m[name]) {
			name = key
		}
	}
	return name
}

// FindMainAPI returns the name of the request that takes the most time, or "".
func (r *Row) FindMainAPI() string {
	return findLargest(r.APIs, func(r Rates) float64 { return r.Busy })
}

// DescribeMostly returns the main request, with its main topic if it has one.
func (r *Row) DescribeMostly() string {
	api, topic := r.FindMainAPI(), ""
	switch api {
	case "Produce":
		topic = findLargest(r.Topics, func(r Rates) float64 { return r.Written })
	case "Fetch", "ShareFetch":
		topic = findLargest(r.Topics, func(r Rates) float64 { return r.Read })
	}
	if topic == "" {
		return api
	}
	return api + " " + topic
}

// DescribeError returns the name of one of the row's errors, or "".
func (r *Row) DescribeError() string {
	switch code := r.errors.ErrorCode; code {
	case 0:
		return ""
	case traffic.ConnectionClosed:
		return "connection closed"
	default:
		return kerr.TypedErrorForCode(code).Message
	}
}

// DescribeChange returns "new", "stopped" or a factor such as "10x" if requests or bytes have changed at least
// threefold within the last hour, and otherwise "". Small rates are too noisy to count.
func (r *Row) DescribeChange() string {
	const minFactor, minRequests, minBytes = 3, 2, 10_000
	if !r.HasBefore {
		return ""
	}
	for _, measure := range []struct{ now, before, least float64 }{
		{r.Now.BytesIn + r.Now.BytesOut, r.Before.BytesIn + r.Before.BytesOut, minBytes},
		{r.Now.Requests, r.Before.Requests, minRequests},
	} {
		switch now, before := measure.now, measure.before; {
		case max(now, before) < measure.least:
		case before == 0:
			return "new"
		case now == 0:
			return "stopped"
		case now >= minFactor*before:
			return fmt.Sprintf("%.0fx", now/before)
		case before >= minFactor*now:
			return fmt.Sprintf("1/%.0f", before/now)
		}
	}
	return ""
}

// TopicRow is the record batches that clients write to a topic and read from it, in bytes per second.
type TopicRow struct {
	Topic         string
	Written, Read float64
	// Main is the client that moves most of them, or nil if the reports do not show it.
	Main *traffic.Client
}

// GroupByTopic returns the topics with traffic, the heaviest first.
func (l Load) GroupByTopic() []*TopicRow {
	rows := map[string]*TopicRow{}
	for _, report := range l.Reports {
		for _, t := range report.Topics {
			rows[t.Topic] = cmp.Or(rows[t.Topic], &TopicRow{Topic: t.Topic})
			rows[t.Topic].Written += PerSecond(t.Written, report.NowMs)
			rows[t.Topic].Read += PerSecond(t.Read, report.NowMs)
		}
	}
	most := map[string]float64{}
	for _, c := range l.Group(ByClient) {
		for topic, r := range c.Topics {
			if rows[topic] != nil && r.Written+r.Read > most[topic] {
				most[topic], rows[topic].Main = r.Written+r.Read, &c.Client
			}
		}
	}
	return slices.SortedFunc(maps.Values(rows), func(a, b *TopicRow) int {
		return cmp.Or(cmp.Compare(b.Written+b.Read, a.Written+a.Read), cmp.Compare(a.Topic, b.Topic))
	})
}

// DescribeUser returns a client's user for display.
func DescribeUser(c traffic.Client) string {
	if c.ManyUsers {
		return "(many users)"
	}
	return c.User
}

// DescribeID returns a client's id for display.
func DescribeID(c traffic.Client) string {
	switch {
	case c.Kind == traffic.Node:
		return "(other nodes)"
	case c.ManyIDs:
		return "(many ids)"
	case c.ID == "":
		return "(no id)"
	}
	return c.ID
}

// Summarize returns the first name and the number of the others, or "" if there is none.
func Summarize(names []string) string {
	if len(names) <= 1 {
		return strings.Join(names, "")
	}
	return fmt.Sprintf("%s +%d", names[0], len(names)-1)
}

// FormatBusy returns Rates.Busy in percent of one thread.
func FormatBusy(threads float64) string { return fmt.Sprintf("%.1f%%", 100*threads) }

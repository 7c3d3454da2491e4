package top

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
)

// maxIDRunes keeps one long id from widening every line. JSON has it in full.
const maxIDRunes = 60

func tabulate(l load.Load, o Options, isData bool) cli.Table {
	unmeasured := []int32{}
	for _, u := range l.Unmeasured {
		unmeasured = append(unmeasured, u.Broker)
	}
	if o.Offenders {
		return tabulateOffenders(l.ListOffenders(), o.Limit, isData)
	}
	by := load.By(o.By)
	if by == load.ByTopic {
		return tabulateTopics(l.GroupByTopic(), o.Limit, isData, unmeasured)
	}
	rows := l.Group(by)
	if o.Changed {
		rows = slices.DeleteFunc(rows, func(r *load.Row) bool { return r.DescribeChange() == "" })
	}
	if o.Errors {
		rows = slices.DeleteFunc(rows, func(r *load.Row) bool { return r.Now.Errors == 0 })
	}
	shown, rest := split(rows, o.Limit)
	if isData {
		return tabulateData(shown, unmeasured)
	}
	return tabulateText(shown, rest, by)
}

func tabulateOffenders(all []traffic.Offender, limit int, isData bool) cli.Table {
	shown, rest := split(all, limit)
	t := load.TabulateOffenders(shown, isData)
	if len(rest) > 0 && !isData {
		var refused, stored int64
		for _, o := range rest {
			refused, stored = refused+o.Refused, stored+o.Stored
		}
		t.Add(fmt.Sprintf("(%d more)", len(rest)), "-", "-", refused, stored, "-", "-", "-", "-")
	}
	return t
}

func split[T any](rows []T, limit int) (shown, rest []T) {
	if limit == 0 || len(rows) <= limit {
		return rows, nil
	}
	return rows[:limit], rows[limit:]
}

func tabulateText(shown, rest []*load.Row, by load.By) cli.Table {
	var t cli.Table
	add := func(names []any, r *load.Row, change, mostly, library string) {
		t.Add(append(names, r.Connections, formatRate(r.Now.Requests), load.FormatBusy(r.Now.Busy),
			formatBytes(r.Now.BytesIn), formatBytes(r.Now.BytesOut), formatErrors(r),
			cmp.Or(change, "-"), cmp.Or(mostly, "-"), cmp.Or(library, "-"))...)
	}
	switch by {
	case load.ByUser:
		t.Columns = []string{"user", "address"}
	case load.ByAddress:
		t.Columns = []string{"address"}
	default:
		t.Columns = []string{"user", "client", "address"}
	}
	for _, r := range shown {
		cells := map[string]string{
			"user": load.DescribeUser(r.Client), "client": shorten(load.DescribeID(r.Client), maxIDRunes),
			"address": cmp.Or(load.Summarize(r.Addresses), "-"),
		}
		if r.Kind == traffic.Node && by != load.ByClient {
			cells[t.Columns[0]] += " " + load.DescribeID(r.Client)
		}
		var names []any
		for _, column := range t.Columns {
			names = append(names, cells[column])
		}
		change := r.DescribeChange()
		if !r.HasBefore {
			change = "?"
		}
		add(names, r, change, r.DescribeMostly(), load.Summarize(r.Libraries))
	}
	if len(rest) > 0 {
		var sum load.Row
		for _, r := range rest {
			sum.Connections += r.Connections
			sum.Now.Add(r.Now)
		}
		names := slices.Repeat([]any{"-"}, len(t.Columns))
		names[0] = fmt.Sprintf("(%d more)", len(rest))
		add(names, &sum, "", "", "")
	}
	t.Columns = append(t.Columns, "conns", "req/s", "busy", "in/s", "out/s", "errors/s", "change", "mostly", "library")
	return t
}

func tabulateData(rows []*load.Row, unmeasured []int32) cli.Table {
	t := cli.Table{Columns: []string{
		"user", "clientId", "kind", "manyIds", "manyUsers", "addresses", "libraries", "connections",
		"requestsPerSecond", "busy", "bytesInPerSecond", "bytesOutPerSecond", "errorsPerSecond", "throttledPerSecond",
		"emptyFetchesPerSecond", "connectsPerSecond", "requestsPerSecondByApi", "mostly", "change", "unmeasuredBrokers",
		"error",
	}}
	for _, r := range rows {
		apis := map[string]float64{}
		for name, rates := range r.APIs {
			apis[name] = rates.Requests
		}
		var change *string // null while the past is unknown
		if r.HasBefore {
			change = new(r.DescribeChange())
		}
		t.Add(r.User, r.ID, cmp.Or(r.Kind, "application"), r.ManyIDs, r.ManyUsers,
			append([]string{}, r.Addresses...), append([]string{}, r.Libraries...), r.Connections,
			r.Now.Requests, r.Now.Busy, r.Now.BytesIn, r.Now.BytesOut, r.Now.Errors, r.Now.Throttled,
			r.Now.EmptyFetches, r.Now.Connects, apis, r.DescribeMostly(), change, unmeasured, r.DescribeError())
	}
	return t
}

func tabulateTopics(rows []*load.TopicRow, limit int, isData bool, unmeasured []int32) cli.Table {
	shown, rest := split(rows, limit)
	if isData {
		t := cli.Table{Columns: []string{"topic", "bytesInPerSecond", "bytesOutPerSecond", "unmeasuredBrokers"}}
		for _, r := range shown {
			t.Add(r.Topic, r.Written, r.Read, unmeasured)
		}
		return t
	}
	t := cli.Table{Columns: []string{"topic", "in/s", "out/s", "mostly by"}}
	for _, r := range shown {
		main := "-"
		if r.Main != nil {
			main = fmt.Sprintf("%s (%s)", shorten(load.DescribeID(*r.Main), maxIDRunes), load.DescribeUser(*r.Main))
		}
		t.Add(r.Topic, formatBytes(r.Written), formatBytes(r.Read), main)
	}
	if len(rest) > 0 {
		var written, read float64
		for _, r := range rest {
			written, read = written+r.Written, read+r.Read
		}
		t.Add(fmt.Sprintf("(%d more)", len(rest)), formatBytes(written), formatBytes(read), "-")
	}
	return t
}

// shorten leaves out the middle of a long name, because the clients of one application often differ only at the end.
func shorten(name string, maxRunes int) string {
	const gap = "..."
	runes := []rune(name)
	if len(runes) <= maxRunes {
		return name
	}
	head := (maxRunes - len(gap)) / 2
	tail := maxRunes - len(gap) - head
	return string(runes[:head]) + gap + string(runes[len(runes)-tail:])
}

func formatRate(perSecond float64) string {
	if perSecond > 0 && perSecond < 10 {
		return fmt.Sprintf("%.1f", perSecond)
	}
	return fmt.Sprintf("%.0f", perSecond)
}

func formatErrors(r *load.Row) string {
	return strings.TrimSpace(formatRate(r.Now.Errors) + " " + r.DescribeError())
}

func formatBytes(perSecond float64) string { return amount.FormatBytes(math.Round(perSecond)) }

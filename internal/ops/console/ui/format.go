package ui

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
)

// Integer is any of the integer types that Kafka's messages use.
type Integer interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64
}

// ID returns n without separators, for ids and for numbers that are copied.
func ID[N Integer](n N) string { return strconv.FormatInt(int64(n), 10) }

// Number returns n with thousands separators: 12,345.
func Number[N Integer](n N) string {
	s := ID(n)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Count returns n and a noun whose plural ends in s: 1 topic, 2,000 topics.
func Count[N Integer](n N, noun string) string { return Number(n) + " " + cli.Plural(n, noun) }

// Compact returns v in about three digits: 0.5, 950, 12.3k, 4M.
func Compact(v float64) string {
	units := []string{"", "k", "M", "G", "T", "P", "E"}
	for math.Abs(v) >= 999.5 && len(units) > 1 {
		v, units = v/1000, units[1:]
	}
	if math.Abs(v) >= 100 {
		return fmt.Sprintf("%.0f%s", v, units[0])
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", v), ".0") + units[0]
}

// Size returns a number of bytes as the tools print it: 1.5 MB.
func Size[N Integer](bytes N) string { return cli.Size(int64(bytes)) }

// SizeOrDash is Size for a value that is negative if it is unknown.
func SizeOrDash(bytes int64) string {
	if bytes < 0 {
		return "–"
	}
	return Size(bytes)
}

// NumberOrDash is Number for a value that is negative if it is unknown.
func NumberOrDash(n int64) string {
	if n < 0 {
		return "–"
	}
	return Number(n)
}

// Percent returns part of total, rounded down so that 100% means all.
func Percent(part, total int64) string {
	if total <= 0 {
		return "0%"
	}
	percent := int64(float64(part) * 100 / float64(total))
	if part < total {
		percent = min(percent, 99)
	}
	return ID(percent) + "%"
}

// Duration returns d as the tools print it: 3 min 5 s.
func Duration(d time.Duration) string { return amount.FormatSpan(d.Seconds()) }

// Time shows a date and time with milliseconds, in UTC unless the viewer chooses local time.
func Time(t time.Time) g.Node {
	return timeElement(t, t.UTC().Format("2006-01-02 15:04:05.000"), h.Data("format", "full"))
}

// Clock shows a time of day, in the same zone.
func Clock(t time.Time) g.Node {
	return timeElement(t, t.UTC().Format(time.TimeOnly), h.Data("format", "clock"))
}

// Zone says in which zone times are shown: "UTC" or "local".
func Zone() g.Node { return h.Span(h.Data("zone", ""), g.Text("UTC")) }

// Ago shows how long before now t was.
func Ago(t, now time.Time) g.Node {
	if now.Sub(t) < time.Second {
		return timeElement(t, "just now")
	}
	return timeElement(t, Duration(now.Sub(t))+" ago")
}

func timeElement(t time.Time, text string, attrs ...g.Node) g.Node {
	exact := t.UTC().Format("2006-01-02T15:04:05.000Z")
	return h.Time(g.Attr("datetime", exact), h.Title(exact), g.Group(attrs), g.Text(text))
}

// Capitalize turns a clause into the beginning of a sentence.
func Capitalize(s string) string {
	if s == "" || s[0] < 'a' || s[0] > 'z' {
		return s
	}
	return strings.ToUpper(s[:1]) + s[1:]
}

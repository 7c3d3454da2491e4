// Package filter selects records by their decoded fields, for weir consume and the console:
//
//	status = "FAILED" and (amount > 100 or not customer.name contains "test")
//
// A path begins with key, value, headers, partition, offset or timestamp; any other name is a field of the value. A path
// that meets an array continues in each element, and a condition holds if it holds for one of them.
//
//	filter.go  conditions, and how they compare
//	parse.go   the grammar;  scan.go  its tokens
//	path.go    finds fields in JSON
//	number.go  compares numbers by their digits
package filter

import (
	"bytes"
	"cmp"
	"encoding/json"
	"strconv"
	"time"

	"weir/internal/ops/admin/decode"
	"weir/internal/ops/cli"
)

// Flag is the flag whose value Parse takes.
var Flag = cli.Option{Name: "filter", Arg: "condition", Help: `only records that match, such as 'status = "FAILED" and amount > 100'`}

// Filter is a parsed condition. It is safe for concurrent use.
type Filter struct {
	root       predicate
	conditions []*condition
}

type predicate func(*decode.Record) bool

// Match reports whether the record meets the condition. A nil filter matches every record.
func (f *Filter) Match(r *decode.Record) bool { return f == nil || f.root(r) }

// Undecided returns why a key or value that the filter tests could not be decoded, or nil. Match has then seen only its bytes.
func (f *Filter) Undecided(r *decode.Record) error {
	tested := decode.Record{}
	for _, c := range cmp.Or(f, new(Filter)).conditions {
		switch c.root {
		case "key":
			tested.Key = r.Key
		case "value":
			tested.Value = r.Value
		}
	}
	return tested.Err()
}

type condition struct {
	root     string // key, value, headers, partition, offset or timestamp
	header   string
	path     []step
	operator string // =, !=, <, <=, >, >= or contains

	isNull   bool
	text     []byte
	number   decimal
	isNumber bool // text is a number
	quoted   bool
	time     time.Time
	layout   string // of text, if it is a time
}

// kind is the type of what a path finds.
type kind int8

const (
	kindNull kind = iota
	kindText
	kindNumber
	kindObject // or an empty array
)

// match is false for a field that is missing, except that a missing field equals null.
func (c *condition) match(r *decode.Record) bool {
	present, null, hit := false, false, false
	visit := func(k kind, text []byte) {
		null, present = null || k == kindNull, present || k != kindNull
		hit = hit || k != kindNull && c.holds(k, text)
	}
	switch c.root {
	case "partition":
		visit(kindNumber, strconv.AppendInt(nil, int64(r.Raw.Partition), 10))
	case "offset":
		visit(kindNumber, strconv.AppendInt(nil, r.Raw.Offset, 10))
	case "timestamp":
		visit(kindNumber, strconv.AppendInt(nil, r.Raw.Timestamp.UnixMilli(), 10))
	case "headers":
		for _, h := range r.Raw.Headers {
			if h.Key == c.header {
				c.search(decode.Plain(h.Value), visit)
			}
		}
	default:
		v := r.Value
		if c.root == "key" {
			v = r.Key
		}
		if v.Err != nil && len(c.path) > 0 { // its fields are unknown, not missing
			return false
		}
		c.search(v, visit)
	}
	switch {
	case c.isNull && c.operator == "=":
		return null || !present
	case c.isNull:
		return present
	case c.operator == "!=":
		return (present || null) && !hit
	}
	return hit
}

func (c *condition) search(v decode.Value, visit func(kind, []byte)) {
	switch {
	case v.IsJSON():
		walk(v.Text, c.path, func(value []byte) { visit(classify(value)) })
	case len(c.path) > 0:
	case v.Format == decode.Null:
		visit(kindNull, nil)
	case v.Format == decode.Binary && c.operator != "contains":
		visit(kindText, v.AppendText(nil))
	default:
		visit(kindText, v.Raw)
	}
}

// classify returns a JSON value's kind, and its text without quotes and escapes.
func classify(value []byte) (kind, []byte) {
	switch value[0] {
	case 'n':
		return kindNull, nil
	case '{', '[':
		return kindObject, value
	case 't', 'f':
		return kindText, value
	case '"':
		if bytes.IndexByte(value, '\\') >= 0 {
			var text string
			if json.Unmarshal(value, &text) == nil {
				return kindText, []byte(text)
			}
		}
		return kindText, value[1 : len(value)-1]
	}
	return kindNumber, value
}

// holds tests one value, and takes != for =. A number in the filter also compares with text that spells a number, such as a key.
func (c *condition) holds(k kind, text []byte) bool {
	var order int
	switch {
	case c.operator == "contains":
		return bytes.Contains(text, c.text)
	case k == kindObject:
		return false
	case k == kindNumber || c.isNumber && !c.quoted:
		number, ok := parseDecimal(text)
		if !ok || !c.isNumber {
			return false
		}
		order = number.compare(c.number)
	default:
		order = c.compareText(text)
	}
	switch cmp.Compare(order, 0) {
	case -1:
		return c.operator == "<" || c.operator == "<="
	case 1:
		return c.operator == ">" || c.operator == ">="
	}
	return c.operator != "<" && c.operator != ">"
}

// timeLayouts also take a fraction of a second.
var timeLayouts = []string{time.RFC3339, "2006-01-02T15:04:05"}

// compareText compares two times as times, because "14:00:00.500Z" sorts before "14:00:00Z" as text.
func (c *condition) compareText(text []byte) int {
	if c.layout != "" {
		if t, err := time.Parse(c.layout, string(text)); err == nil {
			return t.Compare(c.time)
		}
	}
	return bytes.Compare(text, c.text)
}

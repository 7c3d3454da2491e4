package convert

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"unicode/utf8"
)

// maxText is the longest string that Apache Kafka reads from a metadata record.
const maxText = math.MaxInt16

// object reads the fields of a JSON object and keeps the first error. Unlike decoding into a struct it matches names exactly,
// tells a missing or null field from a zero, and knows which fields were not read. Errors quote no value, which may be secret.
type object struct {
	unread map[string]json.RawMessage
	err    error
}

func parseObject(data []byte) *object {
	o := &object{}
	if !utf8.Valid(data) || json.Unmarshal(data, &o.unread) != nil || o.unread == nil {
		o.err = errors.New("its data is not a JSON object")
	}
	return o
}

// parseVersioned also checks the field "version", which Kafka writes as a number or as a string.
func parseVersioned(data []byte, newest int64) *object {
	o := parseObject(data)
	if version, ok := optional[json.Number](o, "version"); ok {
		if n, err := version.Int64(); err != nil || n < 0 || n > newest {
			o.fail("its version is not one that Apache Kafka 3.9 knows")
		}
	}
	return o
}

func (o *object) fail(format string, args ...any) {
	if o.err == nil {
		o.err = fmt.Errorf(format, args...)
	}
}

func optional[T any](o *object, name string) (value T, present bool) {
	raw, present := o.unread[name]
	delete(o.unread, name)
	if !present || string(raw) == "null" {
		return value, false
	}
	if json.Unmarshal(raw, &value) != nil {
		o.fail("the field %q has a value of the wrong type", name)
	}
	return value, true
}

func required[T any](o *object, name string) T {
	value, present := optional[T](o, name)
	if !present {
		o.fail("the field %q is missing", name)
	}
	return value
}

func (o *object) text(name string) string {
	s := required[string](o, name)
	if len(s) > maxText {
		o.fail("the field %q is longer than %d bytes", name, maxText)
	}
	return s
}

func (o *object) unknown() []string { return slices.Sorted(maps.Keys(o.unread)) }

// finishStrictly returns the first error. A field that was not read is one.
func (o *object) finishStrictly() error {
	if len(o.unread) > 0 {
		o.fail("Apache Kafka does not write the fields %q", o.unknown())
	}
	return o.err
}

// accept reports the object's error or else its unknown fields, and returns whether it can be used.
func (c *converter) accept(path string, o *object) bool {
	if o.err != nil {
		c.refuse(path, o.err)
		return false
	}
	for _, name := range o.unknown() {
		c.report(Risk, "fields that Apache Kafka does not write", path, fmt.Sprintf("%q is left out", name))
	}
	return true
}

// brokerID is an element of a list of replicas. As a plain number, null would read as broker 0.
type brokerID int32

func (id *brokerID) UnmarshalJSON(data []byte) error {
	n, ok := parseID(string(data))
	if !ok {
		return errors.New("not a broker id")
	}
	*id = brokerID(n)
	return nil
}

// parseID accepts one spelling of each partition number or broker id.
func parseID(text string) (int32, bool) {
	n, err := strconv.ParseInt(text, 10, 32)
	return int32(n), err == nil && n >= 0 && strconv.FormatInt(n, 10) == text
}

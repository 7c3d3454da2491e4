package jsonschema

import (
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"weir/internal/addon/registry/schema"
)

// kinds is a set of JSON types. Integers and other numbers are separate, so that each value has one kind.
type kinds uint8

const (
	null kinds = 1 << iota
	boolean
	integer
	fraction
	str
	array
	object

	number   = integer | fraction
	allKinds = object<<1 - 1
)

var kindNames = []string{"null", "boolean", "integer", "number", "string", "array", "object"}

func (k kinds) String() string {
	var names []string
	for i, name := range kindNames {
		if k&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

func kindOf(v any) kinds {
	switch v := v.(type) {
	case bool:
		return boolean
	case json.Number:
		if rational(v).IsInt() {
			return integer
		}
		return fraction
	case string:
		return str
	case []any:
		return array
	case map[string]any:
		return object
	}
	return null
}

// maxDigits bounds the length and the exponent of a number, since arithmetic is exact. Every float64 fits.
const maxDigits = 400

var errLongNumber = fmt.Errorf("%w: a number has more than %d digits", schema.ErrLimit, maxDigits)

// checkValue applies the limits of a record to a schema.
func checkValue(v any, depth int) error {
	if depth > schema.MaxDepth {
		return fmt.Errorf("%w: more than %d levels of nesting", schema.ErrLimit, schema.MaxDepth)
	}
	if n, ok := v.(json.Number); ok && digits(n) > maxDigits {
		return errLongNumber
	}
	for _, member := range members(v) {
		if err := checkValue(member, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// digits estimates the length of a number without its exponent.
func digits(n json.Number) int {
	i := strings.IndexAny(string(n), "eE")
	if i < 0 {
		return len(n)
	}
	exponent, err := strconv.ParseInt(string(n[i+1:]), 10, 16)
	if err != nil {
		return maxDigits + 1
	}
	return len(n) + int(max(exponent, -exponent))
}

func rational(n json.Number) *big.Rat {
	r, _ := new(big.Rat).SetString(string(n)) // parsing has refused the numbers that fail
	return r
}

// members returns the values in an array or an object.
func members(v any) []any {
	if m, ok := v.(map[string]any); ok {
		return slices.Collect(maps.Values(m))
	}
	list, _ := v.([]any)
	return list
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// canonical returns the same text for equal values, such as 1 and 1.0, and only for those.
func canonical(v any) string { return string(appendCanonical(nil, v)) }

func appendCanonical(out []byte, v any) []byte {
	switch v := v.(type) {
	case bool:
		return strconv.AppendBool(out, v)
	case json.Number:
		return append(out, decimal(rational(v))...)
	case string:
		return appendQuoted(out, v)
	case []any:
		out = append(out, '[')
		for i, item := range v {
			if i > 0 {
				out = append(out, ',')
			}
			out = appendCanonical(out, item)
		}
		return append(out, ']')
	case map[string]any:
		out = append(out, '{')
		for i, name := range sortedKeys(v) {
			if i > 0 {
				out = append(out, ',')
			}
			out = appendCanonical(append(appendQuoted(out, name), ':'), v[name])
		}
		return append(out, '}')
	}
	return append(out, "null"...)
}

func appendQuoted(out []byte, text string) []byte {
	out, _ = jsontext.AppendQuote(out, text) // it fails only for invalid UTF-8, which parsing has refused
	return out
}

func decimal(r *big.Rat) string {
	if r == nil {
		return "none"
	}
	places, _ := r.FloatPrec()
	return r.FloatString(places)
}

package jsonschema

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/pace"
)

// maxTokens bounds the memory of a document.
const maxTokens = 1 << 20

var (
	errTooManyTokens = fmt.Errorf("%w: there are more than %d values and names", schema.ErrLimit, maxTokens)
	errNotJSON       = errors.New("invalid JSON")
)

// document is a JSON text with a flat list of its values, which takes a fraction of a tree's memory and time.
// A value is an index into the list. The members of an object are pairs of a name and a value.
type document struct {
	text         string
	tokens       []token
	dropsRepeats bool // see parseRecord
	pacer        *pace.Pacer
	hashBeyond   int // see shorten; 0 is never
}

type token struct {
	start    int32 // in the text
	end      int32 // of a scalar in the text, or of an array or an object in the list
	declared bool  // it is a name that the schema lists too, so an error may show it
}

// parseRecord also accepts a name that an object repeats with the same scalar, which has only one meaning.
// Jackson writes that for a class that has its type id as a property too.
func parseRecord(data []byte, pacer *pace.Pacer) (document, error) {
	d, err := readDocument(data, false, pacer)
	if errors.Is(err, schema.ErrRepeatedKey) {
		return readDocument(data, true, pacer)
	}
	return d, err
}

// parseDocument returns errors without any of the text.
func parseDocument(data []byte) (document, error) { return readDocument(data, false, nil) }

func readDocument(data []byte, dropsRepeats bool, pacer *pace.Pacer) (document, error) {
	switch {
	case len(data) > math.MaxInt32:
		return document{}, errTooManyTokens
	case !utf8.Valid(data):
		return document{}, fmt.Errorf("%w: the text is not UTF-8", errNotJSON)
	}
	d := document{text: string(data), dropsRepeats: dropsRepeats, pacer: pacer}
	d.tokens = make([]token, 0, estimateTokens(data))
	// Serializers escape half of a surrogate pair, which the option lets pass.
	in := jsontext.NewDecoder(bytes.NewBuffer(data),
		jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(dropsRepeats))
	err := d.readValue(in, 0)
	switch {
	case errors.Is(err, schema.ErrLimit), errors.Is(err, schema.ErrRepeatedKey):
		return document{}, err
	case errors.Is(err, jsontext.ErrDuplicateName):
		return document{}, schema.ErrRepeatedKey
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return document{}, fmt.Errorf("%w: the text ends inside the value", errNotJSON)
	case err != nil:
		return document{}, fmt.Errorf("%w after byte %d", errNotJSON, in.InputOffset())
	case strings.TrimLeft(d.text[in.InputOffset():], " \t\r\n") != "":
		return document{}, fmt.Errorf("%w: text follows the value", errNotJSON)
	}
	return d, nil
}

func (d *document) readValue(in *jsontext.Decoder, depth int) error {
	d.pacer.Spend(1)
	switch {
	case depth > schema.MaxDepth:
		return schema.ErrTooDeep
	case len(d.tokens) == maxTokens:
		return errTooManyTokens
	}
	kind := in.PeekKind()
	if kind != '{' && kind != '[' {
		raw, err := in.ReadValue()
		if err != nil {
			return err
		}
		end := int32(in.InputOffset())
		d.tokens = append(d.tokens, token{start: end - int32(len(raw)), end: end})
		if kind == '0' && digits(json.Number(d.scalar(len(d.tokens)-1))) > maxDigits {
			return errLongNumber
		}
		return nil
	}
	if _, err := in.ReadToken(); err != nil {
		return err
	}
	v := len(d.tokens)
	d.tokens = append(d.tokens, token{start: int32(in.InputOffset()) - 1})
	if d.dropsRepeats && kind == '{' {
		if err := d.readDistinctProperties(in, depth+1); err != nil {
			return err
		}
	}
	for next := in.PeekKind(); next != '}' && next != ']'; next = in.PeekKind() {
		if err := d.readValue(in, depth+1); err != nil {
			return err
		}
	}
	d.tokens[v].end = int32(len(d.tokens))
	_, err := in.ReadToken()
	return err
}

// readDistinctProperties reads up to the end of an object, and leaves out exact repeats.
func (d *document) readDistinctProperties(in *jsontext.Decoder, depth int) error {
	values := map[string]int32{}
	for in.PeekKind() != '}' {
		name, value := len(d.tokens), len(d.tokens)+1
		for range 2 {
			if err := d.readValue(in, depth); err != nil {
				return err
			}
		}
		first, isRepeat := values[d.unquote(name)]
		switch {
		case !isRepeat:
			values[d.unquote(name)] = int32(value)
		case d.isScalar(value) && d.isScalar(int(first)) && d.scalar(value) == d.scalar(int(first)):
			d.tokens = d.tokens[:name]
		default:
			return schema.ErrRepeatedKey
		}
	}
	return nil
}

// kind does not tell integers from other numbers.
func (d *document) kind(v int) kinds {
	switch d.text[d.tokens[v].start] {
	case '{':
		return object
	case '[':
		return array
	case '"':
		return str
	case 't', 'f':
		return boolean
	case 'n':
		return null
	}
	return number
}

func (d *document) isScalar(v int) bool { return d.kind(v)&(object|array) == 0 }

// next returns the index after a value and all that it contains.
func (d *document) next(v int) int {
	if d.isScalar(v) {
		return v + 1
	}
	return int(d.tokens[v].end)
}

// members yields the position and the value of each item or property. A property's name precedes its value.
func (d *document) members(v int) func(yield func(position, member int) bool) {
	return func(yield func(int, int) bool) {
		names := 0
		if d.kind(v) == object {
			names = 1
		}
		for i, member := 0, v+1+names; member < int(d.tokens[v].end); i, member = i+1, d.next(member)+names {
			if !yield(i, member) {
				return
			}
		}
	}
}

func (d *document) length(v int) (count int) {
	for range d.members(v) {
		count++
	}
	return count
}

// scalar returns a value as it is written.
func (d *document) scalar(v int) string { return d.text[d.tokens[v].start:d.tokens[v].end] }

func (d *document) unquote(v int) string {
	quoted := d.scalar(v)
	if !strings.Contains(quoted, `\`) {
		return quoted[1 : len(quoted)-1]
	}
	text, _ := jsontext.AppendUnquote(nil, quoted) // it fails only for half of a surrogate pair, which it replaces
	return string(text)
}

// appendCanonical appends what canonical returns for the same value, unless that has to be shortened.
func (d *document) appendCanonical(out []byte, v int, steps *budget) []byte {
	d.pacer.Spend(1)
	steps.spend(1)
	if *steps < 0 {
		return out
	}
	out = d.shorten(out)
	switch d.kind(v) {
	case array:
		out = append(out, '[')
		for i, item := range d.members(v) {
			if i > 0 {
				out = append(out, ',')
			}
			out = d.appendCanonical(out, item, steps)
		}
		return append(out, ']')
	case object:
		return d.appendCanonicalObject(out, v, steps)
	case str:
		steps.spend(len(d.scalar(v)) / 4)
		return appendQuoted(out, d.unquote(v))
	case number:
		if text := d.scalar(v); text == "-0" || !isPlainInteger(text) {
			return append(out, decimal(steps.parseNumber(text))...)
		}
	}
	steps.spend(len(d.scalar(v)) / 16)
	return append(out, d.scalar(v)...)
}

func (d *document) appendCanonicalObject(out []byte, v int, steps *budget) []byte {
	type property struct {
		name  string
		value int
	}
	properties := make([]property, 0, d.length(v))
	for _, member := range d.members(v) {
		steps.spend(8 + len(d.scalar(member-1))/4)
		properties = append(properties, property{d.unquote(member - 1), member})
	}
	slices.SortFunc(properties, func(x, y property) int { return strings.Compare(x.name, y.name) })
	out = append(out, '{')
	for i, p := range properties {
		if i > 0 {
			out = append(out, ',')
		}
		out = d.appendCanonical(append(appendQuoted(out, p.name), ':'), p.value, steps)
	}
	return append(out, '}')
}

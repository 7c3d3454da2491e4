// Package jsonschema parses and compares JSON Schemas of the drafts 4 to 2020-12, and validates records against them.
// A schema without $schema is read as draft 7, unless it has keywords of 2020-12.
//
// A reader is compatible with a writer if it accepts every value that the writer accepts. The comparison searches for a
// proof of that, so it can refuse a harmless change but does not pass a harmful one.
// The constants of the type rules name the exceptions.
//
// A library compiles. It has no limits of its own, so load.go weighs its input first. Its validator cannot be bounded
// either, and quotes records in its errors, so evaluate.go does that job.
package jsonschema

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	lib "github.com/santhosh-tekuri/jsonschema/v6"

	"weir/internal/addon/registry/schema"
)

// parsed does not change after Parse.
type parsed struct {
	text, normalized string
	graph
}

// Parse is the schema.Parser of JSON Schema.
func Parse(source schema.Source) (schema.Schema, error) {
	if err := source.CheckSize(); err != nil {
		return nil, err
	}
	source.Text = strings.TrimPrefix(source.Text, "\ufeff")
	document, err := decode(source.Text)
	if err != nil {
		return nil, err
	}
	text, err := compact(source.Text)
	if err != nil {
		return nil, err
	}
	if err := (schema.Source{Text: text}).CheckSize(); err != nil { // escapes can make it longer
		return nil, err
	}
	normalized, err := marshal(document)
	if err != nil {
		return nil, err
	}
	compiled, err := compileByDraft(document, source)
	if err != nil {
		compiled, err = compileRepaired(source)
	}
	if err != nil {
		return nil, err
	}
	g, err := buildGraph(compiled)
	if err != nil {
		return nil, err
	}
	return &parsed{text: text, normalized: normalized, graph: g}, nil
}

// Text returns the schema without white space.
func (p *parsed) Text() string { return p.text }

// Normalized returns the schema without white space and with sorted keys.
func (p *parsed) Normalized() string { return p.normalized }

// CheckReads implements schema.Schema.
func (p *parsed) CheckReads(writer schema.Schema) []schema.Reason {
	return p.compare(writer, withDefaults)
}

// CheckReadsLeniently implements schema.LenientReader.
func (p *parsed) CheckReadsLeniently(writer schema.Schema) []schema.Reason {
	return p.compare(writer, lenient)
}

func (p *parsed) compare(writer schema.Schema, rules rules) []schema.Reason {
	w, ok := writer.(*parsed)
	if !ok {
		return []schema.Reason{schema.OtherFormat}
	}
	c := comparison{budget: schema.MaxSteps, rules: rules, results: map[string]reasons{}, equal: map[pair]bool{}}
	found := c.checkChild("", []*node{w.root}, p.root)
	if c.budget < 0 {
		return []schema.Reason{schema.TooComplex}
	}
	for i := range found {
		found[i].Path = strings.TrimPrefix(found[i].Path, ".")
	}
	return found
}

// Encode validates a value and returns it without white space.
func (p *parsed) Encode(value []byte, _ string) ([]byte, error) { return p.EncodeTimed(value, nil) }

// EncodeTimed implements schema.TimedEncoder.
func (p *parsed) EncodeTimed(value []byte, clock schema.Clock) ([]byte, error) {
	if err := p.validateInput(value, clock); err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err := json.Compact(&out, value)
	return out.Bytes(), err
}

func marshal(v any) (string, error) {
	var out strings.Builder
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(v)
	return strings.TrimSpace(out.String()), err
}

// compact removes the white space from valid JSON. It also rewrites the strings, since clients differ in what they escape.
func compact(text string) (string, error) {
	var out strings.Builder
	for i := 0; i < len(text); i++ {
		if text[i] == '"' {
			var value string
			decoder := json.NewDecoder(strings.NewReader(text[i:]))
			if err := decoder.Decode(&value); err != nil {
				return "", err
			}
			quoted, err := marshal(value)
			if err != nil {
				return "", err
			}
			out.WriteString(quoted)
			i += int(decoder.InputOffset()) - 1
		} else if text[i] > ' ' {
			out.WriteByte(text[i])
		}
	}
	return out.String(), nil
}

func decode(text string) (any, error) {
	if !utf8.ValidString(text) {
		return nil, errors.New("invalid JSON: the text is not UTF-8")
	}
	v, err := lib.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("invalid JSON: %w", err)
	}
	return v, checkValue(v, 0)
}

// clip shortens a text that is built from the user's input.
func clip(text string) string {
	const maxBytes = 300
	if len(text) <= maxBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxBytes], "") + "..."
}

package main

import (
	"bytes"
	"encoding/binary"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records/schema"
)

// sample is a request or response in which every field has a value. Weir's messages come from kmsg, which has no schemas and
// names of its own, so a field counts as known if kmsg reads the sample and writes the same bytes.
type sample struct {
	name         string
	key, version int16
	response     bool
	body         []byte
}

// makeSamples returns a sample without tagged fields, and one more for each tagged field.
func makeSamples(name string, m *schema.Message, response bool) []sample {
	var all []sample
	add := func(name string, path []*schema.Field) {
		e := encoder{flexible: m.Flexible.Has(m.Versions.Min), tags: path}
		all = append(all, sample{name, int16(m.APIKey), m.Versions.Min, response, e.appendStruct(nil, m.Fields)})
	}
	var walk func(name string, fields, path []*schema.Field)
	walk = func(name string, fields, path []*schema.Field) {
		for _, f := range fields {
			name, path := name+" "+f.Name, append(slices.Clip(path), f)
			if f.Tag >= 0 {
				add(name, path)
			}
			walk(name, f.Fields, path)
		}
	}
	add(name, nil)
	walk(name, m.Fields, nil)
	return all
}

type encoder struct {
	flexible bool
	tags     []*schema.Field // the tagged fields to write, at most one of each struct
}

func (e encoder) appendStruct(b []byte, fields []*schema.Field) []byte {
	tagged := []byte{0}
	for _, f := range fields {
		if f.Tag < 0 {
			b = e.appendField(b, f)
		} else if slices.Contains(e.tags, f) {
			value := e.appendField(nil, f)
			tagged = append(binary.AppendUvarint(binary.AppendUvarint([]byte{1}, uint64(f.Tag)), uint64(len(value))), value...)
		}
	}
	if e.flexible {
		b = append(b, tagged...)
	}
	return b
}

// appendField writes a value other than the default, which a tagged field would not be written with.
func (e encoder) appendField(b []byte, f *schema.Field) []byte {
	const filler = 42
	if f.Array {
		b = e.appendLengthOne(b, 4)
	} else if f.IsStruct() && f.Nullable {
		b = append(b, 1)
	}
	switch f.Kind {
	case "struct":
		return e.appendStruct(b, f.Fields)
	case "string":
		return append(e.appendLengthOne(b, 2), filler)
	case "bytes":
		return append(e.appendLengthOne(b, 4), filler)
	case "bool":
		if f.Default == "true" {
			return append(b, 0)
		}
		return append(b, 1)
	}
	size, _ := schema.Primitive(f.Kind)
	return append(b, bytes.Repeat([]byte{filler}, size)...)
}

// appendLengthOne writes the length 1, which takes size bytes unless the version is flexible.
func (e encoder) appendLengthOne(b []byte, size int) []byte {
	if e.flexible {
		return append(b, 2)
	}
	return append(append(b, make([]byte, size-1)...), 1)
}

// message is what requests and responses have in common.
type message interface {
	SetVersion(version int16)
	MaxVersion() int16
	ReadFrom(body []byte) error
	AppendTo(dst []byte) []byte
}

// known reports whether kmsg has every field of the sample.
func (s sample) known() bool {
	req := kmsg.RequestForKey(s.key)
	if req == nil || s.version > req.MaxVersion() {
		return false
	}
	var m message = req
	if s.response {
		m = req.ResponseKind()
	}
	m.SetVersion(s.version)
	return m.ReadFrom(s.body) == nil && bytes.Equal(m.AppendTo(nil), s.body) && !hasUnknownTags(reflect.ValueOf(m))
}

func hasUnknownTags(v reflect.Value) bool {
	if v = reflect.Indirect(v); v.Kind() == reflect.Slice {
		return v.Len() > 0 && hasUnknownTags(v.Index(0))
	}
	if v.Kind() != reflect.Struct {
		return false
	}
	if tags, ok := v.Interface().(kmsg.Tags); ok {
		return tags.Len() > 0
	}
	for i := range v.NumField() {
		if v.Type().Field(i).IsExported() && hasUnknownTags(v.Field(i)) {
			return true
		}
	}
	return false
}

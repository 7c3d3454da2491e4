package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/protocol/records/schema"
)

// release is what Describe.java says about Apache Kafka.
type release struct {
	facts   facts
	samples []sample
}

// jsonMessage is a message schema from Kafka's jars.
type jsonMessage struct {
	Name                  string      `json:"name"`
	Type                  string      `json:"type"`
	APIKey                *int        `json:"apiKey"`
	Listeners             []string    `json:"listeners"`
	ValidVersions         versions    `json:"validVersions"`
	FlexibleVersions      versions    `json:"flexibleVersions"`
	LatestVersionUnstable bool        `json:"latestVersionUnstable"`
	Fields                []jsonField `json:"fields"`
	CommonStructs         []jsonField `json:"commonStructs"`
}

type jsonField struct {
	Name             string          `json:"name"`
	Type             string          `json:"type"`
	Versions         versions        `json:"versions"`
	NullableVersions versions        `json:"nullableVersions"`
	TaggedVersions   versions        `json:"taggedVersions"`
	Tag              json.Number     `json:"tag"`
	Default          json.RawMessage `json:"default"`
	Fields           []jsonField     `json:"fields"`
}

// versions is the range from first up to, but without, end. The zero value is empty.
type versions struct{ first, end int }

func (r versions) has(v int) bool { return r.first <= v && v < r.end }

// UnmarshalText reads "none", "1", "1-3" and "1+".
func (r *versions) UnmarshalText(text []byte) error {
	if string(text) == "none" {
		return nil
	}
	low, high, isRange := strings.Cut(strings.Replace(string(text), "+", "-32767", 1), "-")
	if !isRange {
		high = low
	}
	first, err1 := strconv.ParseUint(low, 10, 15)
	last, err2 := strconv.ParseUint(high, 10, 15)
	*r = versions{int(first), int(last) + 1}
	return errors.Join(err1, err2)
}

func parseRelease(description string) (*release, error) {
	description, complete := strings.CutSuffix(description, "end\t\n")
	if !complete {
		return nil, errors.New("the description of Apache Kafka is incomplete: a tool may have ended the JVM")
	}
	r := &release{facts: facts{}}
	var messages []*jsonMessage
	for line := range strings.Lines(description) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		if name != "schema" {
			r.facts[name] = value
			continue
		}
		m := new(jsonMessage)
		if err := json.Unmarshal([]byte(value), m); err != nil {
			return nil, fmt.Errorf("schema %.80s: %w", value, err)
		}
		messages = append(messages, m)
	}
	// Requests decide which versions of their responses count.
	for _, requests := range []bool{true, false} {
		for _, m := range messages {
			if (m.Type == "request") != requests {
				continue
			}
			if err := r.addMessage(m); err != nil {
				return nil, fmt.Errorf("schema %s: %w", m.Name, err)
			}
		}
	}
	return r, nil
}

func (r *release) addMessage(m *jsonMessage) error {
	api := "api " + strings.TrimSuffix(strings.TrimSuffix(m.Name, "Request"), "Response")
	valid := m.ValidVersions
	if m.LatestVersionUnstable {
		valid.end--
	}
	for v := valid.first; v < valid.end; v++ {
		resolved, err := m.at(v)
		if err != nil {
			return err
		}
		version := fmt.Sprintf("%s v%d", api, v)
		switch m.Type {
		case "header": // the samples are bodies, and a new header comes with new versions of APIs
		case "request":
			r.facts[api] = describeAPI(resolved.APIKey, slices.Contains(m.Listeners, "broker"), slices.Contains(m.Listeners, "controller"))
			r.facts[version] = ""
			r.addSamples(version+" request", resolved, false)
		case "response":
			if _, served := r.facts[version]; served {
				r.addSamples(version+" response", resolved, true)
			}
		default:
			addRecord(r.facts, resolved, int16(v))
		}
	}
	return nil
}

func (r *release) addSamples(name string, m *schema.Message, response bool) {
	for _, s := range makeSamples(name, m, response) {
		r.facts[s.name], r.samples = "", append(r.samples, s)
	}
}

// at returns one version of the message in the form of Weir's own schemas.
func (m *jsonMessage) at(v int) (*schema.Message, error) {
	only := schema.Range{Min: int16(v), Max: int16(v)}
	out := &schema.Message{Name: m.Name, APIKey: -1, Versions: only, Flexible: schema.Range{Min: 1}}
	if m.APIKey != nil {
		out.APIKey = *m.APIKey
	}
	if m.FlexibleVersions.has(v) {
		out.Flexible = only
	}
	var err error
	out.Fields, err = m.fieldsAt(m.Fields, only, 0)
	return out, err
}

func (m *jsonMessage) fieldsAt(fields []jsonField, only schema.Range, depth int) ([]*schema.Field, error) {
	const maxDepth = 16
	if depth > maxDepth {
		return nil, errors.New("a struct contains itself")
	}
	var out []*schema.Field
	v := int(only.Min)
	for _, j := range fields {
		if !j.Versions.has(v) && !j.TaggedVersions.has(v) {
			continue
		}
		f := &schema.Field{Name: j.Name, Versions: only, Nullable: j.NullableVersions.has(v), Tag: -1, Default: strings.Trim(string(j.Default), `"`)}
		f.Kind, f.Array = strings.CutPrefix(j.Type, "[]")
		var err error
		if j.TaggedVersions.has(v) {
			if f.Tag, err = strconv.Atoi(j.Tag.String()); err != nil {
				return nil, fmt.Errorf("the tag of %s: %w", j.Name, err)
			}
		}
		if f.Kind == "records" {
			f.Kind = "bytes"
		}
		if f.IsStruct() {
			if i := slices.IndexFunc(m.CommonStructs, func(s jsonField) bool { return s.Name == f.Kind }); i >= 0 {
				j = m.CommonStructs[i]
			}
			if j.Fields == nil {
				return nil, fmt.Errorf("%s has the unknown type %s", f.Name, f.Kind)
			}
			f.Kind = "struct"
			if f.Fields, err = m.fieldsAt(j.Fields, only, depth+1); err != nil {
				return nil, err
			}
		}
		out = append(out, f)
	}
	return out, nil
}

package manifest

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/schema"
)

// Subject is a declared subject of the schema registry, or the defaults of a context. Zero values were not given.
type Subject struct {
	At       Position
	Name     registry.Subject
	Level    registry.Level
	Policy   registry.Policy
	Mode     registry.Mode
	Versions []Version // the oldest first
}

// Version is a declared schema. Zero values were not given, also as the version of a reference.
type Version struct {
	At         Position
	File       string // the caller of Parse reads it, and fills in the text and a missing type
	Number, ID int32
	label      int32 // the number by which the files refer to it
	registry.Definition
}

// IgnoreIDs lets the registry choose all ids and version numbers. References follow the versions that they name.
func (s *Spec) IgnoreIDs() {
	for _, subject := range s.Subjects {
		for i := range subject.Versions {
			subject.Versions[i].Number, subject.Versions[i].ID = 0, 0
		}
	}
}

// HasIDs reports whether a version is to be imported with its id.
func (s Subject) HasIDs() bool { return len(s.Versions) > 0 && s.Versions[0].ID > 0 }

const defaultsKey = "schemaDefaults"

var (
	settingKeys = []string{"compatibility", "compatibilityPolicy", "mode"}
	versionKeys = []string{"file", "schema", "type", "references", "version", "id", "metadata", "ruleSet"}
)

func (p *parser) readSubjects(top fields) {
	if n := top[defaultsKey]; !isNull(n) {
		p.addSubject(n, registry.Subject{}, p.readFields(n, settingKeys...))
	}
	for _, e := range p.readEntries(top["schemas"]) {
		text := p.readName(e.key, "a subject")
		if text == "" {
			continue
		}
		name, known := registry.ParseSubject(text), settingKeys
		if err := name.Validate(); err != nil {
			p.failf(e.key, "%v", err)
		}
		if name.Name != "" {
			known = slices.Concat(known, versionKeys, []string{"versions"})
		}
		p.addSubject(e.key, name, p.readFields(e.value, known...))
	}
}

// DeclareSettings returns what a file would declare with KEY=VALUE pairs for a subject, or for the defaults if nil.
func DeclareSettings(subject *string, pairs []string) (*Spec, error) {
	var name registry.Subject
	if subject != nil {
		name = registry.ParseSubject(*subject)
		if *subject == "" || slices.Contains(settingKeys, strings.Split(*subject, "=")[0]) {
			return nil, errors.New("give a subject before the settings, or --defaults")
		}
	}
	p, f := newParser(), fields{}
	for _, pair := range pairs {
		key, value, hasValue := strings.Cut(pair, "=")
		switch {
		case !slices.Contains(settingKeys, key):
			return nil, fmt.Errorf("unknown key %.80q%s", key, suggest(key, settingKeys))
		case !hasValue || f[key] != nil:
			return nil, fmt.Errorf("give %[1]s once, as %[1]s=VALUE", key)
		}
		f[key] = newName(value)
	}
	p.addSubject(newMapping(), name, f)
	return p.spec, errors.Join(append(p.problems, name.Validate())...)
}

func (p *parser) addSubject(n *yaml.Node, name registry.Subject, f fields) {
	if first, exists := p.spec.Subjects[name.String()]; exists {
		p.failf(n, "%s is already declared at %s", DescribeSubject(name), first.At)
	}
	s := Subject{At: p.locate(n), Name: name}
	s.Level = readOption(p, f, "compatibility", registry.Levels()...)
	s.Policy = readOption(p, f, "compatibilityPolicy", registry.Strict, registry.Lenient)
	s.Mode = readOption(p, f, "mode", registry.Modes()...)
	if slices.ContainsFunc(versionKeys, func(key string) bool { return f[key] != nil }) {
		if f["versions"] != nil {
			p.failf(n, "a subject takes either a list of versions, or the keys of a single one")
		}
		s.Versions = append(s.Versions, p.readVersion(n, f, true))
	}
	items := listItems(f["versions"])
	for i, item := range items {
		v := p.readVersion(item, p.readFields(item, versionKeys...), i == len(items)-1)
		if i > 0 {
			p.checkOrder(item, s.Versions[i-1], v)
		}
		s.Versions = append(s.Versions, v)
	}
	p.spec.Subjects[name.String()] = s
}

func (p *parser) checkOrder(n *yaml.Node, previous, v Version) {
	if v.ID > 0 && previous.ID == 0 {
		p.failf(n, "a version with an id cannot follow one without; list the oldest first")
	}
	if v.Number > 0 && v.Number <= previous.Number {
		p.failf(n, "version %d cannot follow version %d; list the oldest first", v.Number, previous.Number)
	}
}

// DescribeSubject names a subject or a context in a sentence.
func DescribeSubject(s registry.Subject) string {
	switch {
	case s.Name != "":
		return "subject " + s.String()
	case s.Context != "":
		return "context " + s.String()
	}
	return "the registry"
}

func readOption[T ~string](p *parser, f fields, key string, choices ...T) T {
	if f[key] == nil {
		return ""
	}
	var names []string
	for _, choice := range choices {
		names = append(names, string(choice))
	}
	return T(p.readChoice(f[key], key, names...))
}

func (p *parser) readVersion(n *yaml.Node, f fields, isLast bool) Version {
	v := Version{At: p.locate(n)}
	v.Type = readOption(p, f, "type", schema.Avro, schema.Protobuf, schema.JSON)
	v.Number = int32(p.readCount(f, "version", 1, math.MaxInt32))
	v.ID, v.label = int32(p.readCount(f, "id", 1, math.MaxInt32)), v.Number
	v.Metadata, v.RuleSet = p.readJSON(f, "metadata"), p.readJSON(f, "ruleSet")
	switch {
	case (f["file"] == nil) == (f["schema"] == nil):
		p.failf(n, "a version needs either file, with a path, or schema, with the text")
	case f["schema"] != nil:
		v.Text = p.readLongText(f["schema"], "schema")
	default:
		v.File = filepath.Clean(p.readName(f["file"], "file"))
		if !filepath.IsAbs(v.File) {
			v.File = filepath.Join(filepath.Dir(p.file), v.File)
		}
	}
	for _, item := range listItems(f["references"]) {
		v.References = append(v.References, p.readReference(item, isLast))
	}
	return v
}

// readReference takes NAME=SUBJECT:VERSION, like weir schema register, or the API's three fields.
func (p *parser) readReference(n *yaml.Node, mayOmitVersion bool) (r registry.Reference) {
	if n.Kind == yaml.MappingNode {
		f := p.readFields(n, "name", "subject", "version")
		r.Name, r.Subject = p.requireName(n, f, "name"), p.requireName(n, f, "subject")
		r.Version = int32(p.readCount(f, "version", 1, math.MaxInt32))
	} else if text := p.readName(n, "a reference"); text != "" {
		r.Name, r.Subject, _ = strings.Cut(text, "=")
		colon := strings.LastIndexByte(r.Subject, ':')
		if number, err := strconv.ParseInt(r.Subject[colon+1:], 10, 32); err == nil && colon >= 0 && number > 0 {
			r.Subject, r.Version = r.Subject[:colon], int32(number)
		}
		if r.Name == "" || r.Subject == "" || r.Name != strings.TrimSpace(r.Name) {
			p.failf(n, "%.80q is not of the form NAME=SUBJECT:VERSION, such as shop.Customer=customer:1", text)
		}
	}
	if r.Version == 0 && r.Subject != "" && !mayOmitVersion { // it would be registered again, as the newest
		p.failf(n, "the reference %.80q needs a version, because later versions of this subject follow", r.Name)
	}
	return r
}

// readLongText is readText without its limit on the length.
func (p *parser) readLongText(n *yaml.Node, what string) string {
	if n.Kind != yaml.ScalarNode || !strings.HasPrefix(n.Tag, "!!") || n.Tag == "!!binary" {
		p.failf(n, "%[1]s takes text; write it indented below the line \"%[1]s: |\"", what)
	} else if isNull(n) || strings.TrimSpace(n.Value) == "" {
		p.failf(n, "%s has no value", what)
	}
	return n.Value
}

func (p *parser) readJSON(f fields, key string) json.RawMessage {
	if f[key] == nil {
		return nil
	}
	text := p.readLongText(f[key], key)
	if text != "" && !json.Valid([]byte(text)) {
		p.failf(f[key], "%s is not JSON", key)
	}
	return json.RawMessage(text)
}

// dropSchemaFiles removes the files that others name as a schema, since a folder stands for all its .json files.
func dropSchemaFiles(files []File) []File {
	isSchema := map[string]bool{}
	for _, f := range files {
		p := parseFiles(f)
		for _, subject := range p.spec.Subjects {
			for _, v := range subject.Versions {
				isSchema[v.File] = v.File != filepath.Clean(f.Name)
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(files), func(f File) bool { return isSchema[filepath.Clean(f.Name)] })
}

func formatSubjects(root *yaml.Node, all map[string]Subject) {
	subjects := newMapping()
	for _, name := range sortKeys(all) {
		s, item := all[name], newMapping()
		for i, value := range []string{string(s.Level), string(s.Policy), string(s.Mode)} {
			if value != "" {
				put(item, settingKeys[i], newName(value))
			}
		}
		versions := &yaml.Node{Kind: yaml.SequenceNode}
		for _, v := range s.Versions {
			versions.Content = append(versions.Content, formatVersion(v))
		}
		putSection(item, "versions", versions)
		if name == "" {
			putSection(root, defaultsKey, item)
		} else {
			putSection(subjects, name, item)
		}
	}
	putSection(root, "schemas", subjects)
}

func formatVersion(v Version) *yaml.Node {
	item, references := newMapping(), &yaml.Node{Kind: yaml.SequenceNode}
	put(item, "version", newValue(fmt.Sprint(v.Number)))
	put(item, "id", newValue(fmt.Sprint(v.ID)))
	put(item, "type", newName(strings.ToLower(string(v.Format()))))
	for _, r := range v.References {
		reference := &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle}
		put(reference, "name", newName(r.Name))
		put(reference, "subject", newName(r.Subject))
		put(reference, "version", newValue(fmt.Sprint(r.Version)))
		references.Content = append(references.Content, reference)
	}
	putSection(item, "references", references)
	for i, text := range []string{string(v.Metadata), string(v.RuleSet), v.Text} {
		if text != "" {
			put(item, []string{"metadata", "ruleSet", "schema"}[i], newLongText(text))
		}
	}
	return item
}

// newLongText keeps every byte. The library misjudges the indentation of a block that begins with white space.
func newLongText(text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text, Style: yaml.LiteralStyle}
	if strings.TrimLeft(text, " \t\r\n") != text || strings.ContainsAny(text, "\r\u0085\u2028\u2029") {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

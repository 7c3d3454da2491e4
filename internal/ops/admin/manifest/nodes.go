package manifest

import (
	"math"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"weir/internal/common/base/spelling"
	"weir/internal/common/base/textfile"
)

type entry struct{ key, value *yaml.Node }

// fields are a mapping's values by key.
type fields map[string]*yaml.Node

func resolve(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

func isNull(n *yaml.Node) bool { return n == nil || n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

func isQuoted(n *yaml.Node) bool { return n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0 }

// readEntries returns the entries of a mapping, with those that << merges into it. A missing mapping is empty.
func (p *parser) readEntries(n *yaml.Node) []entry {
	if isNull(n) || p.hasGivenUp() {
		return nil
	}
	if n.Kind != yaml.MappingNode {
		p.failf(n, "expected entries of the form NAME: VALUE, with a space after the colon and no dash before the name")
		return nil
	}
	var entries, merged []entry
	lines := map[string]int{}
	for pair := range slices.Chunk(n.Content, 2) {
		key, value := resolve(pair[0]), resolve(pair[1])
		switch {
		case key.Kind != yaml.ScalarNode:
			p.failf(key, "expected a name"+templateAdvice)
		case key.Tag == "!!merge":
			for _, source := range listItems(value) {
				merged = append(merged, p.readEntries(source)...)
			}
		case lines[key.Value] != 0:
			p.failf(key, "%.80q is already given in line %d", key.Value, lines[key.Value])
		default:
			lines[key.Value] = key.Line
			entries = append(entries, entry{key, value})
		}
	}
	for _, e := range merged {
		if lines[e.key.Value] == 0 {
			lines[e.key.Value] = e.key.Line
			entries = append(entries, e)
		}
	}
	return entries
}

// peekEntries is readEntries without reporting problems.
func (p *parser) peekEntries(n *yaml.Node) []entry { return (&parser{file: p.file}).readEntries(n) }

func indexEntries(entries []entry) fields {
	f := fields{}
	for _, e := range entries {
		f[e.key.Value] = e.value
	}
	return f
}

// readFields reads a mapping that may have only the known keys.
func (p *parser) readFields(n *yaml.Node, known ...string) fields {
	return p.checkKeys(p.readEntries(n), known)
}

func (p *parser) checkKeys(entries []entry, known []string) fields {
	for _, e := range entries {
		if slices.Contains(known, e.key.Value) || p.hasGivenUp() {
			continue
		}
		key := e.key.Value
		switch end := strings.IndexAny(key, ":= "); {
		case slices.Contains(known, "password"): // the key may be a piece of one
			p.failf(e.key, "unknown key%s", suggest(key, known))
		case end > 0:
			p.failf(e.key, "expected a colon and a space after %.80q; text with a comma may need quotes", key[:end])
		default:
			p.failf(e.key, "unknown key %.80q%s", key, suggest(key, known))
		}
	}
	return indexEntries(entries)
}

// listItems returns the items of a list. A single value counts as a list of one.
func listItems(n *yaml.Node) []*yaml.Node {
	if isNull(n) {
		return nil
	}
	if n.Kind != yaml.SequenceNode {
		return []*yaml.Node{n}
	}
	items := make([]*yaml.Node, len(n.Content))
	for i, item := range n.Content {
		items[i] = resolve(item)
	}
	return items
}

// readText returns a value as it was written, whatever type YAML would give it.
func (p *parser) readText(n *yaml.Node, what string) (string, bool) {
	switch {
	case isNull(n):
		p.failf(n, "%s has no value", what)
	case n.Kind == yaml.MappingNode && n.Style == yaml.FlowStyle:
		p.failf(n, "%s takes a single value"+templateAdvice, what)
	case n.Kind != yaml.ScalarNode:
		p.failf(n, "%s takes a single value", what)
	case !strings.HasPrefix(n.Tag, "!!"), n.Tag == "!!binary":
		p.failf(n, "%s has a YAML tag, which is not supported; text that begins with ! needs quotes", what)
	case len(n.Value) > math.MaxInt16:
		p.failf(n, "%s is longer than %d bytes", what, math.MaxInt16)
	default:
		return n.Value, true
	}
	return "", false
}

// readName returns "" after a problem. Brokers take any name in an ACL, so a pasted quote would silently match nobody.
func (p *parser) readName(n *yaml.Node, what string) string {
	name, ok := p.readText(n, what)
	switch {
	case !ok:
	case name == "":
		p.failf(n, "%s is empty", what)
	case !isQuoted(n) && findOddity(name) != "":
		p.failf(n, "%s has %s; if that is intended, put it in plain quotes", what, findOddity(name))
	default:
		return name
	}
	return ""
}

// findOddity describes a part of a name that is probably an accident, or returns "".
func findOddity(name string) string {
	switch {
	case strings.Contains(name, "${"):
		return "a variable, which is not expanded"
	case strings.Contains(name, "\n"):
		return "a line break"
	}
	return textfile.Lookalike(name)
}

// requireName reads a field that must be given.
func (p *parser) requireName(parent *yaml.Node, f fields, key string) string {
	if f[key] == nil {
		p.failf(parent, "%s is missing", key)
		return ""
	}
	return p.readName(f[key], key)
}

// readChoice returns one of the choices, or "" after a problem. Case and separators do not matter.
func (p *parser) readChoice(n *yaml.Node, what string, choices ...string) string {
	text, ok := p.readText(n, what)
	if !ok || p.hasGivenUp() {
		return ""
	}
	folded := fold(text)
	for _, choice := range choices {
		if fold(choice) == folded {
			return choice
		}
	}
	p.failf(n, "%s cannot be %.40q%s", what, text, suggest(text, choices))
	return ""
}

func fold(word string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune("_-. ", r) {
			return -1
		}
		return r
	}, strings.ToLower(word))
}

// synonyms are other tools' words for our keys and operations, folded.
var synonyms = map[string]string{
	"replicationfactor": "replicas", "replication": "replicas", "numpartitions": "partitions", "settings": "config",
	"user": "principal", "operation": "allow", "operations": "allow",
	"subjects": "schemas", "level": "compatibility", "compatibilitylevel": "compatibility", "schematype": "type",
	"produce": "write", "consume": "read",
}

func suggest(word string, known []string) string {
	folded := fold(word)
	for edits := range min(3, len(folded)/2) {
		for _, k := range known {
			if fold(k) == synonyms[folded] || spelling.IsWithin(folded, fold(k), edits) {
				return "; did you mean " + k + "?"
			}
		}
	}
	if strings.Contains(word, ".") && slices.Contains(known, "config") {
		return "; settings belong under config"
	}
	if slices.Contains([]string{"state", "absent", "delete", "deleted"}, folded) && slices.Contains(known, "config") {
		return "; files never delete a topic, but weir topic delete does"
	}
	return "; expected one of " + strings.Join(known, ", ")
}

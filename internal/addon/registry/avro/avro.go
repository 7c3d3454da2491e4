// Package avro parses, prints and compares Avro schemas as Apache Avro's Java library does, and encodes JSON by them.
//
// It has its own parser because a schema's GUID depends on the order of its attributes, which twmb/avro does not keep.
// That library also copies every reference into each schema that uses it, so a chain of references takes quadratic time.
package avro

import (
	"fmt"
	"maps"
	"strings"

	"weir/internal/addon/registry/schema"
)

// Kind is one of Avro's types. An error is a Record.
type Kind string

// The kinds.
const (
	Null    Kind = "null"
	Boolean Kind = "boolean"
	Int     Kind = "int"
	Long    Kind = "long"
	Float   Kind = "float"
	Double  Kind = "double"
	Bytes   Kind = "bytes"
	String  Kind = "string"
	Record  Kind = "record"
	Enum    Kind = "enum"
	Fixed   Kind = "fixed"
	Array   Kind = "array"
	Map     Kind = "map"
	Union   Kind = "union"
)

func (k Kind) isPrimitive() bool {
	return k == Null || k == Boolean || k == Int || k == Long || k == Float || k == Double || k == Bytes || k == String
}

func (k Kind) isNamed() bool { return k == Record || k == Enum || k == Fixed }

func (k Kind) isValid() bool {
	return k.isPrimitive() || k.isNamed() || k == Array || k == Map || k == Union
}

// Type is a node of a schema. Names are resolved, so the nodes may form cycles. It must not be changed.
type Type struct {
	Kind     Kind
	Logical  string   // empty unless the specification defines it for this type
	Fields   []Field  // of a record
	Symbols  []string // of an enum
	Branches []*Type  // of a union
	Items    *Type    // of an array or a map
	Size     int      // of a fixed
	Scale    int      // of a decimal

	precision        int
	name             name
	aliases          []name
	positions        map[string]int // in Fields or Symbols
	hasDefaultSymbol bool
	isError          bool
	head, tail       *printer // the attributes that are printed before and after the fields or items
}

func (t *Type) String() string {
	if t.Kind == "" { // not yet defined
		return fmt.Sprintf("%.100s", t.name)
	}
	if t.Kind.isNamed() {
		return fmt.Sprintf("%s %.100s", t.Kind, t.name)
	}
	return string(t.Kind)
}

// Field is a field of a record.
type Field struct {
	Name string
	Type *Type

	aliases     []string
	defaultJSON string   // empty if there is no default
	defaultText string   // if the default is a string
	tail        *printer // the attributes that are printed after the type
}

// Catalog parses schemas for decoding only. It accepts the invalid names and the dialects that some writers use.
type Catalog struct{ types map[name]*Type }

// Add parses a schema, which may use the types of those before it. After an error the catalog is unchanged.
func (c *Catalog) Add(text string) (*Type, error) { return c.add(&parser{lenient: true}, text) }

func (c *Catalog) add(p *parser, text string) (*Type, error) {
	depth := schema.MaxDepth
	if p.lenient {
		depth = maxTypeDepth
	} else {
		text = blankComments(strings.TrimPrefix(text, "\ufeff"))
	}
	tree, err := parseJSON(text, depth)
	if err != nil {
		return nil, err
	}
	if c.types == nil {
		c.types = map[name]*Type{}
	}
	p.imported, p.defined = c.types, map[name]*Type{}
	p.pending = map[name]*Type{}
	root, err := p.parseType(tree, "")
	if err == nil {
		err = p.checkDefinitions()
	}
	if err == nil {
		maps.Copy(c.types, p.defined)
	}
	return root, err
}

type parsed struct {
	root             *Type
	text, normalized string
	own              []*Type // the named types that the text defines
	hasReferences    bool
}

func (s *parsed) Text() string       { return s.text }
func (s *parsed) Normalized() string { return s.normalized }

// Parse is a schema.Parser. It leaves names and defaults to CheckNew, since existing registries hold invalid ones.
func Parse(source schema.Source) (schema.Schema, error) {
	if err := source.CheckSize(); err != nil {
		return nil, err
	}
	var c Catalog
	for _, r := range source.References {
		if _, err := c.add(&parser{}, r.Text); err != nil {
			return nil, fmt.Errorf("the reference %.100q: %w", r.Name, err)
		}
	}
	imported := maps.Clone(c.types)
	p := &parser{}
	root, err := c.add(p, source.Text)
	if err != nil {
		return nil, err
	}
	s, err := printSchema(root, imported, p.defined)
	if err != nil {
		return nil, err
	}
	if len(p.earlyUses) > 0 {
		// Definitions have moved to their first uses, which may nest them too deeply to be parsed again.
		if _, err := parseJSON(s.text, schema.MaxDepth); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// Resolve implements schema.Resolver.
func (s *parsed) Resolve() (schema.Schema, error) {
	if !s.hasReferences {
		return s, nil
	}
	return printSchema(s.root, nil, nil)
}

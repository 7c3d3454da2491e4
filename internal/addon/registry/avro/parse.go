package avro

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"weir/internal/addon/registry/schema"
)

// parser turns the JSON of one schema into types. Unless it is lenient, it also prints their attributes.
type parser struct {
	lenient           bool
	imported, defined map[name]*Type
	pending           map[name]*Type // used, but not yet defined
	earlyUses         []earlyUse
	repeated          []*Type // the further definitions of names in defined
	path              string  // of the current field
	namespaceWork     int
}

// newPart returns a printer for some attributes of a type or a field.
func (p *parser) newPart() *printer {
	if p.lenient {
		return nil
	}
	return &printer{}
}

// Every other attribute is a property.
var (
	typeAttributes  = []string{"type", "name", "namespace", "doc", "aliases", "fields", "symbols", "items", "values", "size"}
	fieldAttributes = []string{"type", "name", "doc", "aliases", "default", "order"}
)

func omit(members []node, keys ...string) (rest []node) {
	for _, member := range members {
		if !slices.Contains(keys, member.key) {
			rest = append(rest, member)
		}
	}
	return rest
}

// definingAttribute returns the attribute that an object with this "type" must have, if any.
func definingAttribute(word string) string {
	switch word {
	case "record", "error":
		return "fields"
	case "enum":
		return "symbols"
	case "fixed":
		return "size"
	case "array":
		return "items"
	case "map":
		return "values"
	}
	return ""
}

func (p *parser) parseType(n node, space string) (*Type, error) {
	if p.namespaceWork += len(space); p.namespaceWork > maxNamespaceWork {
		return nil, fmt.Errorf("%w: the namespace %.100q is too long for so many types", schema.ErrLimit, space)
	}
	if n.isArray() {
		return p.parseUnion(n, space)
	}
	word := n
	if n.isObject() {
		word = n.get("type")
	}
	kind, attribute, properties := Kind(word.text), definingAttribute(word.text), omit(n.items, typeAttributes...)
	switch {
	case !word.exists():
		return nil, errors.New(`"type" is missing`)
	case !word.isString():
		return nil, fmt.Errorf("expected the name of a type, but found %s", word)
	case kind.isPrimitive() && len(properties) == 0:
		return &Type{Kind: kind}, nil
	case kind.isPrimitive():
	case n.isString() || attribute == "":
		return p.useName(word.text, space), nil
	case !n.get(attribute).exists():
		return nil, fmt.Errorf("the %s has no %q", kind, attribute)
	case kind == "error":
		kind = Record
	case kind == Enum:
		properties = omit(properties, "default")
	}
	t := &Type{Kind: kind}
	var aliases []string
	var err error
	if kind.isNamed() {
		if t, err = p.define(kind, n, space); err != nil {
			return nil, err
		}
		aliases, err = p.parseNamed(t, n)
	} else if !kind.isPrimitive() {
		t.Items, err = p.parseType(n.get(attribute), space)
	}
	if err != nil {
		return nil, err
	}
	t.setLogical(n)
	t.tail = p.newPart()
	t.tail.writeProperties(properties)
	t.tail.writeAliases(aliases)
	if kind.isNamed() {
		return p.defined[t.name], nil // the first definition, if there are several
	}
	return t, nil
}

// identity distinguishes the branches of a union.
type identity struct {
	kind Kind
	name name
}

func (t *Type) identity() identity { return identity{t.Kind, t.name} }

func (p *parser) parseUnion(n node, space string) (*Type, error) {
	t, seen := &Type{Kind: Union}, map[identity]bool{}
	for _, item := range n.items {
		branch, err := p.parseType(item, space)
		switch {
		case err != nil:
			return nil, err
		case branch.Kind == Union:
			return nil, errors.New("a union cannot contain a union")
		case seen[branch.label()] && !p.lenient:
			return nil, fmt.Errorf("the union contains %s twice", branch)
		}
		seen[branch.label()] = true
		t.Branches = append(t.Branches, branch)
	}
	return t, nil
}

// parseNamed fills in a record, an enum or a fixed, and returns its aliases as they are printed.
func (p *parser) parseNamed(t *Type, n node) (aliases []string, err error) {
	t.isError = n.get("type").text == "error"
	t.head = p.newPart()
	t.head.writeDoc(n)
	switch t.Kind {
	case Record:
		err = p.parseFields(t, n.get("fields"))
	case Enum:
		err = p.parseSymbols(t, n.get("symbols"), n.get("default"))
	default:
		err = p.parseSize(t, n.get("size"))
	}
	if err != nil {
		return nil, err
	}
	// Two references may each contain a type that they share, and some clients send a schema with its references included.
	if old := p.imported[t.name]; old != nil && !sameDefinition(old, t, false) {
		return nil, fmt.Errorf("a reference defines %s differently", t)
	}
	aliases, err = p.parseAliases(n, func(alias string) string { return resolveName(alias, t.name.space).relativeTo(t.name.space) })
	for _, alias := range aliases {
		t.aliases = append(t.aliases, resolveName(alias, t.name.space))
	}
	return aliases, err
}

// parseAliases returns the distinct aliases of a type or a field, each as spell returns it.
func (p *parser) parseAliases(n node, spell func(string) string) (aliases []string, err error) {
	list, seen := n.get("aliases"), map[string]bool{}
	if !list.exists() || p.lenient {
		return nil, nil
	}
	if !list.isArray() || slices.ContainsFunc(list.items, func(n node) bool { return !n.isString() || len(n.text) > 2*maxNameBytes }) {
		return nil, errors.New(`"aliases" must be an array of names`)
	}
	for _, item := range list.items {
		if alias := spell(item.text); !seen[alias] {
			seen[alias], aliases = true, append(aliases, alias)
		}
	}
	return aliases, nil
}

// addPosition records the name of the next field or symbol.
func (p *parser) addPosition(t *Type, label node) error {
	if !label.isString() {
		return fmt.Errorf("entry %d of %s has no name", len(t.positions)+1, t)
	}
	if _, repeated := t.positions[label.text]; repeated {
		return fmt.Errorf("%s has %s twice", t, label)
	}
	t.positions[label.text] = len(t.positions)
	return p.checkName(name{short: label.text})
}

func (p *parser) parseSize(t *Type, n node) error {
	text := n.raw
	if p.lenient && n.isString() {
		text = n.text
	}
	size, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return fmt.Errorf("%s has the invalid size %s", t, n)
	}
	t.Size = int(size)
	t.head.writeValue(`,"size":`, n)
	return nil
}

func (p *parser) parseSymbols(t *Type, list, fallback node) error {
	if !list.isArray() {
		return fmt.Errorf("the symbols of %s must be an array", t)
	}
	t.positions = map[string]int{}
	for _, symbol := range list.items {
		if err := p.addPosition(t, symbol); err != nil {
			return err
		}
		t.Symbols = append(t.Symbols, symbol.text)
	}
	t.head.writeValue(`,"symbols":`, list)
	if fallback.isString() && !p.lenient {
		if _, t.hasDefaultSymbol = t.positions[fallback.text]; !t.hasDefaultSymbol {
			return fmt.Errorf("the default %s is not a symbol of %s", fallback, t)
		}
		t.head.writeValue(`,"default":`, fallback)
	}
	return nil
}

func (p *parser) parseFields(t *Type, list node) error {
	if !list.isArray() {
		return fmt.Errorf("the fields of %s must be an array", t)
	}
	t.positions = map[string]int{}
	for _, item := range list.items {
		if err := p.addPosition(t, item.get("name")); err != nil {
			return err
		}
		field, err := p.parseField(item, t.name.space)
		if err != nil {
			return schema.InField(field.Name, err)
		}
		t.Fields = append(t.Fields, field)
	}
	return nil
}

func (p *parser) parseField(n node, space string) (f Field, err error) {
	f.Name = n.get("name").text
	f.tail = p.newPart()
	outer := p.path
	p.path = schema.JoinPath(outer, f.Name)
	defer func() { p.path = outer }()
	definition := n.get("type")
	if attribute := definingAttribute(definition.text); p.lenient && attribute != "" && n.get(attribute).exists() {
		definition = n // goavro lets a field hold its type's attributes
	}
	if f.Type, err = p.parseType(definition, space); err != nil {
		return f, err
	}
	f.Type.setLogicalOfField(n, definition)
	f.tail.writeDoc(n)
	if value := n.get("default"); value.exists() {
		if f.Type.Kind == Float || f.Type.Kind == Double {
			value = unquoteNumber(value)
		}
		f.defaultJSON = string(appendValue(nil, value, false))
		f.defaultText = value.text
		f.tail.writeValue(`,"default":`, value)
	}
	if order := n.get("order"); order.exists() && !p.lenient {
		switch word := strings.ToLower(order.text); word {
		case "ascending":
		case "descending", "ignore":
			f.tail.writeString(`,"order":`, word)
		default:
			return f, fmt.Errorf("the order must be ascending, descending or ignore, but is %s", order)
		}
	}
	f.aliases, err = p.parseAliases(n, func(alias string) string { return alias })
	f.tail.writeAliases(f.aliases)
	f.tail.writeProperties(omit(n.items, fieldAttributes...))
	return f, err
}

// unquoteNumber turns a default such as "1.5" into a number, as Java does.
func unquoteNumber(n node) node {
	if f, err := strconv.ParseFloat(n.text, 64); err == nil && !math.IsNaN(f) && !math.IsInf(f, 0) {
		return node{raw: formatDouble(f)}
	}
	return n
}

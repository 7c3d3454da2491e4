package avro

import (
	"cmp"
	"fmt"
	"slices"

	"weir/internal/addon/registry/schema"
)

// earlyUse is the first use of a name that was not yet defined.
type earlyUse struct {
	name name
	path string
}

func (p *parser) find(n name) *Type { return cmp.Or(p.defined[n], p.imported[n]) }

// useName returns the type that a name stands for. If the definition is still to come, define fills the type in.
func (p *parser) useName(text, space string) *Type {
	full := resolveName(text, space)
	t := cmp.Or(p.find(full), p.find(resolveName(text, "")), p.pending[full])
	if t == nil {
		t = &Type{name: full}
		p.pending[full] = t
		p.earlyUses = append(p.earlyUses, earlyUse{full, p.path})
	}
	return t
}

// define returns the empty type for the definition of a record, an enum or a fixed.
func (p *parser) define(kind Kind, n node, space string) (*Type, error) {
	if own := n.get("namespace"); own.isString() {
		space = own.text
	}
	full := resolveName(n.get("name").text, space)
	t := cmp.Or(p.pending[full], &Type{name: full})
	t.Kind = kind
	delete(p.pending, full)
	switch {
	case !n.get("name").isString():
		return nil, fmt.Errorf(`the %s has no "name"`, kind)
	case full.space == "" && Kind(full.short).isPrimitive():
		return nil, fmt.Errorf("the %s has the name of a primitive type", t)
	case p.defined[full] != nil:
		p.repeated = append(p.repeated, t)
	default:
		p.defined[full] = t
	}
	return t, p.checkName(full)
}

// checkDefinitions returns an error unless each name in the parsed text has exactly one meaning.
func (p *parser) checkDefinitions() error {
	for _, use := range p.earlyUses {
		if p.pending[use.name] == nil {
			continue
		}
		err := fmt.Errorf("the type %.100q is not defined in the schema or by a reference", use.name)
		if use.path != "" {
			err = schema.InField(use.path, err)
		}
		return err
	}
	for _, t := range p.repeated {
		if !sameDefinition(p.defined[t.name], t, true) {
			return fmt.Errorf("the name %.100q is defined twice, in different ways", t.name)
		}
	}
	return nil
}

// label is an identity that does not need the type's definition.
func (t *Type) label() identity {
	if t.Kind == "" || t.Kind.isNamed() {
		return identity{name: t.name}
	}
	return identity{kind: t.Kind}
}

// sameDefinition reports whether two types have one encoding and, if exact, the same logical types and defaults.
func sameDefinition(a, b *Type, exact bool) bool {
	sameType := func(a, b *Type) bool {
		return a.label() == b.label() && (a.label().kind == "" || sameDefinition(a, b, exact))
	}
	sameField := func(a, b Field) bool {
		return a.Name == b.Name && sameType(a.Type, b.Type) && (!exact || a.defaultJSON == b.defaultJSON)
	}
	if exact && (a.Logical != b.Logical || a.Scale != b.Scale || a.precision != b.precision) {
		return false
	}
	return a.Kind == b.Kind && a.Size == b.Size && slices.Equal(a.Symbols, b.Symbols) &&
		(a.Items == nil || sameType(a.Items, b.Items)) && slices.EqualFunc(a.Branches, b.Branches, sameType) &&
		slices.EqualFunc(a.Fields, b.Fields, sameField)
}

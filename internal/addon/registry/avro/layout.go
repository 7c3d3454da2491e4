package avro

import (
	"fmt"

	"weir/internal/addon/registry/schema"
)

// layout assembles a schema's text from its types. Like Java, it defines each named type at its first use.
type layout struct {
	printer
	imported, defined map[name]*Type
	printed           map[name]bool
	own               []*Type
}

// printSchema refers to imported types by name, unless the schema has defined them again.
func printSchema(root *Type, imported, defined map[name]*Type) (*parsed, error) {
	l := layout{imported: imported, defined: defined, printed: map[name]bool{}}
	l.writeType(root, "")
	if l.discards() {
		return nil, fmt.Errorf("%w: the schema has more than %d bytes in its standard form",
			schema.ErrLimit, schema.MaxBytes)
	}
	return &parsed{
		root:          root,
		text:          string(l.text),
		normalized:    string(l.normalized),
		own:           l.own,
		hasReferences: len(imported) > 0,
	}, nil
}

func (l *layout) writeType(t *Type, space string) {
	switch {
	case l.discards():
	case t.Kind == Union:
		l.writeList(len(t.Branches), func(i int) { l.writeType(t.Branches[i], space) })
	case t.Kind.isPrimitive() && t.tail == nil:
		l.writeString("", string(t.Kind))
	case !t.Kind.isNamed():
		l.writeString(`{"type":`, string(t.Kind))
		if t.Items != nil {
			l.write(`,"` + definingAttribute(string(t.Kind)) + `":`)
			l.writeType(t.Items, space)
		}
		l.writePart(t.tail)
		l.write("}")
	case l.printed[t.name] || l.imported[t.name] != nil && l.defined[t.name] != t:
		l.writeName(t.name, space)
	default:
		l.writeDefinition(t, space)
	}
}

func (l *layout) writeList(length int, writeItem func(int)) {
	l.write("[")
	for i := range length {
		if i > 0 {
			l.write(",")
		}
		writeItem(i)
	}
	l.write("]")
}

func (l *layout) writeName(n name, space string) {
	local := name{space, n.short}
	if n.space == "" && !l.printed[local] && l.imported[local] == nil {
		l.writeString("", n.short)
	} else {
		l.writeString("", n.relativeTo(space))
	}
}

func (l *layout) writeDefinition(t *Type, space string) {
	l.printed[t.name] = true
	l.own = append(l.own, t)
	word := string(t.Kind)
	if t.isError {
		word = "error"
	}
	l.writeString(`{"type":`, word)
	l.writeString(`,"name":`, t.name.short)
	if t.name.space != space {
		l.writeString(`,"namespace":`, t.name.space)
	}
	l.writePart(t.head)
	if t.Kind == Record {
		l.write(`,"fields":`)
		l.writeList(len(t.Fields), func(i int) { l.writeField(t.Fields[i], t.name.space) })
	}
	l.writePart(t.tail)
	l.write("}")
}

func (l *layout) writeField(f Field, space string) {
	l.writeString(`{"name":`, f.Name)
	l.write(`,"type":`)
	l.writeType(f.Type, space)
	l.writePart(f.tail)
	l.write("}")
}

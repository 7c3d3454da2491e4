package avro

import (
	"errors"
	"fmt"
	"strings"

	"weir/internal/addon/registry/schema"
)

// maxNameBytes bounds the cost of a name or namespace that is written once and used often.
const maxNameBytes = 1000

// maxNamespaceWork bounds a namespace's length times its types, since the decoder accepts names of any length.
const maxNamespaceWork = 1 << 30

// name is the full name of a record, an enum or a fixed.
type name struct{ space, short string }

// resolveName returns the name that text stands for within a namespace.
func resolveName(text, space string) name {
	if dot := strings.LastIndexByte(text, '.'); dot >= 0 {
		return name{text[:dot], text[dot+1:]}
	}
	return name{space, text}
}

func (n name) String() string {
	if n.space == "" {
		return n.short
	}
	return n.space + "." + n.short
}

// relativeTo is the inverse of resolveName.
func (n name) relativeTo(space string) string {
	if n.space == space && (space == "" || !Kind(n.short).isValid()) {
		return n.short
	}
	return n.space + "." + n.short
}

func (p *parser) checkName(n name) error {
	if p.lenient {
		return nil
	}
	if len(n.space)+len(n.short) > maxNameBytes {
		return fmt.Errorf("%w: the name %.100q has more than %d bytes", schema.ErrLimit, n, maxNameBytes)
	}
	if n.short == "" {
		return errors.New("a name is empty")
	}
	return nil
}

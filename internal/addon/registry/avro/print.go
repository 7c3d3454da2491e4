package avro

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/jsonappend"
)

// printer collects a schema's text as Java's Schema.toString writes it, and its normalized text, in which aliases, properties
// and the members of their values are sorted. A nil printer discards everything.
type printer struct{ text, normalized []byte }

func (p *printer) discards() bool { return p == nil || len(p.text) > schema.MaxBytes }

func (p *printer) write(s string) {
	if !p.discards() {
		p.text, p.normalized = append(p.text, s...), append(p.normalized, s...)
	}
}

func (p *printer) writePart(part *printer) {
	if part != nil && !p.discards() {
		p.text = append(p.text, part.text...)
		p.normalized = append(p.normalized, part.normalized...)
	}
}

func (p *printer) writeString(prefix, s string) {
	if p.write(prefix); !p.discards() {
		p.text, p.normalized = appendString(p.text, s), appendString(p.normalized, s)
	}
}

func (p *printer) writeValue(prefix string, n node) {
	if p.write(prefix); !p.discards() {
		p.text, p.normalized = appendValue(p.text, n, false), appendValue(p.normalized, n, true)
	}
}

func (p *printer) writeDoc(n node) {
	if doc := n.get("doc"); doc.isString() {
		p.writeValue(`,"doc":`, doc)
	}
}

func (p *printer) writeProperties(properties []node) {
	if !p.discards() {
		p.text, p.normalized = appendMembers(p.text, properties, false), appendMembers(p.normalized, properties, true)
	}
}

func (p *printer) writeAliases(aliases []string) {
	if p.discards() || len(aliases) == 0 {
		return
	}
	p.write(`,"aliases":[`)
	for i, sorted := range slices.Sorted(slices.Values(aliases)) {
		p.text = appendString(jsonappend.Comma(p.text), aliases[i])
		p.normalized = appendString(jsonappend.Comma(p.normalized), sorted)
	}
	p.write("]")
}

func appendMembers(dst []byte, members []node, sorted bool) []byte {
	if sorted && len(members) > 1 {
		members = slices.Clone(members)
		slices.SortFunc(members, func(a, b node) int { return strings.Compare(a.key, b.key) })
	}
	for _, member := range members {
		dst = appendValue(append(appendString(jsonappend.Comma(dst), member.key), ':'), member, sorted)
	}
	return dst
}

func appendValue(dst []byte, n node, sorted bool) []byte {
	switch {
	case n.isString():
		return appendString(dst, n.text)
	case n.isObject():
		return append(appendMembers(append(dst, '{'), n.items, sorted), '}')
	case n.isArray():
		dst = append(dst, '[')
		for _, item := range n.items {
			dst = appendValue(jsonappend.Comma(dst), item, sorted)
		}
		return append(dst, ']')
	case n.isNumber() && strings.ContainsAny(n.raw, ".eE"):
		f, _ := strconv.ParseFloat(n.raw, 64) // a number that is out of range becomes infinite, as in Java
		return append(dst, formatDouble(f)...)
	case n.raw == "-0":
		return append(dst, '0')
	}
	return append(dst, n.raw...)
}

func appendString(dst []byte, s string) []byte {
	dst = append(dst, '"')
	for _, c := range []byte(s) {
		if c >= ' ' && c != '"' && c != '\\' {
			dst = append(dst, c)
		} else if i := strings.IndexByte("\"\\\b\f\n\r\t", c); i >= 0 {
			dst = append(dst, '\\', `"\bfnrt`[i])
		} else {
			dst = fmt.Appendf(dst, `\u%04X`, c)
		}
	}
	return append(dst, '"')
}

// formatDouble returns f as JSON, in the notation of Java's Double.toString.
func formatDouble(f float64) string {
	format := byte('f')
	switch size := math.Abs(f); {
	case math.IsNaN(f):
		return `"NaN"`
	case math.IsInf(f, 1):
		return `"Infinity"`
	case math.IsInf(f, -1):
		return `"-Infinity"`
	case size == math.SmallestNonzeroFloat64:
		return strconv.FormatFloat(f, 'E', 1, 64)
	case size != 0 && (size < 1e-3 || size >= 1e7):
		format = 'E'
	}
	digits, exponent, scientific := strings.Cut(strconv.FormatFloat(f, format, -1, 64), "E")
	if !strings.Contains(digits, ".") {
		digits += ".0"
	}
	if scientific {
		digits += "E" + strings.TrimPrefix(exponent[:1], "+") + strings.TrimLeft(exponent[1:], "0")
	}
	return digits
}

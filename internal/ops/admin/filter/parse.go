package filter

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/ops/admin/decode"
	"weir/internal/ops/cli/amount"
)

const (
	maxBytes      = 4096
	maxConditions = 100
	maxDepth      = 32
)

// Parse returns the filter for a text, and nil for a blank one. A mistake is an *Error.
//
//	or        = and { "or" and }
//	and       = not { "and" not }
//	not       = "not" not | "(" or ")" | path operator literal
//	path      = ( name | "[" quoted "]" ) { "." name | "[" ( index | quoted ) "]" }
//	operator  = "=" | "!=" | "<" | "<=" | ">" | ">=" | "contains"
//	literal   = quoted | number | "null" | word
func Parse(text string) (*Filter, error) {
	if len(text) > maxBytes {
		return nil, fmt.Errorf("the filter has %d bytes, and the limit is %d", len(text), maxBytes)
	}
	p := parser{scanner: scanner{text: text}, now: time.Now()}
	if p.skipSpace(); p.at == len(text) {
		return nil, nil
	}
	root, err := p.parseOr(0)
	if err != nil {
		return nil, err
	}
	if p.skipSpace(); p.at < len(text) {
		return nil, p.expected(`"and", "or" or the end (a value with spaces or symbols needs quotes)`)
	}
	return &Filter{root, p.conditions}, nil
}

type parser struct {
	scanner
	now        time.Time
	conditions []*condition
}

func (p *parser) parseOr(depth int) (predicate, error) {
	terms, err := p.parseList("or", depth, p.parseAnd)
	return func(r *decode.Record) bool {
		return slices.ContainsFunc(terms, func(term predicate) bool { return term(r) })
	}, err
}

func (p *parser) parseAnd(depth int) (predicate, error) {
	terms, err := p.parseList("and", depth, p.parseNot)
	return func(r *decode.Record) bool {
		return !slices.ContainsFunc(terms, func(term predicate) bool { return !term(r) })
	}, err
}

func (p *parser) parseList(separator string, depth int, parseTerm func(int) (predicate, error)) (terms []predicate, err error) {
	for more := true; more; more = p.keyword(separator) {
		term, err := parseTerm(depth)
		if err != nil {
			return nil, err
		}
		terms = append(terms, term)
	}
	return terms, nil
}

func (p *parser) parseNot(depth int) (predicate, error) {
	if p.skipSpace(); depth > maxDepth {
		return nil, p.errorAt(p.at, "the filter is nested more than %d levels deep", maxDepth)
	}
	switch {
	case p.keyword("not"):
		inner, err := p.parseNot(depth + 1)
		return func(r *decode.Record) bool { return !inner(r) }, err
	case p.take("("):
		inner, err := p.parseOr(depth + 1)
		if err == nil && !p.take(")") {
			err = p.expected(`"and", "or" or ")"`)
		}
		return inner, err
	}
	c := new(condition)
	if p.conditions = append(p.conditions, c); len(p.conditions) > maxConditions {
		return nil, p.errorAt(p.at, "the filter has more than %d conditions", maxConditions)
	}
	for _, parse := range []func(*condition) error{p.parsePath, p.parseOperator, p.parseLiteral} {
		p.skipSpace()
		if err := parse(c); err != nil {
			return nil, err
		}
	}
	return c.match, nil
}

func nameStep(name string) step { return step{name: decode.AppendString(nil, name)} }

func (p *parser) parsePath(c *condition) error {
	start := p.at
	p.take(".") // as in jq: a field of the value, whatever its name
	first := p.word(isNamePart)
	switch c.root = p.text[start:p.at]; c.root {
	case "key", "value", "partition", "offset", "timestamp":
	case "headers":
		return p.parseHeaderName(c)
	default:
		if c.root = "value"; first != "" {
			c.path = append(c.path, nameStep(first))
		} else if !strings.HasPrefix(p.text[p.at:], "[") {
			return p.expected("the name of a field")
		}
	}
	for {
		var next step
		var err error
		switch {
		case p.take("."):
			name := p.word(isNamePart)
			if next = nameStep(name); name == "" {
				return p.expected("the name of a field")
			}
		case p.take("["):
			if next, _, err = p.parseBrackets(); err != nil {
				return err
			}
		case len(c.path) > 0 && c.root != "key" && c.root != "value":
			return p.errorAt(start, "the record's %[1]s has no fields; write value.%[1]s for a field of that name", c.root)
		default:
			return nil
		}
		c.path = append(c.path, next)
	}
}

// parseHeaderName takes dots as part of the name, since a header has no fields.
func (p *parser) parseHeaderName(c *condition) (err error) {
	start := p.at
	if p.take("[") {
		var s step
		if s, c.header, err = p.parseBrackets(); err != nil || s.name != nil {
			return err
		}
	} else if p.take(".") {
		c.header = p.word(func(c rune) bool { return c == '.' || isNamePart(c) })
	}
	if c.header == "" {
		return p.errorAt(start, `name a header, as in headers.source or headers["trace id"]`)
	}
	return nil
}

func (p *parser) parseBrackets() (s step, name string, err error) {
	name, found, err := p.quoted()
	if err != nil {
		return s, "", err
	}
	if start := p.at; found {
		s = nameStep(name)
	} else if s.index, err = strconv.Atoi(p.word(func(c rune) bool { return c >= '0' && c <= '9' })); err != nil {
		p.at = start
		return s, "", p.expected("an index or a name in quotes")
	}
	if !p.take("]") {
		return s, "", p.expected(`"]"`)
	}
	return s, name, nil
}

func (p *parser) parseOperator(c *condition) error {
	for _, spelling := range [][2]string{{"==", "="}, {"=", "="}, {"!=", "!="}, {"<>", "!="}, {"<=", "<="}, {">=", ">="}, {"<", "<"}, {">", ">"}} {
		if c.operator = spelling[1]; p.take(spelling[0]) {
			return nil
		}
	}
	if c.operator = "contains"; !p.keyword("contains") {
		return p.expected("=, !=, <, <=, >, >= or contains")
	}
	return nil
}

func (p *parser) parseLiteral(c *condition) error {
	start := p.at
	text, quoted, err := p.quoted()
	if err != nil {
		return err
	}
	if !quoted {
		if text = p.word(isValuePart); text == "" {
			return p.expected("a value")
		}
	}
	if c.root == "timestamp" {
		t, err := amount.Time(text, p.now)
		if err != nil {
			return p.errorAt(start, "%v; write value.timestamp for a field of that name", err)
		}
		text = strconv.FormatInt(t.UnixMilli(), 10)
	}
	c.text, c.quoted, c.isNull = []byte(text), quoted, !quoted && text == "null"
	c.number, c.isNumber = parseDecimal(c.text)
	for _, layout := range timeLayouts {
		if t, err := time.Parse(layout, text); err == nil {
			c.time, c.layout = t, layout
		}
	}
	ordered := c.operator[0] == '<' || c.operator[0] == '>'
	switch {
	case c.isNull && c.operator != "=" && c.operator != "!=":
		return p.errorAt(start, "null goes only with = and !=")
	case (c.root == "partition" || c.root == "offset") && !c.isNumber:
		return p.errorAt(start, "the record's %[1]s is a number; write value.%[1]s for a field of that name", c.root)
	case ordered && !quoted && !c.isNumber: // such as 1O0, or another field
		return p.errorAt(start, "%.30q is not a number; put it in quotes to compare text", text)
	}
	return nil
}

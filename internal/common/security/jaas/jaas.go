// Package jaas parses JAAS login configurations: the value of sasl.jaas.config, and the file that
// -Djava.security.auth.login.config names. Any word of the input may be part of a password, so errors give a line and a cause
// and never quote the input.
package jaas

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Module is one login module with its options. The control flag is checked and dropped: Kafka's modules ignore it.
type Module struct {
	Class   string
	Options map[string]string
	// Line is where the module begins, from 1.
	Line int
}

// Parse reads the modules in a value of sasl.jaas.config. As in Kafka, ${…} is not expanded there.
func Parse(text string) ([]Module, error) {
	p := newParser(text)
	var modules []Module
	for p.kind != tokenEnd {
		m, err := p.module()
		if err != nil {
			return nil, err
		}
		modules = append(modules, m)
	}
	if modules == nil {
		return nil, errors.New("no login module is specified")
	}
	return modules, nil
}

// ParseFile reads the sections of a JAAS file, and replaces ${name} in option values with that property.
func ParseFile(text string, properties map[string]string) (map[string][]Module, error) {
	p := newParser(text)
	p.expand = func(value string) (string, error) { return expand(value, properties) }
	sections := map[string][]Module{}
	for p.kind != tokenEnd {
		line := p.line
		name, modules, err := p.section()
		if err != nil {
			return nil, err
		}
		if _, exists := sections[name]; exists {
			return nil, fmt.Errorf("line %d: an earlier section has the same name", line)
		}
		sections[name] = modules
	}
	return sections, nil
}

type parser struct {
	scanner
	expand func(string) (string, error)
}

func newParser(text string) *parser {
	p := &parser{
		scanner: scanner{rest: strings.TrimPrefix(text, "\ufeff"), line: 1},
		expand:  func(value string) (string, error) { return value, nil },
	}
	p.advance()
	return p
}

// take consumes a token of the given kind, and otherwise reports that what was expected.
func (p *parser) take(kind tokenKind, what string) (string, error) {
	switch p.kind {
	case kind:
		text := p.text
		p.advance()
		return text, nil
	case tokenInvalid:
		return "", fmt.Errorf("line %d: %s", p.line, p.text)
	case tokenEnd:
		return "", fmt.Errorf("line %d: expected %s, but the text ends", p.line, what)
	default:
		return "", fmt.Errorf("line %d: expected %s", p.line, what)
	}
}

func (p *parser) section() (name string, modules []Module, err error) {
	if name, err = p.take(tokenText, "a section name such as KafkaServer"); err != nil {
		return "", nil, err
	}
	if _, err := p.take('{', "'{' after the section name"); err != nil {
		return "", nil, err
	}
	for p.kind == tokenText {
		m, err := p.module()
		if err != nil {
			return "", nil, err
		}
		modules = append(modules, m)
	}
	if _, err := p.take('}', "a login module or '}'"); err != nil {
		return "", nil, err
	}
	_, err = p.take(';', "';' after '}'")
	return name, modules, err
}

func (p *parser) module() (m Module, err error) {
	m = Module{Options: map[string]string{}, Line: p.line}
	if m.Class, err = p.take(tokenText, "the class of a login module"); err != nil {
		return Module{}, err
	}
	const flags = "a control flag (required, requisite, sufficient or optional) after the class of the login module"
	line := p.line
	flag, err := p.take(tokenText, flags)
	if err != nil {
		return Module{}, err
	}
	if !slices.Contains([]string{"required", "requisite", "sufficient", "optional"}, strings.ToLower(flag)) {
		return Module{}, fmt.Errorf("line %d: expected %s", line, flags)
	}
	for p.kind == tokenText {
		if err := p.option(m.Options); err != nil {
			return Module{}, err
		}
	}
	_, err = p.take(';', "an option, or ';' after the last option")
	return m, err
}

func (p *parser) option(options map[string]string) error {
	name := p.text
	p.advance()
	if _, err := p.take('=', "'=' after an option name (quote values that contain spaces, and end each module with ';')"); err != nil {
		return err
	}
	line := p.line
	value, err := p.take(tokenText, "a value after '='")
	if err != nil {
		return err
	}
	if options[name], err = p.expand(value); err != nil {
		return fmt.Errorf("line %d: %w", line, err)
	}
	return nil
}

package names

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// KerberosRules is a parsed sasl.kerberos.principal.to.local.rules. It is safe for concurrent use.
type KerberosRules struct{ rules []rule }

var errKerberosSyntax = errors.New("expected DEFAULT or RULE:[n:format](filter)s/pattern/replacement/g/[LU]")

// ParseKerberosRules reads comma-separated rules, each DEFAULT or RULE:[n:format](filter)s/pattern/replacement/g/[LU].
// DEFAULT applies to principals of defaultRealm.
func ParseKerberosRules(text, defaultRealm string) (*KerberosRules, error) {
	out := &KerberosRules{}
	if strings.TrimSpace(text) == "" {
		return out, nil
	}
	for item := range strings.SplitSeq(text, ",") {
		item = strings.TrimSpace(item)
		if item == "DEFAULT" {
			out.rules = append(out.rules, rule{stripRealm(defaultRealm)})
			continue
		}
		r, err := scanKerberosRule(&scanner{rest: item})
		if err != nil {
			return nil, fmt.Errorf("invalid rule %q: %w", item, err)
		}
		out.rules = append(out.rules, r)
	}
	return out, nil
}

// scanKerberosRule turns each clause into a step. Only the first clause is required.
func scanKerberosRule(s *scanner) (rule, error) {
	if !s.accept("RULE:[") {
		return nil, errKerberosSyntax
	}
	count, err := strconv.ParseUint(s.until(":"), 10, 63)
	format := s.until("]")
	if err != nil || s.broken {
		return nil, errKerberosSyntax
	}
	layout, err := parseLayout(format, count)
	if err != nil {
		return nil, err
	}
	steps := rule{arrange(count, layout)}
	if s.accept("(") {
		re, err := compileRegex(s.until(")"))
		if err != nil {
			return nil, err
		}
		steps = append(steps, requireMatch(re))
	}
	if s.accept("s/") {
		re, err := compileRegex(s.until("/"))
		if err != nil {
			return nil, err
		}
		with, err := re.parseTemplate(s.until("/"), false)
		if err != nil {
			return nil, err
		}
		steps = append(steps, substitute(re, with, s.accept("g")))
	}
	s.accept("/")
	steps = append(steps, s.caseStep())
	if s.broken || s.rest != "" {
		return nil, errKerberosSyntax
	}
	return steps, nil
}

// parseLayout reads a format, in which $n stands for a field of the principal.
func parseLayout(format string, count uint64) (template, error) {
	chunks := strings.Split(format, "$")
	layout := template{{chunks[0], noGroup}}
	for _, chunk := range chunks[1:] {
		text := strings.TrimLeft(chunk, "0123456789")
		n, err := strconv.Atoi(strings.TrimSuffix(chunk, text))
		if err != nil || uint64(n) > count {
			return nil, fmt.Errorf("$ in the format must be followed by a number from 0 to %d", count)
		}
		layout[len(layout)-1].group = n
		layout = append(layout, piece{text, noGroup})
	}
	return layout, nil
}

// fields returns the realm of a principal followed by its components, as a format numbers them.
func fields(principal string) []string {
	components, realm, _ := strings.Cut(principal, "@")
	return append([]string{realm}, strings.Split(components, "/")...)
}

// stripRealm reduces a principal of one realm to its first component.
func stripRealm(realm string) step {
	return func(principal string) (string, error) {
		if f := fields(principal); f[0] == realm {
			return f[1], nil
		}
		return "", errNoMatch
	}
}

// arrange fills a layout with the fields of a principal that has count components.
func arrange(count uint64, layout template) step {
	return func(principal string) (string, error) {
		f := fields(principal)
		if uint64(len(f)-1) != count {
			return "", errNoMatch
		}
		var name []byte
		for _, p := range layout {
			if name = append(name, p.text...); p.group != noGroup {
				name = append(name, f[p.group]...)
			}
			if len(name) > maxName {
				return "", errTooLong
			}
		}
		return string(name), nil
	}
}

// Apply returns the short name of service[/host]@REALM by the first rule that applies. A name without a realm is returned as it is.
func (r *KerberosRules) Apply(name string) (string, error) {
	const key, separators, maxComponents = "sasl.kerberos.principal.to.local.rules", "/@", 2
	if len(name) > maxName {
		return "", errTooLong
	}
	if !strings.Contains(name, "@") {
		return name, nil
	}
	if f := fields(name); len(f)-1 > maxComponents || strings.ContainsAny(f[0], separators) {
		return "", fmt.Errorf("malformed Kerberos name %q", name)
	}
	short, err := applyFirst(r.rules, name)
	if err == errNoMatch {
		return "", fmt.Errorf("no rule of %s applies to %q", key, name)
	}
	if strings.ContainsAny(short, separators) {
		return "", fmt.Errorf("%s turn %q into %q, which still has / or @", key, name, short)
	}
	return short, err
}

package names

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// KerberosRules is a parsed sasl.kerberos.principal.to.local.rules. It is safe for concurrent use.
type KerberosRules struct {
	defaultRealm string
	rules        []kerberosRule
}

type kerberosRule struct {
	isDefault   bool
	components  int
	format      template // group 0 is the realm, 1 the service, 2 the host
	filter      *regex   // may be nil
	from        *regex   // may be nil
	replacement template
	all         bool
	caseFlag    string
}

var (
	kerberosSyntax = regexp.MustCompile(`^RULE:\[(\d+):([^\]]*)\](\(([^)]*)\))?(s/([^/]*)/([^/]*)/(g)?)?/?([LU])?$`)
	kerberosName   = regexp.MustCompile(`^([^/@]*)(/[^/@]*)?@([^/@]*)$`)
)

// ParseKerberosRules reads comma-separated rules, each DEFAULT or RULE:[n:format](filter)s/pattern/replacement/g/[LU].
// DEFAULT applies to principals of defaultRealm.
func ParseKerberosRules(text, defaultRealm string) (*KerberosRules, error) {
	out := &KerberosRules{defaultRealm: defaultRealm}
	if strings.TrimSpace(text) == "" {
		return out, nil
	}
	for one := range strings.SplitSeq(text, ",") {
		one = strings.TrimSpace(one)
		rule, err := parseKerberosRule(one)
		if err != nil {
			return nil, fmt.Errorf("invalid rule %q: %w", one, err)
		}
		out.rules = append(out.rules, rule)
	}
	return out, nil
}

func parseKerberosRule(text string) (rule kerberosRule, err error) {
	if text == "DEFAULT" {
		return kerberosRule{isDefault: true}, nil
	}
	m := kerberosSyntax.FindStringSubmatch(text)
	if m == nil {
		return rule, errors.New("expected DEFAULT or RULE:[n:format](filter)s/pattern/replacement/g/[LU]")
	}
	rule.all, rule.caseFlag = m[8] != "", m[9]
	if rule.components, err = strconv.Atoi(m[1]); err != nil {
		return rule, err
	}
	if rule.format, err = parseFormat(m[2], rule.components); err != nil {
		return rule, err
	}
	if m[3] != "" {
		if rule.filter, err = compileRegex(m[4]); err != nil {
			return rule, err
		}
	}
	if m[5] != "" {
		if rule.from, err = compileRegex(m[6]); err != nil {
			return rule, err
		}
		rule.replacement, err = rule.from.parseTemplate(m[7], false)
	}
	return rule, err
}

func parseFormat(text string, components int) (template, error) {
	var out template
	for {
		before, after, found := strings.Cut(text, "$")
		if !found {
			return append(out, piece{before, noGroup}), nil
		}
		text = strings.TrimLeft(after, "0123456789")
		n, err := strconv.Atoi(after[:len(after)-len(text)])
		if err != nil || n > components {
			return nil, fmt.Errorf("$ in the format must be followed by a number from 0 to %d", components)
		}
		out = append(out, piece{before, n})
	}
}

// Apply returns the short name of service[/host]@REALM by the first rule that applies. A name without a realm is returned as it is.
func (r *KerberosRules) Apply(name string) (string, error) {
	if len(name) > maxName {
		return "", errTooLong
	}
	if !strings.Contains(name, "@") {
		return name, nil
	}
	m := kerberosName.FindStringSubmatch(name)
	if m == nil {
		return "", fmt.Errorf("malformed Kerberos name %q", name)
	}
	parts := []string{m[3], m[1]}
	if m[2] != "" {
		parts = append(parts, m[2][1:])
	}
	for _, rule := range r.rules {
		short, applies, err := rule.apply(parts, r.defaultRealm)
		switch {
		case err != nil:
			return "", err
		case !applies:
			continue
		case strings.ContainsAny(short, "/@"):
			return "", fmt.Errorf("sasl.kerberos.principal.to.local.rules turn %q into %q, which still has / or @", name, short)
		}
		return changeCase(short, rule.caseFlag), nil
	}
	return "", fmt.Errorf("no rule of sasl.kerberos.principal.to.local.rules applies to %q", name)
}

func (r kerberosRule) apply(parts []string, defaultRealm string) (short string, applies bool, err error) {
	if r.isDefault {
		return parts[1], parts[0] == defaultRealm, nil
	}
	if r.components != len(parts)-1 {
		return "", false, nil
	}
	var formatted strings.Builder
	for _, p := range r.format {
		formatted.WriteString(p.text)
		if p.group != noGroup {
			formatted.WriteString(parts[p.group])
		}
		if formatted.Len() > maxName {
			return "", false, errTooLong
		}
	}
	short = formatted.String()
	if r.filter != nil {
		if matches, err := r.filter.matches(short); !matches {
			return "", false, err
		}
	}
	if r.from != nil {
		short, err = r.from.replace(short, r.replacement, r.all)
	}
	return short, true, err
}

package names

import (
	"crypto/x509"
	"fmt"
	"regexp"
	"strings"

	"weir/internal/security/principal"
)

// CertificateRules is a parsed ssl.principal.mapping.rules. It is safe for concurrent use.
type CertificateRules struct{ rules []certificateRule }

type certificateRule struct {
	pattern     *regex // nil for DEFAULT
	replacement template
	caseFlag    string
}

// certificateSyntax matches one rule, which may be empty, and its comma. Commas in the pattern and the replacement do not end it.
var certificateSyntax = regexp.MustCompile(`^\s*(?:(DEFAULT)|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))?\s*(?:,|$)`)

// ParseCertificateRules reads comma-separated rules, each DEFAULT or RULE:pattern/replacement/[LU].
func ParseCertificateRules(text string) (*CertificateRules, error) {
	out := &CertificateRules{}
	for text != "" {
		m := certificateSyntax.FindStringSubmatch(text)
		if m == nil {
			return nil, fmt.Errorf("invalid rule at %q: expected DEFAULT or RULE:pattern/replacement/[LU]", text)
		}
		text = text[len(m[0]):]
		if m[1] != "" {
			out.rules = append(out.rules, certificateRule{})
		} else if strings.Contains(m[0], "RULE:") {
			re, err := compileRegex(m[2])
			if err != nil {
				return nil, err
			}
			replacement, err := re.parseTemplate(m[3], re.whole.NumSubexp() > 0)
			if err != nil {
				return nil, err
			}
			out.rules = append(out.rules, certificateRule{pattern: re, replacement: replacement, caseFlag: m[4]})
		}
	}
	return out, nil
}

// Principal returns the user that a verified certificate stands for.
func (r *CertificateRules) Principal(cert *x509.Certificate) (principal.Principal, error) {
	subject, err := Subject(cert.RawSubject)
	if err != nil {
		return principal.Principal{}, err
	}
	name, err := r.Apply(subject)
	if err != nil {
		return principal.Principal{}, err
	}
	return principal.User(name), nil
}

// Apply returns the result of the first rule that matches the whole subject.
func (r *CertificateRules) Apply(subject string) (string, error) {
	for _, rule := range r.rules {
		if rule.pattern == nil {
			return subject, nil
		}
		matches, err := rule.pattern.matches(subject)
		if err != nil {
			return "", err
		}
		if matches {
			name, err := rule.pattern.replace(subject, rule.replacement, true)
			return changeCase(name, rule.caseFlag), err
		}
	}
	return "", fmt.Errorf("no rule of ssl.principal.mapping.rules applies to %q", subject)
}

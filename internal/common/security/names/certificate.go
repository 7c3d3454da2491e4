package names

import (
	"crypto/x509"
	"fmt"
	"strings"

	"weir/internal/common/security/principal"
)

// CertificateRules is a parsed ssl.principal.mapping.rules. It is safe for concurrent use.
type CertificateRules struct{ rules []rule }

// ParseCertificateRules reads comma-separated rules, each DEFAULT or RULE:pattern/replacement/[LU]. Empty rules are skipped,
// and a comma in a pattern or replacement is text.
func ParseCertificateRules(text string) (*CertificateRules, error) {
	const space = " \t\n\f\r"
	out, s := &CertificateRules{}, &scanner{rest: text}
	for {
		start := strings.TrimLeft(s.rest, space+",")
		if s.rest = start; start == "" {
			return out, nil
		}
		var r rule // DEFAULT has no steps
		var err error
		if s.accept("RULE:") {
			r, err = scanCertificateRule(s)
		} else if !s.accept("DEFAULT") {
			s.broken = true
		}
		if s.rest = strings.TrimLeft(s.rest, space); s.broken || s.rest != "" && !s.accept(",") {
			return nil, fmt.Errorf("invalid rule at %q: expected DEFAULT or RULE:pattern/replacement/[LU]", start)
		}
		if err != nil {
			return nil, err
		}
		out.rules = append(out.rules, r)
	}
}

func scanCertificateRule(s *scanner) (rule, error) {
	pattern, replacement, changeCase := s.untilUnescapedSlash(), s.untilUnescapedSlash(), s.caseStep()
	re, err := compileRegex(pattern)
	if err != nil {
		return nil, err
	}
	with, err := re.parseTemplate(replacement, re.whole.NumSubexp() > 0)
	return rule{requireMatch(re), substitute(re, with, true), changeCase}, err
}

// untilUnescapedSlash is until for a slash. Escapes stay in the text, and cannot continue a line.
func (s *scanner) untilUnescapedSlash() string {
	text := s.rest
	for i := 0; i < len(text) && !strings.HasPrefix(text[i:], "\\\n"); i++ {
		switch text[i] {
		case '\\':
			i++
		case '/':
			s.rest = text[i+1:]
			return text[:i]
		}
	}
	s.broken = true
	return ""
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
	name, err := applyFirst(r.rules, subject)
	if err == errNoMatch {
		return "", fmt.Errorf("no rule of ssl.principal.mapping.rules applies to %q", subject)
	}
	return name, err
}

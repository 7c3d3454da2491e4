package names

import (
	"errors"
	"strings"

	"golang.org/x/text/cases"
	"golang.org/x/text/language"
)

// Both kinds of rules compile to the same form: a rule is a list of steps, each of which gets the result of the one before.
type (
	rule []step
	step func(name string) (string, error)
)

// errNoMatch from a step passes the name on to the next rule. Any other error refuses the name.
var errNoMatch = errors.New("no match")

// applyFirst returns the result of the first rule that runs to its end, or errNoMatch.
func applyFirst(rules []rule, name string) (string, error) {
	for _, r := range rules {
		result, err := name, error(nil)
		for i := 0; i < len(r) && err == nil; i++ {
			result, err = r[i](result)
		}
		if err == nil {
			return result, nil
		}
		if err != errNoMatch {
			return "", err
		}
	}
	return "", errNoMatch
}

func requireMatch(re *regex) step {
	return func(name string) (string, error) {
		matches, err := re.matches(name)
		if err == nil && !matches {
			err = errNoMatch
		}
		return name, err
	}
}

func substitute(re *regex, with template, all bool) step {
	return func(name string) (string, error) { return re.replace(name, with, all) }
}

// scanner reads rules from left to right. Once a delimiter is missing, broken stays set.
type scanner struct {
	rest   string
	broken bool
}

// accept consumes token if it is next.
func (s *scanner) accept(token string) (found bool) {
	s.rest, found = strings.CutPrefix(s.rest, token)
	return found
}

// until consumes the next delimiter, and returns the text before it.
func (s *scanner) until(delimiter string) string {
	text, rest, found := strings.Cut(s.rest, delimiter)
	s.rest, s.broken = rest, s.broken || !found
	return text
}

// caseStep consumes an optional L or U.
func (s *scanner) caseStep() step {
	convert := func(name string) string { return name }
	if s.accept("L") {
		convert = toLower
	} else if s.accept("U") {
		convert = toUpper
	}
	return func(name string) (string, error) { return convert(name), nil }
}

// toLower and toUpper use Unicode's full mappings, as Java does. strings.ToLower would turn admİn into admin.
func toLower(name string) string { return cases.Lower(language.English).String(name) }
func toUpper(name string) string { return cases.Upper(language.English).String(name) }

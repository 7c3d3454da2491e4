package jsonschema

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"

	"weir/internal/addon/registry/schema"
)

const maxPatternBytes = 8192

// pattern is a regular expression in JavaScript's syntax. One that Go cannot run, such as a lookahead, is compared by
// its text, and records are matched against it by backtracking.
type pattern struct {
	text     string
	compiled *regexp.Regexp // nil if Go cannot run it
	size     int            // in instructions, roughly

	getBacktracker func() *backtracker // is set if Go cannot run it
}

func (p *pattern) String() string { return p.text }

// MatchString reports whether s is known to match.
func (p *pattern) MatchString(s string) bool { return p.compiled != nil && p.compiled.MatchString(s) }

// isRunnable reports whether records can be matched against it.
func (p *pattern) isRunnable() bool { return p.compiled != nil || p.getBacktracker() != nil }

// cost returns the most steps that matching s can take.
func (p *pattern) cost(s string) int { return 1 + p.size*len(s)/64 }

func (p *pattern) compile(steps *budget) error {
	if len(p.text) > maxPatternBytes {
		return fmt.Errorf("%w: a pattern has more than %d bytes", schema.ErrLimit, maxPatternBytes)
	}
	// The parser expands Unicode classes, and walks through every range that ignores case.
	cost := 4*len(p.text) + 500*strings.Count(strings.ToLower(p.text), `\p`)
	text, flags := translatePattern(p.text)
	if flags {
		cost += 10_000 * strings.Count(text, "-")
	}
	if !steps.spend(cost) {
		return errTooLarge
	}
	tree, err := syntax.Parse(text, syntax.Perl)
	if bad, ok := errors.AsType[*syntax.Error](err); ok {
		if bad.Code == syntax.ErrMissingParen || bad.Code == syntax.ErrUnexpectedParen || bad.Code == syntax.ErrTrailingBackslash {
			return fmt.Errorf("invalid pattern %q: %s", clip(p.text), bad.Code)
		}
		p.getBacktracker = deferBacktracker(p.text)
		return nil // JavaScript allows some of what causes each other error
	}
	p.size = programSize(tree)
	if !steps.spend(4 * p.size) {
		return errTooLarge
	}
	p.compiled, err = regexp.Compile(text)
	return err
}

// spaceClasses holds JavaScript's \s and \S. Go's know only ASCII.
var spaceClasses = map[string]string{
	`\s`: `\t-\r\x{feff}\pZ`,
	`\S`: `\x00-\x08\x0e-\x1f!-\x9f\xa1-\x{167f}\x{1681}-\x{1fff}\x{200b}-\x{2027}\x{202a}-\x{202e}\x{2030}-\x{205e}` +
		`\x{2060}-\x{2fff}\x{3001}-\x{fefe}\x{ff00}-\x{10ffff}`,
}

// translatePattern rewrites what Go spells differently, and reports whether the pattern sets flags.
func translatePattern(text string) (translated string, flags bool) {
	var out strings.Builder
	for inClass := false; text != ""; {
		token := text[:1]
		if token == `\` && len(text) > 1 {
			token = text[:2]
		}
		text = text[len(token):]
		switch {
		case token == `\u` && strings.HasPrefix(text, "{"):
			token = `\x`
		case token == `\u` && len(text) >= 4:
			token, text = `\x{`+text[:4]+`}`, text[4:]
		case spaceClasses[token] != "" && inClass:
			token = spaceClasses[token]
		case spaceClasses[token] != "":
			token = "[" + spaceClasses[token] + "]"
		case token == "." && !inClass && !flags:
			token = `[^\n\r\x{2028}\x{2029}]`
		case token == "[" && inClass:
			token = `\[`
		case token == "[", token == "]":
			inClass = token == "["
		case token == "(" && len(text) > 1 && text[0] == '?':
			flags = flags || strings.Contains("imsU", text[1:2])
		}
		out.WriteString(token)
	}
	return out.String(), flags
}

func programSize(tree *syntax.Regexp) int {
	size := 1 + len(tree.Rune)
	if tree.Op == syntax.OpCharClass {
		size = 1 + len(tree.Rune)/32
	}
	for _, sub := range tree.Sub {
		size += programSize(sub)
	}
	return size * max(1, tree.Min, tree.Max)
}

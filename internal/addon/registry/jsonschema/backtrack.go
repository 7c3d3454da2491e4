package jsonschema

import (
	"regexp"
	"regexp/syntax"
	"strings"
	// lint: a parsed schema is shared, and compiles such a pattern only when a record needs it
	"sync"
	"time"

	"github.com/dlclark/regexp2/v2"

	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/lazy"
)

// The bounds of one match by backtracking.
const (
	maxBacktrackTime  = time.Second
	maxBacktrackSlots = 1 << 21
)

// backtracker runs a pattern that Go cannot: one with a lookaround, a backreference or a count above 1,000.
type backtracker struct {
	exact *regexp2.Regexp
	// loose matches all that exact does, and more. Backtracking is slowest for a mismatch, and this finds most of
	// them in linear time. It is nil if Go cannot run that either.
	loose *pattern
}

var (
	// foreignEscape finds what other dialects define, and JavaScript without the flag u takes for a plain letter.
	foreignEscape = lazy.Regexp(`(^|[^\\])(\\\\)*\\([^\W\d_bBcdDfknrsStuvwWx]|u\{)`)

	lookaround    = lazy.Regexp(`^\(\?<?[=!]`)
	backreference = lazy.Regexp(`^\\([1-9]\d*|k<[^>]*>)`)
	repeatCount   = lazy.Regexp(`^\{(\d+)(,\d*)?\}`)
)

// deferBacktracker returns a function that compiles the pattern once, and returns nil if it is not JavaScript's.
// Only records need it, so a registration does not pay for it.
func deferBacktracker(text string) func() *backtracker {
	return sync.OnceValue(func() *backtracker {
		stack := regexp2.OptionMaxBacktrackingStackSize(maxBacktrackSlots)
		nesting := regexp2.OptionMaxNestingDepth(schema.MaxDepth)
		exact, err := regexp2.Compile(text, regexp2.ECMAScript|regexp2.Unicode, stack, nesting)
		if err != nil && !foreignEscape().MatchString(text) { // the flag u forbids needless escapes, such as \_
			exact, err = regexp2.Compile(text, regexp2.ECMAScript, stack, nesting)
		}
		if err != nil {
			return nil
		}
		exact.MatchTimeout = maxBacktrackTime
		return &backtracker{exact: exact, loose: compileLoosened(text)}
	})
}

// compileLoosened returns nil unless Go can run the pattern once it is loosened.
func compileLoosened(text string) *pattern {
	text, _ = translatePattern(loosenPattern(text))
	tree, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return nil
	}
	compiled, err := regexp.Compile(text)
	if err != nil {
		return nil
	}
	return &pattern{text: text, compiled: compiled, size: programSize(tree)}
}

// loosenPattern drops the lookarounds and the limits of counts, and lets a backreference match any text.
func loosenPattern(text string) string {
	var out strings.Builder
	dropped := 0 // the open groups in a lookaround, with itself
	for text != "" {
		token := cutToken(text)
		kept := token
		switch {
		case dropped == 0 && lookaround().MatchString(text):
			kept, dropped = "(?:)", 1
		case dropped > 0:
			kept = ""
			dropped += measureNesting(token)
		case token == "[]", token == "[^]", backreference().MatchString(token):
			kept = `(?:[\x00-\x{10ffff}]*)`
		case token[0] == '{' && len(token) > 1 && token[1] == '0':
			kept = "*"
		case token[0] == '{' && len(token) > 1:
			kept = "+"
		}
		out.WriteString(kept)
		text = text[len(token):]
	}
	return out.String()
}

func measureNesting(token string) int {
	switch token {
	case "(":
		return 1
	case ")":
		return -1
	}
	return 0
}

// cutToken returns the class, escape, count or byte that a pattern begins with.
func cutToken(text string) string {
	switch {
	case text[0] == '[':
		for i := 1; i < len(text); i++ {
			switch text[i] {
			case ']':
				return text[:i+1]
			case '\\':
				i++
			}
		}
	case strings.HasPrefix(text, `\u{`):
		return text[:3] // its digits are no count
	case backreference().MatchString(text):
		return backreference().FindString(text)
	case text[0] == '\\':
		return text[:min(2, len(text))]
	case repeatCount().MatchString(text):
		return repeatCount().FindString(text)
	}
	return text[:1]
}

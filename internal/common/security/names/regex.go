package names

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
	"unicode/utf8"

	"weir/internal/common/base/pattern"
)

// maxName bounds the bytes of a name that rules are applied to, and of each result.
const maxName = 8192

var errTooLong = fmt.Errorf("the name is longer than %d bytes", maxName)

// regex is a Java regular expression. What Go would match differently is refused: in the expression at start, in a name at login.
type regex struct {
	whole *regexp.Regexp
	// first and next find the expression as group 1. next skips one character, which is the context for ^ and \b.
	first    *regexp.Regexp
	next     *regexp.Regexp
	folds    bool // has (?i), which Java applies to ASCII only
	boundary bool // has \b, for which Java counts all letters
}

var (
	posixClass = regexp.MustCompile(`^\\([pP])\{(Lower|Upper|ASCII|Alpha|Digit|Alnum|Punct|Graph|Print|Blank|Cntrl|XDigit|Space)\}`)
	flagGroup  = regexp.MustCompile(`^\(\?([a-zA-Z-]+)[:)]`)
)

func compileRegex(java string) (*regex, error) {
	r := &regex{}
	if err := r.compile(java); err != nil {
		return nil, fmt.Errorf("regular expression %q: %w (Weir supports RE2 syntax: no lookaround, backreferences or possessive quantifiers)",
			java, err)
	}
	return r, nil
}

func (r *regex) compile(java string) error {
	if len(java) > pattern.MaxLength {
		return pattern.ErrTooLong
	}
	text, err := r.translate(java)
	if err != nil {
		return err
	}
	if r.folds && (!isASCII(java) || strings.Contains(text, `\p`) || strings.Contains(text, `\P`) || strings.Contains(text, `\x`)) {
		return errors.New("(?i) is supported only with ASCII characters")
	}
	if r.whole, err = pattern.Compile(text); err != nil {
		return err
	}
	if r.first, err = regexp.Compile(`(` + text + `)`); err != nil {
		return err
	}
	r.next, err = regexp.Compile(`\A(?s:..*?)(` + text + `)`)
	return err
}

// translate rewrites Java's ASCII classes, and refuses syntax that Go accepts with another meaning.
func (r *regex) translate(rest string) (string, error) {
	var out strings.Builder
	inClass := false
	for rest != "" {
		n, replacement := 1, ""
		switch {
		case rest[0] == '\\':
			var err error
			if n, replacement, err = r.translateEscape(rest, inClass); err != nil {
				return "", err
			}
		case inClass && (rest[0] == '[' || strings.HasPrefix(rest, "&&")):
			return "", errors.New("nested or intersected character classes are not supported")
		case inClass:
			inClass = rest[0] != ']'
		case rest[0] == '[':
			inClass = true
			n = len(rest) - len(strings.TrimPrefix(strings.TrimPrefix(rest[1:], "^"), "]")) // a leading ] is literal
		case rest[0] == '(':
			if m := flagGroup.FindStringSubmatch(rest); m != nil {
				if strings.Trim(m[1], "ims-") != "" {
					return "", fmt.Errorf("the flags %q are not supported", m[1])
				}
				r.folds = r.folds || strings.Contains(m[1], "i")
			}
		}
		if replacement == "" {
			replacement = rest[:n]
		}
		out.WriteString(replacement)
		rest = rest[n:]
	}
	return out.String(), nil
}

// translateEscape returns the length of the escape that text begins with, and its replacement if it needs one.
func (r *regex) translateEscape(text string, inClass bool) (n int, replacement string, err error) {
	if m := posixClass.FindStringSubmatch(text); m != nil {
		class := "[:" + strings.ToLower(m[2]) + ":]"
		if m[1] == "P" {
			class = "[:^" + class[2:]
		}
		if !inClass {
			class = "[" + class + "]"
		}
		return len(m[0]), class, nil
	}
	if len(text) < 2 {
		return 0, "", &syntax.Error{Code: syntax.ErrTrailingBackslash}
	}
	switch c := text[1]; {
	case c == 'Q' && !inClass:
		quoted, rest, _ := strings.Cut(text[2:], `\E`)
		return len(text) - len(rest), `\Q` + quoted + `\E`, nil
	case c >= '0' && c <= '9', c == 'v':
		return 0, "", fmt.Errorf("%s is not supported", text[:2])
	case c == 'b', c == 'B':
		r.boundary = true
	}
	return 2, "", nil
}

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })
}

// check refuses a name on which Go and Java could disagree.
func (r *regex) check(name string) error {
	switch {
	case len(name) > maxName:
		return errTooLong
	case strings.ContainsAny(name, "\n\v\r\u0085\u2028\u2029"):
		return errors.New("rules cannot be applied to a name with a line break")
	case r.folds && strings.ContainsAny(name, "\u017f\u212a"):
		return errors.New("a rule with (?i) cannot be applied to a name with U+017F or U+212A")
	case r.boundary && !isASCII(name):
		return errors.New(`a rule with \b cannot be applied to a name that is not ASCII`)
	}
	return nil
}

func (r *regex) matches(name string) (bool, error) {
	if err := r.check(name); err != nil {
		return false, err
	}
	return r.whole.MatchString(name), nil
}

// find returns the bounds of the first match at or after from, followed by those of its groups.
func (r *regex) find(name string, from int) []int {
	re, start := r.first, 0
	if from > 0 {
		_, size := utf8.DecodeLastRuneInString(name[:from])
		re, start = r.next, from-size
	}
	m := re.FindStringSubmatchIndex(name[start:])
	if m == nil {
		return nil
	}
	for i := range m {
		if m[i] >= 0 {
			m[i] += start
		}
	}
	return m[2:]
}

// replace is Java's replaceAll or replaceFirst. Unlike Go's it also replaces an empty match that follows another match.
func (r *regex) replace(name string, with template, all bool) (string, error) {
	if err := r.check(name); err != nil {
		return "", err
	}
	var out strings.Builder
	copied := 0
	for from := 0; from <= len(name); {
		m := r.find(name, from)
		if m == nil {
			break
		}
		out.WriteString(name[copied:m[0]])
		for _, p := range with {
			out.WriteString(p.text)
			if p.group >= 0 && m[2*p.group] >= 0 {
				out.WriteString(name[m[2*p.group]:m[2*p.group+1]])
			}
			if out.Len() > maxName {
				return "", errTooLong
			}
		}
		copied, from = m[1], m[1]
		if m[0] == m[1] {
			_, size := utf8.DecodeRuneInString(name[from:])
			from += max(size, 1)
		}
		if !all {
			break
		}
	}
	return out.String() + name[copied:], nil
}

// template is a replacement: pieces of text, each followed by a group unless that is noGroup.
type template []piece

type piece struct {
	text  string
	group int
}

const noGroup = -1

// parseTemplate reads a Java replacement. With lenient, a reference to a group that does not exist is text.
func (r *regex) parseTemplate(text string, lenient bool) (template, error) {
	var out template
	for rest := text; ; {
		i := strings.IndexAny(rest, `\$`)
		if i < 0 {
			return append(out, piece{rest, noGroup}), nil
		}
		before, mark, after := rest[:i], rest[i], rest[i+1:]
		group, n := r.parseReference(after)
		switch {
		case mark == '\\' && after != "":
			out, rest = append(out, piece{before + after[:1], noGroup}), after[1:]
		case mark == '$' && n > 0 && group <= r.whole.NumSubexp():
			out, rest = append(out, piece{before, group}), after[n:]
		case mark == '$' && n > 0 && lenient:
			out, rest = append(out, piece{before + "$", noGroup}), after
		default:
			return nil, fmt.Errorf(`replacement %q: $ must name a group of the expression, and \ must precede a character`, text)
		}
	}
}

// parseReference reads {name}, or as many digits as still give a group. n is 0 if there is neither.
func (r *regex) parseReference(text string) (group, n int) {
	if rest, ok := strings.CutPrefix(text, "{"); ok {
		name, _, closed := strings.Cut(rest, "}")
		if group = r.whole.SubexpIndex(name); !closed || group < 0 {
			return 0, 0
		}
		return group, len(name) + 2
	}
	for ; n < len(text) && text[n] >= '0' && text[n] <= '9'; n++ {
		longer := group*10 + int(text[n]-'0')
		if n > 0 && longer > r.whole.NumSubexp() {
			break
		}
		group = longer
	}
	return group, n
}

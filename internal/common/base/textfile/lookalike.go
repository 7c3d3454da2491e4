package textfile

import (
	"fmt"
	"strings"
	"unicode"
)

// lookalike returns what r is and the ASCII text that it stands for, if word processors or web pages substitute it.
func lookalike(r rune) (kind, plain string) {
	switch {
	case r >= '\u2010' && r <= '\u2015', r == '\u2212', r == '\u2043', r == '\u2e3a', r == '\ufe58', r == '\ufe63':
		return "a typographic dash", "-"
	case r >= '\uff01' && r <= '\uff5e':
		return "a full-width character", string(r - '\uff01' + '!')
	case r >= '\u2018' && r <= '\u201b':
		return "a typographic quote", "'"
	case r >= '\u201c' && r <= '\u201f', r == '\u00ab', r == '\u00bb':
		return "a typographic quote", `"`
	case r > unicode.MaxASCII && unicode.Is(unicode.Zs, r):
		return "a non-ASCII space", " "
	case r == '\u00ad', r == '\u200b', r == '\u200e', r == '\u200f', r >= '\u202a' && r <= '\u202e', r == '\u2060', r == '\ufeff':
		return "an invisible character", ""
	}
	return "", ""
}

// Lookalike describes the first character of text that is invisible or only looks like ASCII, for example
// "a typographic dash (U+2013)". It returns "" if there is none.
func Lookalike(text string) string {
	for _, r := range text {
		if kind, _ := lookalike(r); kind != "" {
			return fmt.Sprintf("%s (%U)", kind, r)
		}
	}
	return ""
}

// Plain replaces the characters that Lookalike finds with their ASCII counterparts.
func Plain(text string) string {
	var out strings.Builder
	for _, r := range text {
		if kind, plain := lookalike(r); kind != "" {
			out.WriteString(plain)
		} else {
			out.WriteRune(r)
		}
	}
	return out.String()
}

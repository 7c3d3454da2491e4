package proto

import (
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"weir/internal/common/base/lazy"
)

// These stand for a hyphen, and precede a leading digit, while a name passes through the parser. They have no
// underscore, which would be lost in the names that the parser derives.
const hyphenMark, digitMark = "W0hyphen0W", "W0digit0W"

var (
	wordPattern   = lazy.Regexp(`^[\w.-]+`)
	leadingDigit  = lazy.Regexp(`(^|\.)(\d)`)
	numberPattern = lazy.Regexp(`^(-.*|0[xX][[:xdigit:]]+|\d*\.?\d*([eE]-?\d*)?f?)$`)
	escapePattern = lazy.Regexp(`(?s)\\.|\n`)
	unmarker      = strings.NewReplacer(hyphenMark, "-", digitMark, "")
)

// parseDialect parses what Confluent's parser takes and compilers refuse: names with hyphens or leading digits, which
// Connect derives from those of tables, and strings with line breaks or unknown escapes. If the text has another fault
// too, it returns the more useful of the two errors.
func (u *unit) parseDialect(text string, strictErr error) error {
	standard := standardize(text)
	if standard == text {
		return strictErr
	}
	err := u.parseText(standard)
	switch {
	case err == nil:
		unmarkNames(u.file.ProtoReflect())
	case strings.Count(standard, "\n") != strings.Count(text, "\n"): // probably a string that is not closed
		return strictErr
	}
	return err
}

func standardize(text string) string {
	var out strings.Builder
	for text != "" {
		word := wordPattern().FindString(text)
		token := text[:max(len(word), tokenLength(text))]
		text = text[len(token):]
		switch {
		case token[0] == '"', token[0] == '\'':
			token = escapePattern().ReplaceAllStringFunc(token, standardizeEscape)
		case word != "" && !numberPattern().MatchString(word):
			token = leadingDigit().ReplaceAllString(token, "${1}"+digitMark+"${2}")
			token = strings.ReplaceAll(token, "-", hyphenMark)
		}
		out.WriteString(token)
	}
	return out.String()
}

func standardizeEscape(escape string) string {
	switch {
	case strings.HasSuffix(escape, "\n"):
		return `\n`
	case strings.Contains(`abfnrtvxXuU01234567\'"?`, escape[1:]):
		return escape
	}
	return escape[1:]
}

func unmarkNames(m protoreflect.Message) {
	for field, value := range m.Range {
		switch {
		case field.Message() != nil:
			for _, inner := range listValues(field, value) {
				unmarkNames(inner.Message())
			}
		case field.Kind() == protoreflect.StringKind && !field.IsList():
			m.Set(field, protoreflect.ValueOfString(unmarker.Replace(value.String())))
		}
	}
}

// linkName returns the name that an element has in a linked descriptor, which allows only standard names.
func linkName[T ~string](name T) T {
	return T(leadingDigit().ReplaceAllString(strings.ReplaceAll(string(name), "-", "_"), "${1}_${2}"))
}

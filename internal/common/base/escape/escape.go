// Package escape makes text that clients chose (group, client and transactional ids, configuration values) safe to show:
// it cannot start a line, control a terminal or invalidate a metric. Ordinary text, in any script, is left as it is.
// Record keys, values and headers are data and never pass through here.
package escape

import (
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// isUnsafe reports whether r acts on a display instead of showing, or is no character (YAML refuses the last two).
func isUnsafe(r rune) bool {
	return unicode.IsControl(r) ||
		r > unicode.MaxLatin1 && (unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp) || r == 0xfffe || r == 0xffff)
}

func isPlain(s string) bool { return utf8.ValidString(s) && !strings.ContainsFunc(s, isUnsafe) }

// replace returns s with f applied to each unsafe character and each byte that is not UTF-8.
func replace(s string, f func(char string) string) string {
	if isPlain(s) {
		return s
	}
	var b strings.Builder
	for char := range strings.SplitSeq(s, "") {
		if !isPlain(char) {
			char = f(char)
		}
		b.WriteString(char)
	}
	return b.String()
}

func goEscape(char string) string { return strings.Trim(strconv.Quote(char), `"`) }

// Text returns s on one line, with control characters and invalid bytes written as in Go: \n, \x1b. It is idempotent.
func Text(s string) string { return replace(s, goEscape) }

// Truncated is like Text, but replaces what follows the first maxBytes of s with three dots.
func Truncated(s string, maxBytes int) string {
	if len(s) > maxBytes {
		s = s[:maxBytes] + "..."
	}
	return Text(s)
}

// A shell may replace a[bc] with a file's name, and zsh =a with a program's path.
var plainWord = regexp.MustCompile(`^[\w@%+:,./-][\w@%+=:,./-]*$`)

// ShellWord quotes s if a shell would not read it back as one word. Control characters stay as they are.
func ShellWord(s string) string {
	if plainWord.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// Name returns s if it is plain, else s quoted as in Go. Different names stay different.
func Name(s string) string {
	if isPlain(s) && !strings.HasPrefix(s, `"`) {
		return s
	}
	return strconv.Quote(s)
}

// Lines is text whose newlines and tabs are the program's own layout. The clients' text in it must be escaped already.
type Lines string

// String escapes everything but newlines and tabs.
func (l Lines) String() string {
	return replace(string(l), func(char string) string {
		if char == "\n" || char == "\t" {
			return char
		}
		return goEscape(char)
	})
}

// Join returns each item as Text on a line of its own.
func Join(items []string) Lines {
	lines := make([]string, len(items))
	for i, item := range items {
		lines[i] = Text(item)
	}
	return Lines(strings.Join(lines, "\n"))
}

// Sprintf is like fmt.Sprintf, but shows every argument other than Lines as Text.
func Sprintf(format string, args ...any) string {
	if false {
		_ = fmt.Sprintf(format, args...) // makes go vet check the callers' formats
	}
	return fmt.Sprintf(format, operands(args)...)
}

// Sprintln is like fmt.Sprintln, but shows every argument other than Lines as Text.
func Sprintln(args ...any) string { return fmt.Sprintln(operands(args)...) }

func operands(args []any) []any {
	out := make([]any, len(args))
	for i, arg := range args {
		switch arg.(type) {
		case Lines, int: // an int may be a width
			out[i] = arg
		default:
			out[i] = operand{arg}
		}
	}
	return out
}

type operand struct{ value any }

// Format implements fmt.Formatter.
func (o operand) Format(f fmt.State, verb rune) {
	if s, ok := o.value.(string); ok && (verb == 's' || verb == 'v') {
		o.value = Text(s) // before it is padded
	}
	fmt.Fprint(f, Text(fmt.Sprintf(fmt.FormatString(f, verb), o.value)))
}

// JSON escapes the unsafe characters that JSON allows in strings. The document's value does not change.
func JSON(document []byte) []byte {
	return []byte(replace(string(document), func(char string) string {
		r, _ := utf8.DecodeRuneInString(char)
		if r < ' ' {
			return char // white space between tokens
		}
		return fmt.Sprintf(`\u%04x`, r)
	}))
}

// JSONWriter applies JSON to each write, which must be a whole document.
type JSONWriter struct{ To io.Writer }

// Write implements io.Writer.
func (w JSONWriter) Write(p []byte) (int, error) {
	if _, err := w.To.Write(JSON(p)); err != nil {
		return 0, err
	}
	return len(p), nil
}

package jaas

import "strings"

// tokenKind is one of the constants below, or a punctuation character.
type tokenKind byte

const (
	tokenEnd     tokenKind = iota
	tokenText              // a bare word or a quoted string
	tokenInvalid           // text holds the cause
)

const punctuation = "{};="

// scanner holds the current token and the text after it.
type scanner struct {
	kind tokenKind
	text string
	line int
	rest string
}

func (s *scanner) advance() {
	switch {
	case !s.skipBlanks():
		s.kind, s.text = tokenInvalid, "a comment is not closed"
	case s.rest == "":
		s.kind = tokenEnd
	case strings.IndexByte(punctuation, s.rest[0]) >= 0:
		s.kind, s.rest = tokenKind(s.rest[0]), s.rest[1:]
	case s.rest[0] == '"' || s.rest[0] == '\'':
		s.scanQuoted()
	case strings.IndexAny(s.rest[:min(len(s.rest), len("“"))], "“”„‘’") == 0: // they would become part of a name or password
		s.kind, s.text = tokenInvalid, `a value is in typographic quotes; use "`
	default:
		s.scanWord()
	}
}

// skipBlanks skips white space and comments. It returns false at a comment without an end.
func (s *scanner) skipBlanks() bool {
	for s.rest != "" {
		n := 1
		switch {
		case s.rest[0] <= ' ':
		case strings.HasPrefix(s.rest, "//"):
			if n = strings.IndexAny(s.rest, "\r\n"); n < 0 {
				n = len(s.rest)
			}
		case strings.HasPrefix(s.rest, "/*"):
			body, _, closed := strings.Cut(s.rest[2:], "*/")
			if !closed {
				return false
			}
			n = len("/*") + len(body) + len("*/")
		default:
			return true
		}
		s.line += strings.Count(s.rest[:n], "\n")
		s.rest = s.rest[n:]
	}
	return true
}

func (s *scanner) scanWord() {
	n := 1
	for ; n < len(s.rest); n++ {
		rest := s.rest[n:]
		comment := strings.HasPrefix(rest, "//") || strings.HasPrefix(rest, "/*")
		if comment || rest[0] <= ' ' || strings.IndexByte(punctuation+`"'`, rest[0]) >= 0 {
			break
		}
	}
	s.kind, s.text, s.rest = tokenText, s.rest[:n], s.rest[n:]
	if strings.ContainsRune(s.text, '\u00a0') { // from text copied off a web page
		s.kind, s.text = tokenInvalid, "there is a no-break space outside quotes; use a plain space"
	}
}

func (s *scanner) scanQuoted() {
	quote, rest := s.rest[0], s.rest[1:]
	var text strings.Builder
	for rest != "" && rest[0] != '\n' && rest[0] != '\r' {
		c := rest[0]
		rest = rest[1:]
		switch {
		case c == quote:
			s.line += strings.Count(s.rest[:len(s.rest)-len(rest)], "\n")
			s.kind, s.text, s.rest = tokenText, text.String(), rest
			return
		case c == '\\' && rest != "":
			rest = unescape(&text, rest)
		default:
			text.WriteByte(c)
		}
	}
	s.kind, s.text = tokenInvalid, "a quote is not closed on its line"
}

// unescape decodes the escape that follows a backslash, and returns the text after it. Escapes are those of C, without \x;
// any other character is taken literally.
func unescape(out *strings.Builder, text string) string {
	code, n := rune(0), 0
	for n < min(3, len(text)) && '0' <= text[n] && text[n] <= '7' && code < 0o40 {
		code = code*8 + rune(text[n]-'0')
		n++
	}
	if n > 0 {
		out.WriteRune(code)
		return text[n:]
	}
	if i := strings.IndexByte("abfnrtv", text[0]); i >= 0 {
		out.WriteByte("\a\b\f\n\r\t\v"[i])
	} else {
		out.WriteByte(text[0])
	}
	return text[1:]
}

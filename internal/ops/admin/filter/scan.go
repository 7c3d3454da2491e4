package filter

import (
	"encoding/json"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Error is a mistake in a filter.
type Error struct {
	Position int // in characters, from 1
	Reason   string
}

func (e *Error) Error() string {
	return fmt.Sprintf("the filter has a mistake at character %d: %s", e.Position, e.Reason)
}

// scanner reads tokens on demand, because a word after an operator may hold characters that a name may not.
type scanner struct {
	text string
	at   int
}

func (s *scanner) errorAt(at int, format string, args ...any) error {
	return &Error{Position: 1 + utf8.RuneCountInString(s.text[:at]), Reason: fmt.Sprintf(format, args...)}
}

func (s *scanner) skipSpace() {
	s.at = len(s.text) - len(strings.TrimLeft(s.text[s.at:], " \t\r\n"))
}

// expected returns the error for whatever is at the current position.
func (s *scanner) expected(what string) error {
	rest := s.text[s.at:]
	if rest == "" {
		return s.errorAt(s.at, "expected %s, but the filter ends", what)
	}
	word, _, _ := strings.Cut(rest, " ")
	return s.errorAt(s.at, "expected %s, but found %+.30q", what, word)
}

// take consumes the symbol if it is next, without skipping spaces.
func (s *scanner) take(symbol string) bool {
	found := strings.HasPrefix(s.text[s.at:], symbol)
	if found {
		s.at += len(symbol)
	}
	return found
}

// keyword consumes the word, in any case, if it is next.
func (s *scanner) keyword(word string) bool {
	s.skipSpace()
	start := s.at
	if strings.EqualFold(s.word(isNamePart), word) {
		return true
	}
	s.at = start
	return false
}

func isNamePart(c rune) bool {
	return unicode.IsLetter(c) || unicode.IsDigit(c) || unicode.IsMark(c) || strings.ContainsRune("_-$@", c)
}

func isValuePart(c rune) bool { return isNamePart(c) || strings.ContainsRune(".:+/", c) }

func (s *scanner) word(isPart func(rune) bool) string {
	start := s.at
	s.at = len(s.text) - len(strings.TrimLeftFunc(s.text[start:], isPart))
	return s.text[start:s.at]
}

// quoted reads text in double quotes with JSON's escapes, or in single quotes without any.
func (s *scanner) quoted() (text string, found bool, err error) {
	start := s.at
	if !s.take(`"`) && !s.take(`'`) {
		return "", false, nil
	}
	quote := s.text[start]
	for ; s.at < len(s.text) && s.text[s.at] != quote; s.at++ {
		if quote == '"' && s.text[s.at] == '\\' {
			s.at++
		}
	}
	if s.at >= len(s.text) {
		return "", true, s.errorAt(start, "this quote is not closed: %+.30q", s.text[start:])
	}
	if s.at++; quote == '\'' {
		return s.text[start+1 : s.at-1], true, nil
	}
	if json.Unmarshal([]byte(s.text[start:s.at]), &text) != nil {
		return "", true, s.errorAt(start, `text in double quotes takes JSON's escapes, such as \\ and \n; use single quotes for none`)
	}
	return text, true, nil
}

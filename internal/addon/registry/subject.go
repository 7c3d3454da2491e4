package registry

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	maxSubjectBytes = 1024
	// globalContext has the settings that every context inherits, and no schemas.
	globalContext = ".__GLOBAL"
	// AnyContext begins a prefix that matches subjects of every context.
	AnyContext = ":*:"
)

// Subject names a series of versions. Without a name it stands for its context.
type Subject struct {
	Context string // empty for the default context; any other begins with a dot
	Name    string
}

// ParseSubject splits a subject of the form NAME or :.CONTEXT:NAME.
func ParseSubject(text string) Subject { return ParseSubjectIn("", text) }

// ParseSubjectIn is ParseSubject with the context for a subject that names none.
func ParseSubjectIn(context, text string) Subject {
	for strings.HasPrefix(text, ":.") {
		if context, text, _ = strings.Cut(text[1:], ":"); context != "." {
			break
		}
		context = "" // String omits the default context, so the name must not look qualified
	}
	return Subject{context, text}
}

// ParseContext returns the context that NAME, .NAME or :.NAME: stands for.
func ParseContext(text string) string {
	return ParseSubject(":." + strings.TrimPrefix(strings.TrimPrefix(text, ":"), ".")).Context
}

// String returns the qualified name.
func (s Subject) String() string {
	if s.Context == "" {
		return s.Name
	}
	return ":" + s.Context + ":" + s.Name
}

// Scope returns the subject that stands for the whole context.
func (s Subject) Scope() Subject { return Subject{Context: s.Context} }

// Topic returns the topic whose ACLs cover the subject, in any context.
func (s Subject) Topic() string {
	for _, suffix := range []string{"-key", "-value"} {
		if topic, ok := strings.CutSuffix(s.Name, suffix); ok && topic != "" {
			return topic
		}
	}
	return s.Name
}

// Validate returns an error if the registry refuses the name.
func (s Subject) Validate() error {
	switch text := s.String(); {
	case len(text) > maxSubjectBytes:
		return Errorf(InvalidSubject, "The subject has %d bytes, and at most %d are allowed", len(text), maxSubjectBytes)
	case !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl):
		return Errorf(InvalidSubject, "The subject %q has a control character or is not UTF-8", text)
	case s.Name == "*" || s.Name == "__GLOBAL" || strings.HasPrefix(s.Name, AnyContext):
		return Errorf(InvalidSubject, "The subject %q is reserved", text)
	}
	return nil
}

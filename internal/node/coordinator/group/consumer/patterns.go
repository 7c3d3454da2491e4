package consumer

import (
	"errors"
	"regexp/syntax"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/pattern"
)

func checkPattern(text string) *Error {
	var bad *syntax.Error
	switch err := pattern.Check(text); {
	case err == nil:
		return nil
	case errors.As(err, &bad):
		return refuse(kerr.InvalidRegularExpression, "SubscribedTopicRegex `%s` is not a valid regular expression: %s.", text, bad.Code)
	default:
		return refuse(kerr.InvalidRegularExpression, "SubscribedTopicRegex is not a valid regular expression: %v.", err)
	}
}

// UsesPattern reports whether a member subscribes with a pattern.
func (g *Group) UsesPattern(text string) bool {
	_, ok := g.patterns.Get(text)
	return ok
}

// topicsOf returns the lists of a member's subscription: the topics that it names, and those that its pattern matched.
func (g *Group) topicsOf(m *Member) (named, matched []string) {
	if m.regex() == "" {
		return m.Topics, nil
	}
	return m.Topics, g.matched(m.regex())
}

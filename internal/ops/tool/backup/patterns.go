package backup

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"weir/internal/addon/backup"
	"weir/internal/common/base/pattern"
	"weir/internal/ops/admin/client"
)

// Patterns are the regular expressions of one flag. The zero value stands for a flag that was not given.
type Patterns struct {
	texts []string
	each  []*regexp.Regexp
	union *regexp.Regexp
}

// CompilePatterns takes names, and regular expressions for whole names.
func CompilePatterns(texts []string) (p Patterns, err error) {
	if len(texts) == 0 {
		return p, nil
	}
	p.texts = texts
	quoted := make([]string, len(texts))
	for i, text := range texts {
		quoted[i] = client.QuoteNames(text)
		re, err := pattern.Compile(quoted[i])
		if err != nil {
			return p, err
		}
		p.each = append(p.each, re)
	}
	p.union, err = pattern.Compile("(?:" + strings.Join(quoted, ")|(?:") + ")")
	return p, err
}

// describeUnmatched returns a warning for each pattern that matches none of the topics.
func (p Patterns) describeUnmatched(flag string, topics []backup.Topic) []string {
	var warnings []string
	for i, re := range p.each {
		if !matchesAny(re, topics) {
			warnings = append(warnings, fmt.Sprintf("%s: %#q matches no topic's whole name.", flag, p.texts[i]))
		}
	}
	return warnings
}

func matchesAny(re *regexp.Regexp, topics []backup.Topic) bool {
	return slices.ContainsFunc(topics, func(t backup.Topic) bool { return re.MatchString(t.Name) })
}

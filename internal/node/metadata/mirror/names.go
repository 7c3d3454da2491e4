package mirror

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"weir/internal/common/config"
)

// The state of an ended topic is deleted with the topic. Its name then stays out of the link's reach as a quoted alternative at the
// start of ExcludeTopics, which an operator can see and remove.
const quoteStart, quoteEnd = `\Q`, `\E`

// SplitExclusions divides ExcludeTopics into the names that this cluster has taken over and deleted, and the operator's pattern.
func (l *Link) SplitExclusions() (taken []string, pattern string) {
	for pattern = l.ExcludeTopics; ; {
		first, rest, _ := strings.Cut(pattern, "|")
		name, starts := strings.CutPrefix(first, quoteStart)
		name, ends := strings.CutSuffix(name, quoteEnd)
		if !starts || !ends {
			return taken, pattern
		}
		taken, pattern = append(taken, name), rest
	}
}

// ExcludeEnded returns the edits that keep open links from copying their ended topics again. deleted has states by topic name.
// refused has the topics whose link cannot exclude them.
func (s Set) ExcludeEnded(deleted map[string]*Topic) (all []Edit, refused map[string]error) {
	refused = map[string]error{}
	for l := range s.Links() {
		var names []string
		for name, t := range deleted {
			if l.Mirrored(t) && t.Writable() && !l.Closed && l.SelectsTopic(name) {
				names = append(names, name)
			}
		}
		if names == nil {
			continue
		}
		slices.Sort(names)
		next := l.Next()
		next.ExcludeTopics = quoteStart + strings.Join(names, quoteEnd+"|"+quoteStart) + quoteEnd
		if l.ExcludeTopics != "" {
			next.ExcludeTopics += "|" + l.ExcludeTopics
		}
		edits, err := s.Effective(next.Edits())
		if err == nil {
			err = next.Compile()
		}
		if err == nil {
			all = append(all, edits...)
			continue
		}
		for _, name := range names {
			refused[name] = fmt.Errorf("link %s would copy the topic again, and cannot exclude more names; "+
				"give it a shorter pattern with weir mirror --alter --exclude-topics: %w", l.Name, err)
		}
	}
	return all, refused
}

// Mirrored reports whether a topic is or was a mirror of l. An ended one may be from an earlier link of the same name. t may be nil.
func (l *Link) Mirrored(t *Topic) bool {
	return t != nil && t.Link == l.Name && (t.SourceClusterID == "" || t.SourceClusterID == l.SourceClusterID)
}

// MaySelectPrefix reports false if no name in a link's pattern of topics can begin with prefix.
func (l *Link) MaySelectPrefix(prefix string) bool {
	if strings.HasPrefix(config.RegistryTopic, prefix) && l.SelectsTopic(config.RegistryTopic) {
		return true
	}
	alternatives := []string{l.Topics}
	if !strings.ContainsAny(l.Topics, "([") { // otherwise a bar may be nested
		alternatives = strings.Split(l.Topics, "|")
	}
	return slices.ContainsFunc(alternatives, func(text string) bool {
		re, err := regexp.Compile(text)
		if err != nil {
			return true
		}
		start, whole := re.LiteralPrefix()
		return strings.HasPrefix(start, prefix) || !whole && strings.HasPrefix(prefix, start)
	})
}

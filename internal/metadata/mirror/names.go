package mirror

import (
	"fmt"
	"slices"
	"strings"
)

// The state of an ended topic is deleted with the topic. Its name then stays out of the link's reach as a quoted alternative at the
// start of ExcludeTopics, which earlier releases obey too, and which an operator can see and remove.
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
func (s Set) ExcludeEnded(deleted map[string]*Topic) ([]Edit, error) {
	var all []Edit
	for l := range s.Links() {
		var names []string
		for name, t := range deleted {
			if l.Mirrored(t) && t.Writable() && !l.Closed && l.SelectsTopic(name) {
				names = append(names, quoteStart+name+quoteEnd)
			}
		}
		if names == nil {
			continue
		}
		if slices.Sort(names); l.ExcludeTopics != "" {
			names = append(names, l.ExcludeTopics)
		}
		next := l.Next()
		next.ExcludeTopics = strings.Join(names, "|")
		edits, err := s.Effective(next.Edits())
		if err == nil {
			err = next.Compile()
		}
		if err != nil {
			return nil, fmt.Errorf("link %s would copy a deleted topic again, and cannot exclude more names; "+
				"give it a shorter pattern with weir mirror --alter --exclude-topics: %w", l.Name, err)
		}
		all = append(all, edits...)
	}
	return all, nil
}

// Mirrored reports whether a topic is or was a mirror of l. An ended one may be from an earlier link of the same name. t may be nil.
func (l *Link) Mirrored(t *Topic) bool {
	return t != nil && t.Link == l.Name && (t.SourceClusterID == "" || t.SourceClusterID == l.SourceClusterID)
}

// CheckUnreserved returns an error if an open link may need a topic's name for a mirror.
func (s Set) CheckUnreserved(name string) error {
	for l := range s.Links() {
		if !l.Closed && l.SelectsTopic(name) {
			return fmt.Errorf("mirror link %s selects this name; create the topic explicitly, or exclude it from the link", l.Name)
		}
	}
	return nil
}

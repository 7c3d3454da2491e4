// Package topicset has sets of topic names, which may also be "all but these".
package topicset

import (
	"slices"
	"strings"
)

const (
	exceptPrefix = "except:"
	onlyPrefix   = "only:"
)

// Set is immutable. Its zero value is empty.
type Set struct {
	inverted bool     // names are the exceptions
	names    []string // sorted
}

// Only returns the set of some topics.
func Only(names ...string) Set {
	return Set{names: slices.Compact(slices.Sorted(slices.Values(names)))}
}

// AllExcept returns the set of all other topics, including those that do not exist yet.
func AllExcept(names ...string) Set { return Only(names...).invert() }

func (s Set) invert() Set { return Set{!s.inverted, s.names} }

// Has reports whether a topic is in the set.
func (s Set) Has(topic string) bool {
	_, listed := slices.BinarySearch(s.names, topic)
	return listed != s.inverted
}

// IsEmpty reports whether no topic is in the set.
func (s Set) IsEmpty() bool { return !s.inverted && len(s.names) == 0 }

// IsAll reports whether every topic is in the set.
func (s Set) IsAll() bool { return s.invert().IsEmpty() }

// Includes reports whether s has every topic of other.
func (s Set) Includes(other Set) bool { return other.Intersect(s.invert()).IsEmpty() }

// Intersect returns the topics that are in both sets.
func (s Set) Intersect(other Set) Set {
	if s.inverted && other.inverted {
		return AllExcept(slices.Concat(s.names, other.names)...)
	}
	if s.inverted {
		s, other = other, s
	}
	return Set{names: slices.DeleteFunc(slices.Clone(s.names), func(name string) bool { return !other.Has(name) })}
}

// String returns "except:a,b" or "only:a,b". No topic's name has a comma.
func (s Set) String() string {
	if s.inverted {
		return exceptPrefix + strings.Join(s.names, ",")
	}
	return onlyPrefix + strings.Join(s.names, ",")
}

// Parse reverses String. Any other text is the empty set.
func Parse(text string) Set {
	isComma := func(r rune) bool { return r == ',' }
	if list, found := strings.CutPrefix(text, exceptPrefix); found {
		return AllExcept(strings.FieldsFunc(list, isComma)...)
	}
	if list, found := strings.CutPrefix(text, onlyPrefix); found {
		return Only(strings.FieldsFunc(list, isComma)...)
	}
	return Set{}
}

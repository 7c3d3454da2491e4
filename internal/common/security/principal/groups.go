package principal

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

const (
	// GroupType is the type of an ACL's principal that stands for the members of a group.
	GroupType = "Group"
	// MaxGroups bounds the work of one authorization.
	MaxGroups = 1000
)

// Groups is an immutable set of group names. Nil is the empty set.
type Groups struct{ sorted []string }

// UnknownGroups stands for the groups of a token that does not list them. It has no names, and may have any member.
func UnknownGroups() *Groups { return new(Groups) }

// AreUnknown reports whether g is from UnknownGroups.
func (g *Groups) AreUnknown() bool { return g != nil && g.sorted == nil }

// NewGroups returns the set of the names. It never drops one, because an ACL may deny that group.
func NewGroups(names []string) (*Groups, error) {
	var groups *Groups
	sorted := slices.Compact(slices.Sorted(slices.Values(names)))
	switch {
	case len(sorted) > MaxGroups:
		return nil, fmt.Errorf("it has %d groups, more than the limit of %d", len(sorted), MaxGroups)
	case slices.Contains(sorted, ""):
		return nil, errors.New("a group's name is empty")
	case len(sorted) > 0:
		groups = &Groups{slices.Clone(sorted)} // releases the space of repeated names
	}
	return groups, nil
}

// Names returns the names in order. The caller must not change them.
func (g *Groups) Names() []string {
	if g == nil {
		return nil
	}
	return g.sorted
}

// Contains reports whether the set has a name.
func (g *Groups) Contains(name string) bool {
	_, found := slices.BinarySearch(g.Names(), name)
	return found
}

// IsGroup reports whether the principal of an ACL names a group.
func IsGroup(text string) bool { return strings.HasPrefix(text, GroupType+":") }

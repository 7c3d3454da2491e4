package acl

import (
	"iter"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/principal"
)

// Set is an immutable set of ACLs. The zero value is empty. A change copies only one path of the index.
type Set struct {
	byID  sorted.Map[sorted.ID, Entry]
	roots map[kmsg.ACLResourceType]*node

	denials sorted.Map[string, int] // the number of DENY entries for each group's principal

	ranges bool // see WithRanges
}

// Len returns the number of ACLs.
func (s Set) Len() int { return s.byID.Len() }

// Get returns the ACL with an id.
func (s Set) Get(id uuid.UUID) (Entry, bool) { return s.byID.Get(id) }

// All yields the ACLs in the order of their ids.
func (s Set) All() iter.Seq[Entry] { return sorted.Values(s.byID) }

// Equal compares two sets. It takes constant time if one is an unchanged copy of the other.
func (s Set) Equal(other Set) bool {
	return s.ranges == other.ranges && sorted.Equal(s.byID, other.byID)
}

// Contains reports whether the set has an ACL that equals e in everything but the id.
func (s Set) Contains(e Entry) bool {
	n := s.roots[e.ResourceType].find(e.ResourceName)
	if n == nil {
		return false
	}
	return slices.ContainsFunc(n.grantsOf(e.Pattern).get(granteeOf(e)), func(r rule) bool {
		return r.operation == e.Operation && r.permission == e.Permission && r.host == e.Host
	})
}

// With returns the set with e, which replaces an ACL of the same id.
func (s Set) With(e Entry) Set {
	s = s.Without(e.ID)
	s.byID = s.byID.Set(e.ID, e)
	s = s.countDenial(e, 1)
	return s.changeRules(e, func(rules []rule) []rule { return append(rules, rule{e.ID, e.Host, e.Operation, e.Permission}) })
}

// Without returns the set without the ACL of an id.
func (s Set) Without(id uuid.UUID) Set {
	e, ok := s.Get(id)
	if !ok {
		return s
	}
	s.byID = s.byID.Delete(id)
	s = s.countDenial(e, -1)
	return s.changeRules(e, func(rules []rule) []rule { return slices.DeleteFunc(rules, func(r rule) bool { return r.id == id }) })
}

// changeRules gives change a copy of the rules that share e's pattern, principal and host.
func (s Set) changeRules(e Entry, change func([]rule) []rule) Set {
	roots := make(map[kmsg.ACLResourceType]*node, len(s.roots)+1)
	maps.Copy(roots, s.roots)
	roots[e.ResourceType] = s.roots[e.ResourceType].update(e.ResourceName, func(n *node) {
		g, who := n.grantsOf(e.Pattern), granteeOf(e)
		*g = g.with(who, change(slices.Clone(g.get(who))))
	})
	s.roots = roots
	return s
}

func (s Set) countDenial(e Entry, change int) Set {
	if e.Permission == kmsg.ACLPermissionTypeDeny && principal.IsGroup(e.Principal) {
		s.denials = sorted.AddCount(s.denials, e.Principal, change)
	}
	return s
}

// DeniesAnyOf reports whether some DENY names one of the groups, or may do so because they are unknown.
func (s Set) DeniesAnyOf(groups *principal.Groups) bool {
	if groups.AreUnknown() {
		return s.denials.Len() > 0
	}
	return slices.ContainsFunc(groups.Names(), func(name string) bool {
		count, _ := s.denials.Get(principal.GroupType + ":" + name)
		return count > 0
	})
}

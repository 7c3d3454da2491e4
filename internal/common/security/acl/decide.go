package acl

import (
	"net/netip"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/sorted"
	"weir/internal/common/security/principal"
)

// Policy is a node's own settings of authorization.
type Policy struct {
	// SuperUsers is super.users. Its keys have only a type and a name.
	SuperUsers map[principal.Principal]bool
	// AllowIfNoACL is allow.everyone.if.no.acl.found.
	AllowIfNoACL bool
}

// Decision is the outcome of a check, with its cause.
type Decision uint8

// A later decision overrides an earlier one when several ACLs apply.
const (
	DeniedNoACL Decision = iota
	DeniedNoMatch
	Allowed
	DeniedByACL
)

// String returns the cause, for the audit log.
func (d Decision) String() string {
	return [...]string{"the resource has no ACLs", "no ACL allows it", "allowed", "an ACL denies it"}[d]
}

// IsSuperUser reports whether a principal may do everything. No group makes its members super users.
func (p Policy) IsSuperUser(who principal.Principal) bool {
	who.Token, who.Groups = false, nil
	return p.SuperUsers[who]
}

// Decide checks one operation on one resource. It does not allocate, and its cost does not depend on the number of ACLs.
// On a pattern with ACLs for groups, it grows with the subject's groups.
func (p Policy) Decide(s Set, who Subject, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) Decision {
	if who.Principal == (principal.Principal{}) {
		return DeniedNoMatch
	}
	if p.IsSuperUser(who.Principal) {
		return Allowed
	}
	root, decision := s.roots[kind], DeniedNoACL
	if n := root.find(Wildcard); n != nil {
		decision = n.literal.decide(&who, op, s.ranges)
	}
	for n, rest := root, name; n != nil; n, rest = n.descend(rest) {
		if !n.prefixed.empty() {
			decision = max(decision, n.prefixed.decide(&who, op, s.ranges))
		}
		if rest == "" {
			decision = max(decision, n.literal.decide(&who, op, s.ranges))
			break
		}
	}
	if decision == DeniedNoACL && p.AllowIfNoACL {
		return Allowed
	}
	return decision
}

// AllowsAny reports whether some resource of a type could be allowed. It takes time linear in the ACLs of that type.
func (p Policy) AllowsAny(s Set, who Subject, op kmsg.ACLOperation, kind kmsg.ACLResourceType) bool {
	if who.Principal == (principal.Principal{}) {
		return false
	}
	root, everyName := s.roots[kind], DeniedNoACL
	if n := root.find(Wildcard); n != nil {
		everyName = n.literal.decide(&who, op, s.ranges)
	}
	switch {
	case p.IsSuperUser(who.Principal), everyName == Allowed, everyName == DeniedNoACL && p.AllowIfNoACL:
		return true
	case root == nil, everyName == DeniedByACL:
		return false
	}
	return root.allowsAny(&who, op, s.ranges)
}

func (n *node) allowsAny(who *Subject, op kmsg.ACLOperation, ranges bool) bool {
	if d := n.prefixed.decide(who, op, ranges); d >= Allowed {
		return d == Allowed
	}
	return n.literal.decide(who, op, ranges) == Allowed ||
		slices.ContainsFunc(n.children, func(c *node) bool { return c.allowsAny(who, op, ranges) })
}

func (g *grants) decide(who *Subject, op kmsg.ACLOperation, ranges bool) Decision {
	if g.empty() {
		return DeniedNoACL
	}
	decision := DeniedNoMatch
	if ranges && len(g.lengths) > 0 {
		decision = g.decideRanges(who, op)
	}
	if g.hasGroups && who.Principal.Groups != nil {
		decision = max(decision, g.decideGroups(*who, op, ranges))
	}
	for shape := range shapeCount {
		if g.shapes&(1<<shape) == 0 {
			continue
		}
		p, host := who.Principal, netip.Addr{}
		if shape&everyUser != 0 {
			p = principal.User(Wildcard)
		}
		if shape&oneHost != 0 {
			host = who.Host.Unmap().WithZone("")
		}
		for _, r := range g.get(newGrantee(p, host)) {
			decision = max(decision, r.decide(op))
		}
	}
	return decision
}

// decideGroups decides for each of the subject's groups. It walks those or the grantees, whichever are fewer.
// If the subject's groups are unknown, the DENY of every group applies, and the ALLOW of none.
func (g *grants) decideGroups(who Subject, op kmsg.ACLOperation, ranges bool) Decision {
	decideAs := func(name string) Decision {
		group := Subject{Principal: principal.Principal{Type: principal.GroupType, Name: name}, Host: who.Host}
		return g.decide(&group, op, ranges)
	}
	groups := who.Principal.Groups
	decision := DeniedNoMatch
	if !groups.AreUnknown() && len(groups.Names()) <= g.byHash.Len() {
		for _, name := range groups.Names() {
			decision = max(decision, decideAs(name))
		}
		return decision
	}
	for bucket := range sorted.Values(g.byHash) {
		for _, granted := range bucket {
			switch name := granted.who.name; {
			case granted.who.kind != principal.GroupType:
			case groups.Contains(name):
				decision = max(decision, decideAs(name))
			case groups.AreUnknown() && decideAs(name) == DeniedByACL:
				return DeniedByACL
			}
		}
	}
	return decision
}

func (r rule) decide(op kmsg.ACLOperation) Decision {
	named := r.operation == op || r.operation == kmsg.ACLOperationAll
	switch {
	case r.permission == kmsg.ACLPermissionTypeAllow && (named || includes(r.operation, op)):
		return Allowed
	case r.permission != kmsg.ACLPermissionTypeAllow && named:
		return DeniedByACL
	}
	return DeniedNoMatch
}

func includes(allowed, op kmsg.ACLOperation) bool {
	switch allowed {
	case kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDelete, kmsg.ACLOperationAlter:
		return op == kmsg.ACLOperationDescribe
	case kmsg.ACLOperationAlterConfigs:
		return op == kmsg.ACLOperationDescribeConfigs
	}
	return false
}

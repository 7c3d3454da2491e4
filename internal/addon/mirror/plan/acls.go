package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// everyone is the principal that matches all.
const everyone = "User:" + acl.Wildcard

// ACLs is the change of this cluster's ACLs. Each list may be applied only when those before it have been, so that no step grants
// more than both the old and the new ACLs do.
type ACLs struct {
	// KeepAllow is the part of RemoveAllow that covers what this cluster has taken over, name by name.
	KeepAllow []acl.Entry

	AddDeny, RemoveAllow, AddAllow, RemoveDeny []acl.Entry
	// Skipped describes the differences that remain.
	Skipped []string
	// Count is the number of the source's ACLs that the link selects.
	Count int
}

// IsEmpty reports whether nothing is to change.
func (p ACLs) IsEmpty() bool {
	return len(p.AddDeny)+len(p.RemoveAllow)+len(p.AddAllow)+len(p.RemoveDeny) == 0
}

// CopiesACLs reports whether the link follows the source's ACLs now. That ends with its last mirror, so that a source that
// returns after a failover does not undo later changes.
func CopiesACLs(img *image.Image, l *mirror.Link) bool {
	if l.ACLs == "" || l.Closed {
		return false
	}
	set := img.Mirrors()
	for t := range set.Topics() {
		if l.Mirrored(t) && set.Copies(t) {
			return true
		}
	}
	return false
}

// CompareACLs makes the selected principals' ACLs on topics, groups and transactional ids equal to the source's. An ACL does not say
// who created it, so the link owns all of these, except where that would affect what belongs to this cluster or to another link.
func CompareACLs(img *image.Image, l *mirror.Link, source []acl.Entry, local Local) ACLs {
	var p ACLs
	here, cover := img.ACLs(), newCoverage(img, l, local)
	wanted := map[acl.Entry]bool{}
	for _, e := range cover.narrowDenials(p.selectACLs(l, source, local), local) {
		wanted[e] = true
		switch {
		case here.Contains(e):
		case isDeny(e) && !cover.of(e).taken:
			p.AddDeny = append(p.AddDeny, e)
		case cover.of(e).foreign != "":
			p.skip(e, "is not added, because "+cover.of(e).foreign)
		default:
			p.AddAllow = append(p.AddAllow, e)
		}
	}
	left := map[span]int{}
	for e := range here.All() {
		left[spanOf(e)]++
	}
	for _, e := range sortedACLs(slices.Collect(here.All())) {
		if wanted[e] || !l.SelectsPrincipal(e.Principal) {
			continue
		}
		switch c := cover.of(e); {
		case c.unsure, c.foreign != "" && c.mirror && (isDeny(e) || c.taken && !spanOf(e).prefix):
			p.skip(e, "is not removed, because "+c.foreign)
		case c.foreign != "" && !c.mirror: // this cluster's own
		case local.OpenWithoutACLs && left[spanOf(e)] == 1:
			p.skip(e, "is not removed, because allow.everyone.if.no.acl.found would open the resource to all")
		case isDeny(e):
			p.RemoveDeny = append(p.RemoveDeny, e)
			left[spanOf(e)]--
		default:
			p.KeepAllow, p.RemoveAllow = append(p.KeepAllow, cover.narrowToTaken(e)...), append(p.RemoveAllow, e)
			left[spanOf(e)]--
		}
	}
	p.KeepAllow = sortedACLs(p.KeepAllow)
	return p
}

func isDeny(e acl.Entry) bool { return e.Permission == kmsg.ACLPermissionTypeDeny }

// mayShareUsers reports whether the ACLs of two principals can apply to one user. Only tokens say who is in a group.
func (l Local) mayShareUsers(a, b string) bool {
	if a == b || a == everyone || b == everyone {
		return true
	}
	return l.HasUserGroups && (principal.IsGroup(a) || principal.IsGroup(b))
}

// selectACLs returns the ACLs of the selected principals, and the DENYs that limit their ALLOWs. A DENY for everyone becomes one
// for each of them, because it would also lock out this cluster's own users, and the link could never remove it.
func (p *ACLs) selectACLs(l *mirror.Link, source []acl.Entry, local Local) []acl.Entry {
	var selected, denials []acl.Entry
	allowed := map[span][]string{}
	for _, e := range sortedACLs(source) {
		switch {
		case l.SelectsPrincipal(e.Principal):
			if selected = append(selected, e); !isDeny(e) {
				allowed[spanOf(e)] = append(allowed[spanOf(e)], e.Principal)
			}
		case isDeny(e):
			denials = append(denials, e)
		case e.Principal == everyone:
			p.skip(e, "is not added, because the link does not select that principal")
		}
	}
	spans := slices.SortedFunc(maps.Keys(allowed), span.compare)
	for _, e := range denials {
		denied := map[string]bool{}
		for _, s := range spanOf(e).overlapping(spans) {
			for _, grantee := range allowed[s] {
				if e.Principal == everyone {
					denied[grantee] = true
				} else if local.mayShareUsers(grantee, e.Principal) {
					denied[e.Principal] = true
				}
			}
		}
		for e.Principal = range denied {
			selected = append(selected, e)
		}
	}
	selected = sortedACLs(selected)
	p.Count = len(selected)
	return selected
}

func (p *ACLs) skip(e acl.Entry, reason string) {
	p.Skipped = append(p.Skipped, fmt.Sprintf("%s %s for %q on %s %s %q %s",
		e.Permission, e.Operation, e.Principal, e.Pattern, e.ResourceType, e.ResourceName, reason))
}

// sortedACLs returns the ACLs on topics, groups and transactional ids, without their ids. Rights on the cluster are never copied.
func sortedACLs(all []acl.Entry) []acl.Entry {
	var out []acl.Entry
	for _, e := range all {
		switch e.ID = uuid.Zero; e.ResourceType {
		case kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup, kmsg.ACLResourceTypeTransactionalId:
			out = append(out, e)
		}
	}
	slices.SortFunc(out, func(a, b acl.Entry) int {
		return cmp.Or(cmp.Compare(a.ResourceType, b.ResourceType), cmp.Compare(a.ResourceName, b.ResourceName), cmp.Compare(a.Pattern, b.Pattern),
			cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Host, b.Host), cmp.Compare(a.Operation, b.Operation), cmp.Compare(a.Permission, b.Permission))
	})
	return slices.Compact(out)
}

// SourceACLs returns the entries of a response. Before version 1 all patterns are literal.
func SourceACLs(res *kmsg.DescribeACLsResponse) []acl.Entry {
	var out []acl.Entry
	for _, r := range res.Resources {
		if res.Version == 0 {
			r.ResourcePatternType = kmsg.ACLResourcePatternTypeLiteral
		}
		for _, a := range r.ACLs {
			out = append(out, acl.Entry{
				ResourceType: r.ResourceType, ResourceName: r.ResourceName, Pattern: r.ResourcePatternType,
				Principal: a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.PermissionType,
			})
		}
	}
	return out
}

package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/metadata/image"
	"weir/internal/metadata/mirror"
	"weir/internal/protocol/uuid"
	"weir/internal/security/acl"
)

// everyone is the principal that matches all.
const everyone = "User:" + acl.Wildcard

// ACLs is the change of this cluster's ACLs. Each list may be applied only when those before it have been, so that no step grants
// more than both the old and the new ACLs do.
type ACLs struct {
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
		if belongs(t, l) && set.Copies(t) {
			return true
		}
	}
	return false
}

// CompareACLs makes the selected principals' ACLs on topics, groups and transactional ids equal to the source's. An ACL does not say
// who created it, so the link owns all of these, except where that would affect a topic that it does not mirror. It also adds
// the DENYs of other principals that limit a copied ALLOW. openWithoutACLs is allow.everyone.if.no.acl.found.
func CompareACLs(img *image.Image, l *mirror.Link, source []acl.Entry, openWithoutACLs bool) ACLs {
	var p ACLs
	here, cover := img.ACLs(), coverage{img, l, map[resource]covered{}}
	wanted := map[acl.Entry]bool{}
	for _, e := range sortedACLs(source) {
		deny := e.Permission == kmsg.ACLPermissionTypeDeny
		limits := deny && (e.Principal == everyone || l.SelectsPrincipal(everyone))
		if !l.SelectsPrincipal(e.Principal) && !limits {
			continue
		}
		wanted[e] = true
		p.Count++
		switch {
		case here.Contains(e):
		case deny:
			p.AddDeny = append(p.AddDeny, e)
		case cover.of(e).local != "":
			p.skip(e, "is not added, because it also covers the local topic "+cover.of(e).local)
		default:
			p.AddAllow = append(p.AddAllow, e)
		}
	}
	left := map[resource]int{}
	for e := range here.All() {
		left[resourceOf(e)]++
	}
	for _, e := range sortedACLs(slices.Collect(here.All())) {
		if wanted[e] || !l.SelectsPrincipal(e.Principal) {
			continue
		}
		deny, c := e.Permission == kmsg.ACLPermissionTypeDeny, cover.of(e)
		switch {
		case c.local != "" && !c.mirror: // this cluster's own
		case c.local != "" && deny:
			p.skip(e, "is not removed, because it also covers the local topic "+c.local)
		case openWithoutACLs && left[resourceOf(e)] == 1:
			p.skip(e, "is not removed, because allow.everyone.if.no.acl.found would open the resource to all")
		case deny:
			p.RemoveDeny = append(p.RemoveDeny, e)
			left[resourceOf(e)]--
		default:
			p.RemoveAllow = append(p.RemoveAllow, e)
			left[resourceOf(e)]--
		}
	}
	return p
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

type resource struct {
	kind    kmsg.ACLResourceType
	pattern kmsg.ACLResourcePatternType
	name    string
}

func resourceOf(e acl.Entry) resource { return resource{e.ResourceType, e.Pattern, e.ResourceName} }

// covered describes the topics of this cluster that an ACL applies to.
type covered struct {
	mirror bool   // one of them is or was a mirror of the link
	local  string // one that is neither that nor internal
}

type coverage struct {
	img   *image.Image
	link  *mirror.Link
	known map[resource]covered
}

func (c coverage) of(e acl.Entry) covered {
	r := resourceOf(e)
	out, ok := c.known[r]
	if ok || r.kind != kmsg.ACLResourceTypeTopic {
		return out
	}
	prefix, exact := r.name, r.pattern != kmsg.ACLResourcePatternTypePrefixed
	if exact && r.name == acl.Wildcard {
		prefix, exact = "", false
	}
	for t := range c.img.TopicsFrom(prefix) {
		if !strings.HasPrefix(t.Name, prefix) || exact && t.Name != prefix || out.mirror && out.local != "" {
			break
		}
		if belongs(c.img.Mirrors().Topic(t.ID), c.link) {
			out.mirror = true
		} else if !mirror.IsInternal(t.Name) && out.local == "" {
			out.local = t.Name
		}
	}
	c.known[r] = out
	return out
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

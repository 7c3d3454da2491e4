package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/acl"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// Local is what CompareACLs needs to know about this cluster beyond its image.
type Local struct {
	// Listed is set if Groups and TransactionalIDs are complete.
	Listed bool
	Groups []LocalGroup
	// TransactionalIDs all belong to this cluster, because links copy none.
	TransactionalIDs []string
	// Copied has the groups whose offsets the link copies.
	Copied map[string]Committed
	// OpenWithoutACLs is allow.everyone.if.no.acl.found.
	OpenWithoutACLs bool
	// HasUserGroups is set if ACLs for Group: principals apply here.
	HasUserGroups bool
}

// LocalGroup is a group that exists in this cluster.
type LocalGroup struct {
	Name string
	// InUse is set if it has members.
	InUse bool
	// Topics are those in which it has offsets.
	Topics []string
}

// span is the names that an ACL applies to: one name, or all that begin with it.
type span struct {
	kind   kmsg.ACLResourceType
	name   string
	prefix bool
}

func spanOf(e acl.Entry) span {
	prefix := e.Pattern == kmsg.ACLResourcePatternTypePrefixed
	if !prefix && e.ResourceName == acl.Wildcard {
		return span{e.ResourceType, "", true}
	}
	return span{e.ResourceType, e.ResourceName, prefix}
}

func (s span) compare(other span) int {
	return cmp.Or(cmp.Compare(s.kind, other.kind), cmp.Compare(s.name, other.name))
}

// has reports whether s applies to the name of other.
func (s span) has(other span) bool {
	return s.kind == other.kind && (s.name == other.name || s.prefix && strings.HasPrefix(other.name, s.name))
}

// within returns those of some sorted spans whose names s applies to.
func (s span) within(sorted []span) []span {
	from, _ := slices.BinarySearchFunc(sorted, s, span.compare)
	to := from
	for to < len(sorted) && s.has(sorted[to]) {
		to++
	}
	return sorted[from:to:to]
}

// overlapping returns those of some sorted spans that share a name with s.
func (s span) overlapping(sorted []span) []span {
	out := s.within(sorted)
	for n := range len(s.name) {
		for _, shorter := range (span{kind: s.kind, name: s.name[:n]}).within(sorted) {
			if shorter.prefix {
				out = append(out, shorter)
			}
		}
	}
	return out
}

// covered describes the resources of this cluster that an ACL applies to.
type covered struct {
	// mirror is set if one is a mirror of the link, or is a group with offsets in such a topic.
	mirror bool
	// taken is set if this cluster may have taken one over, so that the link may not restrict access either.
	taken bool
	// foreign says why the link may not grant access to all of them, or is empty.
	foreign string
	// unsure is set if foreign is only a possibility.
	unsure bool
}

// coverage finds what ACLs cover.
type coverage struct {
	img    *image.Image
	link   *mirror.Link
	listed bool
	// These are sorted. A group can be in all of them, and locals includes taken.
	mirrors, locals, taken []span
	known                  map[span]covered
}

func newCoverage(img *image.Image, l *mirror.Link, local Local) *coverage {
	c := &coverage{img: img, link: l, listed: local.Listed, known: map[span]covered{}}
	isMirror := func(topic string) bool { m := img.MirrorOf(topic); return l.Mirrored(m) && !m.Writable() }
	deleted, _ := l.SplitExclusions()
	takenTopics := map[string]bool{}
	for _, name := range slices.DeleteFunc(deleted, isMirror) {
		c.taken, takenTopics[name] = append(c.taken, span{kind: kmsg.ACLResourceTypeTopic, name: name}), true
	}
	var internal []span
	for t := range img.TopicsFrom("") {
		switch s := (span{kind: kmsg.ACLResourceTypeTopic, name: t.Name}); {
		case mirror.IsInternal(t.Name):
			internal = append(internal, s)
		case isMirror(t.Name):
			c.mirrors = append(c.mirrors, s)
		case l.Mirrored(img.Mirrors().Topic(t.ID)):
			c.taken, takenTopics[t.Name] = append(c.taken, s), true
		default:
			c.locals = append(c.locals, s)
		}
	}
	for _, g := range local.Groups {
		s := span{kind: kmsg.ACLResourceTypeGroup, name: g.Name}
		others := slices.DeleteFunc(slices.Clone(g.Topics), isMirror)
		if len(others) < len(g.Topics) {
			c.mirrors = append(c.mirrors, s)
		}
		if slices.ContainsFunc(others, func(topic string) bool { return takenTopics[topic] }) {
			c.taken = append(c.taken, s)
		} else if g.InUse || len(others) > 0 || local.Copied[g.Name] == nil {
			c.locals = append(c.locals, s)
		}
	}
	for _, id := range local.TransactionalIDs {
		// Nothing shows which topics an id writes to.
		if s := (span{kind: kmsg.ACLResourceTypeTransactionalId, name: id}); len(takenTopics) > 0 {
			c.taken = append(c.taken, s)
		} else {
			c.locals = append(c.locals, s)
		}
	}
	c.locals = append(c.locals, c.taken...)
	if len(c.locals) > 0 || !local.Listed { // internal topics hold the state of the local resources
		c.locals = append(c.locals, internal...)
	}
	slices.SortFunc(c.mirrors, span.compare)
	slices.SortFunc(c.locals, span.compare)
	slices.SortFunc(c.taken, span.compare)
	return c
}

// narrowDenials adds, for each new DENY that covers something taken over, DENYs for the link's own part of it: its mirrors, and
// the names that it allows the principal.
func (c *coverage) narrowDenials(selected []acl.Entry, local Local) []acl.Entry {
	var parts []acl.Entry
	for _, deny := range selected {
		whole := spanOf(deny)
		if !isDeny(deny) || !whole.prefix || !c.of(deny).taken || c.img.ACLs().Contains(deny) {
			continue
		}
		part := deny
		for _, s := range whole.within(c.mirrors) {
			part.ResourceName, part.Pattern = s.name, kmsg.ACLResourcePatternTypeLiteral
			parts = append(parts, part)
		}
		for _, e := range selected {
			if !isDeny(e) && whole.has(spanOf(e)) && local.mayShareUsers(e.Principal, deny.Principal) {
				part.ResourceName, part.Pattern = e.ResourceName, e.Pattern
				parts = append(parts, part)
			}
		}
	}
	parts = slices.DeleteFunc(parts, func(e acl.Entry) bool { return c.of(e).taken })
	return sortedACLs(append(parts, selected...))
}

// narrowToTaken returns a literal ALLOW for each name that allow covers and this cluster has taken over, unless that exists.
func (c *coverage) narrowToTaken(allow acl.Entry) (parts []acl.Entry) {
	for _, s := range spanOf(allow).within(c.taken) {
		part := allow
		part.ResourceName, part.Pattern = s.name, kmsg.ACLResourcePatternTypeLiteral
		if s.name != "" && s.name != acl.Wildcard && !c.img.ACLs().Contains(part) { // no ACL can name just such a group
			parts = append(parts, part)
		}
	}
	return parts
}

func (c *coverage) of(e acl.Entry) covered {
	s := spanOf(e)
	out, ok := c.known[s]
	if !ok {
		out = c.find(s)
		c.known[s] = out
	}
	if out.mirror || out.foreign != "" {
		return out
	}
	// Two links would undo each other's changes.
	for other := range c.img.Mirrors().Links() {
		if other.Name != c.link.Name && !other.Closed && other.SelectsPrincipal(e.Principal) {
			return covered{foreign: "link " + other.Name + " selects the principal too", unsure: true}
		}
	}
	return out
}

var resourceWords = map[kmsg.ACLResourceType]string{
	kmsg.ACLResourceTypeTopic: "topic", kmsg.ACLResourceTypeGroup: "group", kmsg.ACLResourceTypeTransactionalId: "transactional id",
}

func (c *coverage) find(s span) covered {
	out, isTopic := covered{mirror: len(s.within(c.mirrors)) > 0}, s.kind == kmsg.ACLResourceTypeTopic
	out.taken = len(s.within(c.taken)) > 0 || !isTopic && !c.listed && len(c.taken) > 0
	switch locals := s.within(c.locals); {
	case !isTopic && !c.listed:
		out.foreign, out.unsure = "this cluster's groups and transactional ids could not be listed", true
	case len(locals) > 0:
		out.foreign = fmt.Sprintf("it covers the local %s %q", resourceWords[s.kind], locals[0].name)
	case isTopic && !s.prefix && !out.mirror && !c.link.SelectsTopic(s.name):
		out.foreign = "the link does not select the topic"
	}
	return out
}

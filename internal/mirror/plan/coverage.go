package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/metadata/image"
	"weir/internal/metadata/mirror"
	"weir/internal/security/acl"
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
}

// LocalGroup is a group that exists in this cluster.
type LocalGroup struct {
	Name string
	// InUse is set if it has members, or is a share group.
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
	// mirror is set if one is or was a mirror of the link, or is a group with offsets in such a topic.
	mirror bool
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
	// mirrors and locals are sorted. A group can be in both.
	mirrors, locals []span
	known           map[span]covered
}

func newCoverage(img *image.Image, l *mirror.Link, local Local) *coverage {
	c := &coverage{img: img, link: l, listed: local.Listed, known: map[span]covered{}}
	var internal []span
	for t := range img.TopicsFrom("") {
		switch s := (span{kind: kmsg.ACLResourceTypeTopic, name: t.Name}); {
		case mirror.IsInternal(t.Name):
			internal = append(internal, s)
		case belongs(img.Mirrors().Topic(t.ID), l):
			c.mirrors = append(c.mirrors, s)
		default:
			c.locals = append(c.locals, s)
		}
	}
	for _, g := range local.Groups {
		s := span{kind: kmsg.ACLResourceTypeGroup, name: g.Name}
		others := slices.DeleteFunc(slices.Clone(g.Topics), func(topic string) bool { return belongs(img.MirrorOf(topic), l) })
		if len(others) < len(g.Topics) {
			c.mirrors = append(c.mirrors, s)
		}
		if g.InUse || len(others) > 0 || local.Copied[g.Name] == nil {
			c.locals = append(c.locals, s)
		}
	}
	for _, id := range local.TransactionalIDs {
		c.locals = append(c.locals, span{kind: kmsg.ACLResourceTypeTransactionalId, name: id})
	}
	if len(c.locals) > 0 || !local.Listed { // internal topics hold the state of the local resources
		c.locals = append(c.locals, internal...)
	}
	slices.SortFunc(c.mirrors, span.compare)
	slices.SortFunc(c.locals, span.compare)
	return c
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

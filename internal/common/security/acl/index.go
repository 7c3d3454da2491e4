package acl

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/zeebo/xxh3"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/principal"
)

// node belongs to a radix tree of resource names, so that one walk along a name finds every prefix that covers it.
// A nil node is an empty tree.
type node struct {
	label    string // the part of the name between the parent and this node; empty for the root
	firsts   string // the first byte of each child's label
	children []*node
	literal  grants
	prefixed grants
}

func (n *node) grantsOf(pattern kmsg.ACLResourcePatternType) *grants {
	if pattern == kmsg.ACLResourcePatternTypePrefixed {
		return &n.prefixed
	}
	return &n.literal
}

// descend returns the child whose label begins rest, and what is left of rest. rest is not empty.
func (n *node) descend(rest string) (*node, string) {
	if i := strings.IndexByte(n.firsts, rest[0]); i >= 0 {
		if after, ok := strings.CutPrefix(rest, n.children[i].label); ok {
			return n.children[i], after
		}
	}
	return nil, rest
}

func (n *node) find(name string) *node {
	for n != nil && name != "" {
		n, name = n.descend(name)
	}
	return n
}

// update returns a copy of the tree in which change was applied to the node of a name. Nodes that become empty are dropped.
func (n *node) update(name string, change func(*node)) *node {
	var c node
	if n != nil {
		c = *n
	}
	if name == "" {
		change(&c)
	} else {
		c.updateChild(name, change)
	}
	if len(c.children) == 0 && c.literal.empty() && c.prefixed.empty() {
		return nil
	}
	return &c
}

func (n *node) updateChild(name string, change func(*node)) {
	child := &node{label: name}
	n.children = slices.Clone(n.children)
	if i := strings.IndexByte(n.firsts, name[0]); i >= 0 {
		child = n.children[i].splitAt(commonLength(n.children[i].label, name))
		n.firsts, n.children = n.firsts[:i]+n.firsts[i+1:], slices.Delete(n.children, i, i+1)
	}
	if child = child.update(name[len(child.label):], change); child != nil {
		n.firsts, n.children = n.firsts+name[:1], append(n.children, child)
	}
}

// splitAt returns an equal subtree whose top label has the given length.
func (n *node) splitAt(length int) *node {
	if length == len(n.label) {
		return n
	}
	lower := *n
	lower.label = n.label[length:]
	return &node{label: n.label[:length], firsts: lower.label[:1], children: []*node{&lower}}
}

func commonLength(a, b string) int {
	i := 0
	for i < len(a) && i < len(b) && a[i] == b[i] {
		i++
	}
	return i
}

// rule is what remains of an ACL once its pattern and grantee are known.
type rule struct {
	id         uuid.UUID
	host       string // an address or a range has several spellings
	operation  kmsg.ACLOperation
	permission kmsg.ACLPermissionType
}

// grantee is the principal and host of an ACL.
type grantee struct {
	hash    int32
	kind    string // the principal's type
	name    string
	host    netip.Addr // zero for every host
	isRange bool       // host is the first address of a network
	bits    int        // the network's prefix length
	// unusable holds a principal and host that match nobody, such as a host name. They still count as ACLs of the resource.
	unusable string
}

func newGrantee(p principal.Principal, host netip.Addr) grantee {
	address := host.As16()
	return grantee{
		hash: int32(xxh3.HashString(p.Name) ^ xxh3.Hash(address[:])),
		kind: p.Type,
		name: p.Name,
		host: host,
	}
}

func granteeOf(e Entry) grantee {
	p, validPrincipal := principal.Parse(e.Principal)
	if validPrincipal && IsRange(e.Host) {
		if network, err := ParseRange(e.Host); err == nil {
			return rangeGrantee(p, network)
		}
	}
	host, validHost := ParseHost(e.Host)
	if !validPrincipal || !validHost && e.Host != Wildcard {
		text := e.Principal + "\x00" + e.Host
		return grantee{hash: int32(xxh3.HashString(text)), unusable: text}
	}
	return newGrantee(p, host)
}

// grant is the rules of one grantee.
type grant struct {
	who   grantee
	rules []rule
}

// grants are the ACLs of one resource pattern.
type grants struct {
	byHash sorted.Map[int32, []grant] // hashes are much cheaper to compare than grantees
	// shapes has the bit of each shape of grantee that was ever added, so that a decision skips lookups that cannot succeed.
	shapes uint8
	// hasGroups is set if a group was ever added.
	hasGroups bool
	// lengths has the prefix length of each range that was ever added.
	lengths []int
}

// The shapes of a grantee are sums of these.
const (
	oneHost = 1 << iota
	everyUser
	shapeCount
)

func (g grantee) shape() int {
	shape := 0
	if g.host.IsValid() {
		shape += oneHost
	}
	if g.kind == principal.UserType && g.name == Wildcard {
		shape += everyUser
	}
	return shape
}

func (g *grants) empty() bool { return g.byHash.Len() == 0 }

func (g *grants) get(who grantee) []rule {
	bucket, _ := g.byHash.Get(who.hash)
	for i := range bucket {
		if bucket[i].who == who {
			return bucket[i].rules
		}
	}
	return nil
}

func (g *grants) with(who grantee, rules []rule) grants {
	bucket, _ := g.byHash.Get(who.hash)
	others := slices.DeleteFunc(slices.Clone(bucket), func(old grant) bool { return old.who == who })
	if len(rules) > 0 {
		next := grants{g.byHash.Set(who.hash, append(others, grant{who, rules})), g.shapes, g.hasGroups, g.lengths}
		next.hasGroups = g.hasGroups || who.kind == principal.GroupType
		if !who.isRange {
			next.shapes |= 1 << who.shape()
		} else if !slices.Contains(g.lengths, who.bits) {
			next.lengths = append(slices.Clip(g.lengths), who.bits)
		}
		return next
	}
	if len(others) > 0 {
		return grants{g.byHash.Set(who.hash, others), g.shapes, g.hasGroups, g.lengths}
	}
	m := g.byHash.Delete(who.hash)
	if m.Len() == 0 {
		return grants{}
	}
	return grants{m, g.shapes, g.hasGroups, g.lengths}
}

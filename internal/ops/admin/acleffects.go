package admin

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
)

// unnamed is a name, or the end of one, that no ACL mentions.
const unnamed = "\x00"

const everyUser = principal.UserType + ":" + acl.Wildcard

// right is an operation on the cluster, or on all topics.
type right struct {
	operation kmsg.ACLOperation
	kind      kmsg.ACLResourceType
}

func onCluster(operation kmsg.ACLOperation) right {
	return right{operation, kmsg.ACLResourceTypeCluster}
}

// clusterAction is the right without which nodes refuse each other.
func clusterAction() right { return onCluster(kmsg.ACLOperationClusterAction) }

func (r right) String() string {
	if r.kind == kmsg.ACLResourceTypeTopic {
		return ACLName(ACLOperations, int(r.operation)) + " on all topics"
	}
	return ACLName(ACLOperations, int(r.operation)) + " on the cluster"
}

func (r right) isGranted(s acl.Set, rules acl.Policy, who acl.Subject) bool {
	name := acl.ClusterName
	if r.kind == kmsg.ACLResourceTypeTopic {
		name = unnamed
	}
	return rules.Decide(s, who, r.operation, r.kind, name) == acl.Allowed
}

// loss is a right that a change takes from a principal.
type loss struct {
	right right
	who   string
}

func (l loss) isFound() bool { return l.right != right{} }

// aclChange is the ACLs before and after a change.
type aclChange struct {
	before, after  acl.Set
	changed        []acl.Entry
	hosts          map[string][]netip.Addr // by the principals in the ACLs that concern nodes
	principals     []string                // the keys of hosts, in the order of the ACLs
	deniedGroups   []string                // those of the added DENY rules
	isAimedAtNodes bool
}

func newACLChange(current, add, remove []acl.Entry) aclChange {
	c := aclChange{changed: slices.Concat(remove, add), hosts: map[string][]netip.Addr{}}
	c.isAimedAtNodes = revokesClusterAction(add, remove)
	isRemoved := map[acl.Entry]bool{}
	for _, e := range remove {
		isRemoved[e] = true
	}
	kept := slices.DeleteFunc(slices.Clone(current), func(e acl.Entry) bool { return isRemoved[e] })
	c.before = newACLSet(current).WithRanges(true)
	c.after = newACLSet(append(kept, add...)).WithRanges(true)
	for i, e := range slices.Concat(current, add) {
		if !concernsNodes(e) {
			continue
		}
		if c.hosts[e.Principal] == nil {
			c.principals = append(c.principals, e.Principal)
		}
		c.hosts[e.Principal] = append(c.hosts[e.Principal], pickAddress(e.Host))
		if i >= len(current) && isDeny(e) && principal.IsGroup(e.Principal) {
			c.deniedGroups = append(c.deniedGroups, e.Principal)
		}
	}
	c.deniedGroups = slices.Compact(c.deniedGroups)
	for name, hosts := range c.hosts {
		slices.SortFunc(hosts, netip.Addr.Compare)
		c.hosts[name] = slices.Compact(hosts)
	}
	return c
}

// pickAddress returns an address that an ACL's host matches. The zero value matches only the wildcard.
func pickAddress(host string) netip.Addr {
	if address, ok := acl.ParseHost(host); ok {
		return address
	}
	if network, err := acl.ParseRange(host); err == nil {
		return network.Addr()
	}
	return netip.Addr{}
}

// concernsNodes reports whether an ACL is on the cluster or on all topics.
func concernsNodes(e acl.Entry) bool {
	isOnAllTopics := e.ResourceType == kmsg.ACLResourceTypeTopic && e.ResourceName == acl.Wildcard
	return isOnAllTopics || e.ResourceType == kmsg.ACLResourceTypeCluster
}

func isDeny(e acl.Entry) bool { return e.Permission == kmsg.ACLPermissionTypeDeny }

// revokesClusterAction reports whether a change removes or denies that right by name. Only nodes have a use for it.
func revokesClusterAction(add, remove []acl.Entry) bool {
	names := func(e acl.Entry) bool { return e.Operation == kmsg.ACLOperationClusterAction }
	return slices.ContainsFunc(add, func(e acl.Entry) bool { return names(e) && isDeny(e) }) ||
		slices.ContainsFunc(remove, func(e acl.Entry) bool { return names(e) && !isDeny(e) })
}

// findNodeLoss is findLoss for the rights of a node. Whoever lacks CLUSTER_ACTION is none.
func (c aclChange) findNodeLoss(user string, rules acl.Policy) loss {
	return c.findLoss(user, rules, clusterAction(), clusterAction(),
		onCluster(kmsg.ACLOperationDescribe), onCluster(kmsg.ACLOperationDescribeConfigs),
		onCluster(kmsg.ACLOperationCreate), right{kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic})
}

// findLoss returns the first of the rights that a user loses, or that anybody loses if user is "".
// Unless required is zero, only those count who had that right.
func (c aclChange) findLoss(user string, rules acl.Policy, required right, rights ...right) loss {
	subjects := c.listSubjects(user)
	if required != (right{}) {
		lacksIt := func(who acl.Subject) bool { return !required.isGranted(c.before, rules, who) }
		subjects = slices.DeleteFunc(subjects, lacksIt)
	}
	for _, r := range rights {
		for _, who := range subjects {
			if r.isGranted(c.before, rules, who) && !r.isGranted(c.after, rules, who) {
				return loss{r, who.Principal.String()}
			}
		}
	}
	return loss{}
}

// listSubjects tries the addresses that ACLs name and one more, because a client does not know which one nodes see.
// An unknown user may be any principal, and a member of the groups that get a DENY.
func (c aclChange) listSubjects(user string) (subjects []acl.Subject) {
	add := func(name string, groups ...string) {
		who, _ := principal.Parse(name)
		if who.Type == principal.GroupType {
			who, groups = principal.User(unnamed), append(groups, name)
		}
		hosts := slices.Concat([]netip.Addr{{}}, c.hosts[name], c.hosts[everyUser])
		var groupNames []string
		for _, group := range groups {
			parsed, _ := principal.Parse(group)
			groupNames, hosts = append(groupNames, parsed.Name), append(hosts, c.hosts[group]...)
		}
		if members, err := principal.NewGroups(groupNames); err == nil { // no client has a group that is refused
			who.Groups = members
		}
		for _, host := range hosts {
			subjects = append(subjects, acl.Subject{Principal: who, Host: host})
		}
	}
	if user != "" {
		add(principal.User(user).String())
		return subjects
	}
	for _, name := range append([]string{principal.User(unnamed).String()}, c.principals...) {
		add(name)
		for _, group := range c.deniedGroups {
			add(name, group)
		}
	}
	return subjects
}

// findCause returns the changed ACL beside which a loss is shown.
func (c aclChange) findCause(lost loss) acl.Entry {
	rank := func(e acl.Entry) int {
		switch {
		case !concernsNodes(e), e.ResourceType != lost.right.kind:
			return 3
		case e.Principal != lost.who && e.Principal != everyUser:
			return 2
		case e.Operation != lost.right.operation && e.Operation != kmsg.ACLOperationAll:
			return 1
		}
		return 0
	}
	return slices.MinFunc(c.changed, func(a, b acl.Entry) int { return cmp.Compare(rank(a), rank(b)) })
}

func newACLSet(entries []acl.Entry) (s acl.Set) {
	for i, e := range entries {
		binary.BigEndian.PutUint64(e.ID[:], uint64(i)+1)
		s = s.With(e)
	}
	return s
}

// hasACLs reports whether every resource that e's pattern covers has an ACL.
func hasACLs(s acl.Set, e acl.Entry) bool {
	name := e.ResourceName
	switch {
	case e.ResourceType == kmsg.ACLResourceTypeCluster:
		name = acl.ClusterName
	case e.Pattern == kmsg.ACLResourcePatternTypePrefixed:
		name += unnamed
	case name == acl.Wildcard:
		name = unnamed
	}
	return acl.Policy{}.Decide(s, acl.Subject{Principal: principal.User(unnamed)}, kmsg.ACLOperationDescribe, e.ResourceType, name) != acl.DeniedNoACL
}

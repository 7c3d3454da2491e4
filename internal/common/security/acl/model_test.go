package acl

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/principal"
)

// plainList is a Set without the index. It shares no code with the product.
type plainList struct {
	entries []Entry
	ranges  bool
}

func (l plainList) without(id uuid.UUID) plainList {
	l.entries = slices.DeleteFunc(slices.Clone(l.entries), func(e Entry) bool { return e.ID == id })
	return l
}

func (l plainList) with(e Entry) plainList {
	l = l.without(e.ID)
	l.entries = append(l.entries, e)
	return l
}

func (l plainList) contains(e Entry) bool {
	return slices.ContainsFunc(l.entries, func(old Entry) bool {
		old.ID = e.ID
		return old == e
	})
}

func namesGroupOf(e Entry, groups *principal.Groups) bool {
	name, isGroup := strings.CutPrefix(e.Principal, "Group:")
	return isGroup && (slices.Contains(groups.Names(), name) || groups.AreUnknown() && e.Permission == deny)
}

func (l plainList) deniesAnyOf(groups *principal.Groups) bool {
	return slices.ContainsFunc(l.entries, func(e Entry) bool { return e.Permission == deny && namesGroupOf(e, groups) })
}

func (l plainList) appliesTo(e Entry, who Subject) bool {
	user := e.Principal == "User:*" || e.Principal == "User:"+who.Principal.Name
	if !user && !namesGroupOf(e, who.Principal.Groups) {
		return false
	}
	host := who.Host.Unmap().WithZone("")
	if network, err := netip.ParsePrefix(e.Host); err == nil {
		return l.ranges && network.Contains(host)
	}
	return e.Host == "*" || e.Host == host.String() ||
		e.Host == strings.Replace(host.String(), "::", ":0:0:0:0:0:0:", 1)
}

func (l plainList) decide(who Subject, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) Decision {
	decision := DeniedNoACL
	for _, e := range l.entries {
		byPrefix := e.Pattern == prefixed && strings.HasPrefix(name, e.ResourceName)
		byName := e.Pattern == literal && (e.ResourceName == name || e.ResourceName == "*")
		if e.ResourceType != kind || !byPrefix && !byName {
			continue
		}
		decision = max(decision, DeniedNoMatch)
		if !l.appliesTo(e, who) {
			continue
		}
		named := e.Operation == op || e.Operation == all
		implied := op == describe && (e.Operation == read || e.Operation == write)
		if e.Permission == deny && named {
			return DeniedByACL
		}
		if e.Permission == allow && (named || implied) {
			decision = Allowed
		}
	}
	return decision
}

// generator draws from few values, so that ACLs often share a pattern, a principal or a host.
type generator struct {
	*rand.Rand
	maxNameLength int
}

func (g generator) pickName() string {
	name := ""
	for range g.IntN(g.maxNameLength + 1) {
		name += pick(g.Rand, "a", "a", "b", "b", "*")
	}
	return name
}

func (g generator) pickEntry() Entry {
	return Entry{
		ID:           id(g.IntN(40)),
		ResourceType: pick(g.Rand, topic, topic, group),
		ResourceName: g.pickName(),
		Pattern:      pick(g.Rand, literal, prefixed),
		Principal:    pick(g.Rand, "User:a", "User:b", "User:*", "Group:a", "Group:b", "Group:*", "a", "b"),
		Host: pick(g.Rand, "*", "*", "*", "*", "10.0.0.1", "10.0.1.1", "fe80:0:0:0:0:0:0:1", "fe80::1", "host",
			"10.0.0.0/24", "10.0.0.9/24", "10.0.0.0/8", "fe80::/16"),
		Operation:  pick(g.Rand, read, write, describe, all),
		Permission: pick(g.Rand, allow, allow, deny),
	}
}

func (g generator) pickSubject(t *testing.T) Subject {
	who := subject(pick(g.Rand, "a", "b", "*"), pick(g.Rand, "10.0.0.1", "::ffff:10.0.0.1", "10.0.1.1", "fe80::1%0"))
	// A subject with many groups takes another path than one with few.
	names := strings.Fields(pick(g.Rand, "", "a", "*", "a b", "a c d e f g h i j", "a b c d e f g h i"))
	who.Principal.Groups = mustGroups(t, names...)
	if g.IntN(6) == 0 {
		who.Principal.Groups = principal.UnknownGroups()
	}
	return who
}

func mustGroups(t *testing.T, names ...string) *principal.Groups {
	t.Helper()
	groups, err := principal.NewGroups(names)
	if err != nil {
		t.Fatal(err)
	}
	return groups
}

func (g generator) compare(t *testing.T, seed uint64, set Set, list plainList) {
	who := g.pickSubject(t)
	op, kind, name := pick(g.Rand, read, write, describe), pick(g.Rand, topic, topic, group), g.pickName()
	if got, want := (Policy{}).Decide(set, who, op, kind, name), list.decide(who, op, kind, name); got != want {
		t.Fatalf("seed %d: %v in %v, %v %v %q: %v, want %v",
			seed, who, who.Principal.Groups.Names(), op, kind, name, got, want)
	}
	if groups := who.Principal.Groups; set.DeniesAnyOf(groups) != list.deniesAnyOf(groups) {
		t.Fatalf("seed %d: DeniesAnyOf(%v) is %t", seed, groups.Names(), set.DeniesAnyOf(groups))
	}
}

func TestIndexEqualsPlainList(t *testing.T) {
	for seed := range uint64(100) {
		g := generator{rand.New(rand.NewPCG(seed, 0)), int(seed % 5)}
		list := plainList{ranges: seed%4 > 0}
		set := Set{}.WithRanges(list.ranges)
		var sets []Set
		var lists []plainList
		for range 100 {
			e, removed := g.pickEntry(), id(g.IntN(40))
			if set.Contains(e) != list.contains(e) {
				t.Fatalf("seed %d: Contains(%+v) is %t", seed, e, set.Contains(e))
			}
			set, list = set.With(e), list.with(e)
			if !set.Contains(e) {
				t.Fatalf("seed %d: %+v was not added", seed, e)
			}
			set, list = set.Without(removed), list.without(removed)
			sets, lists = append(sets, set), append(lists, list)
		}
		for i := range sets { // later changes must not show in earlier sets
			for range 10 {
				g.compare(t, seed, sets[i], lists[i])
			}
		}
		for _, e := range list.entries {
			set = set.Without(e.ID)
		}
		if set.Len() != 0 || set.roots[topic] != nil || set.roots[group] != nil {
			t.Fatalf("seed %d: an emptied set keeps index nodes", seed)
		}
	}
}

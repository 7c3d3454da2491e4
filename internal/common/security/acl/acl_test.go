package acl

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/principal"
)

const (
	topic    = kmsg.ACLResourceTypeTopic
	group    = kmsg.ACLResourceTypeGroup
	literal  = kmsg.ACLResourcePatternTypeLiteral
	prefixed = kmsg.ACLResourcePatternTypePrefixed
	allow    = kmsg.ACLPermissionTypeAllow
	deny     = kmsg.ACLPermissionTypeDeny
	read     = kmsg.ACLOperationRead
	write    = kmsg.ACLOperationWrite
	describe = kmsg.ACLOperationDescribe
	all      = kmsg.ACLOperationAll
)

func id(n int) (u uuid.UUID) {
	binary.BigEndian.PutUint64(u[8:], uint64(n))
	return u
}

func setOf(entries ...Entry) (s Set) {
	for i, e := range entries {
		e.ID = id(i)
		s = s.With(e)
	}
	return s
}

func entry(permission kmsg.ACLPermissionType, who, host string, op kmsg.ACLOperation, pattern kmsg.ACLResourcePatternType, name string) Entry {
	return Entry{ResourceType: topic, ResourceName: name, Pattern: pattern, Principal: who, Host: host, Operation: op, Permission: permission}
}

func subject(name, host string) Subject {
	return Subject{principal.User(name), netip.MustParseAddr(host)}
}

func TestDecide(t *testing.T) {
	s := setOf(
		entry(allow, "User:alice", "*", read, literal, "orders"),
		entry(allow, "User:*", "*", all, prefixed, "pub"),
		entry(deny, "User:bob", "*", read, prefixed, "public"),
		entry(deny, "User:*", "10.0.0.9", all, literal, "pub1"),
		entry(allow, "User:carol", "0:0:0:0:0:0:0:1", write, literal, "six"),
		entry(allow, "User:dave", "::1", write, literal, "six"),
		entry(allow, "User:erin", "localhost", write, literal, "named"),
		entry(allow, "User:alice", "*", read, prefixed, "*"),
		entry(deny, "User:root", "*", all, literal, "orders"),
	)
	p := Policy{SuperUsers: map[principal.Principal]bool{principal.User("root"): true}}
	for _, c := range []struct {
		who  Subject
		op   kmsg.ACLOperation
		name string
		want Decision
	}{
		{subject("alice", "10.0.0.1"), read, "orders", Allowed},
		{subject("alice", "10.0.0.1"), describe, "orders", Allowed},
		{subject("alice", "10.0.0.1"), write, "orders", DeniedNoMatch},
		{subject("Alice", "10.0.0.1"), read, "orders", DeniedNoMatch},
		{subject("alice", "10.0.0.1"), read, "orders2", DeniedNoACL},
		{subject("alice", "10.0.0.1"), read, "order", DeniedNoACL},
		{subject("bob", "10.0.0.1"), read, "public-1", DeniedByACL},
		{subject("bob", "10.0.0.1"), describe, "public-1", Allowed},
		{subject("bob", "10.0.0.1"), read, "pub1", Allowed},
		{subject("bob", "::ffff:10.0.0.9"), read, "pub1", DeniedByACL},
		{subject("carol", "::1"), write, "six", Allowed},
		{subject("dave", "::1"), write, "six", Allowed},
		{subject("erin", "127.0.0.1"), write, "named", DeniedNoMatch},
		{subject("root", "10.0.0.1"), read, "orders", Allowed},
		{Subject{Principal: principal.Principal{Type: "User", Name: "alice", Token: true}}, read, "orders", Allowed},
		{Subject{Principal: principal.Principal{Type: "User", Name: "root", Token: true}}, write, "orders", Allowed},
		{Subject{}, read, "pub", DeniedNoMatch},
	} {
		if got := p.Decide(s, c.who, c.op, topic, c.name); got != c.want {
			t.Errorf("%v %v %s: %v, want %v", c.who, c.op, c.name, got, c.want)
		}
		open := Policy{SuperUsers: p.SuperUsers, AllowIfNoACL: true}
		if got := open.Decide(s, c.who, c.op, topic, c.name); (got == Allowed) != (c.want == Allowed || c.want == DeniedNoACL) {
			t.Errorf("%v %v %s with AllowIfNoACL: %v", c.who, c.op, c.name, got)
		}
	}
}

func TestAllowsAny(t *testing.T) {
	allowed := func(pattern kmsg.ACLResourcePatternType, name string) Entry {
		return entry(allow, "User:a", "*", write, pattern, name)
	}
	denied := func(pattern kmsg.ACLResourcePatternType, name string) Entry {
		return entry(deny, "User:a", "*", all, pattern, name)
	}
	for i, c := range []struct {
		set  Set
		want bool
	}{
		{setOf(), false},
		{setOf(allowed(literal, "t")), true},
		{setOf(entry(allow, "User:b", "*", write, literal, "t")), false},
		{setOf(allowed(literal, "t"), denied(literal, "t")), false},
		{setOf(allowed(literal, "tx"), denied(prefixed, "t")), false},
		{setOf(allowed(prefixed, "tx"), denied(prefixed, "t")), false},
		{setOf(allowed(prefixed, "t"), denied(prefixed, "tx"), denied(literal, "t")), true},
		{setOf(allowed(prefixed, "t"), denied(literal, "*")), false},
		{setOf(allowed(literal, "*"), denied(prefixed, "h")), true},
	} {
		if got := (Policy{}).AllowsAny(c.set, subject("a", "10.0.0.1"), write, topic); got != c.want {
			t.Errorf("case %d: %v", i, got)
		}
	}
	open, who := Policy{AllowIfNoACL: true}, subject("b", "10.0.0.1")
	if !open.AllowsAny(setOf(allowed(prefixed, "t")), who, write, topic) || open.AllowsAny(setOf(allowed(literal, "*")), who, write, topic) {
		t.Error("AllowIfNoACL must count exactly when some name has no ACL")
	}
}

func TestFilter(t *testing.T) {
	entries := []Entry{
		entry(allow, "User:a", "*", read, literal, "abc"), entry(allow, "User:a", "*", read, literal, "*"),
		entry(deny, "User:b", "*", all, prefixed, "ab"), entry(allow, "User:a", "h", write, prefixed, "abc"),
	}
	for want, change := range map[string]func(*Filter){
		"0123": func(*Filter) {},
		"03":   func(f *Filter) { f.ResourceName = new("abc") },
		"12":   func(f *Filter) { f.ResourceName, f.Pattern = new("abd"), kmsg.ACLResourcePatternTypeMatch },
		"23":   func(f *Filter) { f.Pattern = prefixed },
		"01":   func(f *Filter) { f.Operation = read },
		"2":    func(f *Filter) { f.Permission = deny },
		"013":  func(f *Filter) { f.Principal = new("User:a") },
		"3":    func(f *Filter) { f.Host = new("h") },
		"":     func(f *Filter) { f.ResourceType = group },
	} {
		f := Filter{
			ResourceType: kmsg.ACLResourceTypeAny, Pattern: kmsg.ACLResourcePatternTypeAny,
			Operation: kmsg.ACLOperationAny, Permission: kmsg.ACLPermissionTypeAny,
		}
		change(&f)
		got := ""
		for i, e := range entries {
			if f.Matches(e) {
				got += fmt.Sprint(i)
			}
		}
		if got != want {
			t.Errorf("%+v selects %q, want %q", f, got, want)
		}
	}
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// largeSets are shapes of 10,000 ACLs. In each, user-7 at 10.0.0.7 may read team-7.orders.
func largeSets() map[string]Set {
	sets := map[string]Set{}
	for shape, build := range map[string]func(i int) Entry{
		"literals": func(i int) Entry {
			return entry(allow, fmt.Sprint("User:user-", i), "*", read, literal, fmt.Sprint("team-", i, ".orders"))
		},
		"prefixes": func(i int) Entry {
			return entry(allow, fmt.Sprint("User:user-", i), "*", read, prefixed, fmt.Sprint("team-", i))
		},
		"users": func(i int) Entry { return entry(allow, fmt.Sprint("User:user-", i), "*", read, literal, "*") },
		"hosts": func(i int) Entry {
			return entry(allow, "User:user-7", fmt.Sprint("10.0.", i/250, ".", i%250), read, prefixed, "team-")
		},
		"mixed": func(i int) Entry {
			names := []string{"*", "team-", fmt.Sprint("team-", i/4, "."), fmt.Sprint("team-", i/4, ".orders")}
			patterns := []kmsg.ACLResourcePatternType{literal, prefixed, prefixed, literal}
			return entry(allow, fmt.Sprint("User:user-", i/4), []string{"*", "10.0.0.7", "*"}[i%3], read, patterns[i%4], names[i%4])
		},
	} {
		var entries []Entry
		for i := range 10_000 {
			entries = append(entries, build(i))
		}
		sets[shape] = setOf(entries...)
	}
	return sets
}

func TestDecideDoesNotAllocate(t *testing.T) {
	who := subject("user-7", "10.0.0.7")
	for shape, s := range largeSets() {
		var d Decision
		if n := testing.AllocsPerRun(10, func() { d = Policy{}.Decide(s, who, read, topic, "team-7.orders") }); n != 0 || d != Allowed {
			t.Errorf("%s: %v with %v allocations", shape, d, n)
		}
	}
}

func BenchmarkDecide(b *testing.B) {
	who := subject("user-7", "10.0.0.7")
	p := Policy{SuperUsers: map[principal.Principal]bool{principal.User("admin"): true}}
	for shape, s := range largeSets() {
		b.Run(shape, func(b *testing.B) {
			for b.Loop() {
				p.Decide(s, who, read, topic, "team-7.orders")
			}
		})
	}
}

func TestGranteesWithOneHashStayApart(t *testing.T) {
	a, b := grantee{hash: 1, unusable: "a"}, grantee{hash: 1, unusable: "b"}
	var both grants
	both = both.with(a, make([]rule, 1))
	both = both.with(b, make([]rule, 2))
	onlyB := both.with(a, nil)
	if len(both.get(a)) != 1 || len(both.get(b)) != 2 || len(onlyB.get(a)) != 0 || len(onlyB.get(b)) != 2 {
		t.Errorf("rules %v and %v; without the first %v and %v", both.get(a), both.get(b), onlyB.get(a), onlyB.get(b))
	}
	if none := onlyB.with(b, nil); !none.empty() {
		t.Error("rules are left")
	}
}

package acl

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDeletingOneACLKeepsAGroupsDeny(t *testing.T) {
	set := setOf(
		entry(allow, "User:bob", "*", read, literal, "t"),
		entry(allow, "User:*", "*", read, literal, "t"),
		entry(deny, "Group:interns", "*", read, literal, "t"),
	).Without(id(0))
	intern := subject("alice", "10.0.0.1")
	intern.Principal.Groups = mustGroups(t, "interns")
	if got := (Policy{}).Decide(set, intern, read, topic, "t"); got != DeniedByACL {
		t.Errorf("got %v", got)
	}
}

func TestDeletingAGranteeWithTheSameHashKeepsADeny(t *testing.T) {
	intern := subject("alice", "10.0.0.1")
	intern.Principal.Groups = mustGroups(t, "interns")
	for _, host := range []string{"*", "10.0.0.0/8"} {
		// The hash leaves out the principal's type.
		set := setOf(
			entry(allow, "User:interns", host, read, literal, "t"),
			entry(deny, "Group:interns", host, read, literal, "t"),
		).WithRanges(true).Without(id(0))
		if got := (Policy{}).Decide(set, intern, read, topic, "t"); got != DeniedByACL {
			t.Errorf("host %s: %v", host, got)
		}
	}
}

func TestSetsWithOneAncestorKeepTheirOwnRanges(t *testing.T) {
	var ancestor Set
	denyFrom := func(s Set, network string) Set {
		e := entry(deny, "User:a", network, read, literal, "t")
		e.ID = id(s.Len())
		return s.With(e).WithRanges(true)
	}
	for _, network := range []string{"1.0.0.0/8", "2.0.0.0/9", "3.0.0.0/10"} {
		ancestor = denyFrom(ancestor, network)
	}
	first := denyFrom(ancestor, "10.0.0.0/16")
	denyFrom(ancestor, "10.0.0.0/24")
	if got := (Policy{}).Decide(first, subject("a", "10.0.0.1"), read, topic, "t"); got != DeniedByACL {
		t.Errorf("got %v", got)
	}
	if first.Equal(first.WithRanges(false)) {
		t.Error("a set equals one in which its ranges match nobody")
	}
}

func TestConnectionWithoutALoginIsAllowedNothing(t *testing.T) {
	open := setOf(entry(allow, "User:*", "*", all, literal, "*"))
	if (Policy{}).AllowsAny(open, Subject{}, write, topic) {
		t.Error("User:* includes it")
	}
}

func TestAllowIncludesOnlyDescribing(t *testing.T) {
	included := map[kmsg.ACLOperation]kmsg.ACLOperation{
		read: describe, write: describe, kmsg.ACLOperationDelete: describe, kmsg.ACLOperationAlter: describe,
		kmsg.ACLOperationAlterConfigs: kmsg.ACLOperationDescribeConfigs,
	}
	for granted := read; granted <= kmsg.ACLOperationDescribeTokens; granted++ {
		set := setOf(entry(allow, "User:a", "*", granted, literal, "t"))
		for op := read; op <= kmsg.ACLOperationDescribeTokens; op++ {
			got := Policy{}.Decide(set, subject("a", "10.0.0.1"), op, topic, "t")
			if want := op == granted || op == included[granted]; (got == Allowed) != want {
				t.Errorf("%v with an ALLOW of %v: %v", op, granted, got)
			}
		}
	}
}

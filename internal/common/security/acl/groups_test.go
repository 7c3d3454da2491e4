package acl

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/principal"
)

func TestGroupsDecide(t *testing.T) {
	set := setOf(
		entry(allow, "Group:staff", "*", read, prefixed, "team."),
		entry(allow, "Group:others", "*", read, prefixed, "team."),
		entry(deny, "User:alice", "*", read, literal, "team.secret"),
		entry(allow, "User:alice", "*", read, literal, "own"),
		entry(deny, "Group:staff", "*", read, literal, "own"),
		entry(allow, "Group:staff", "10.0.0.0/8", read, literal, "near"),
		entry(allow, "Group:staff", "10.0.0.2", read, literal, "far"),
		entry(allow, "Group:*", "*", read, literal, "star"),
		entry(allow, "User:staff", "*", read, literal, "namesake"),
		entry(allow, "Group:alice", "*", read, literal, "namesake"),
	).WithRanges(true)
	p := Policy{SuperUsers: map[principal.Principal]bool{
		principal.User("root"): true, {Type: principal.GroupType, Name: "staff"}: true,
	}}
	for _, count := range []int{1, principal.MaxGroups} {
		names := []string{"staff"}
		for len(names) < count {
			names = append(names, fmt.Sprint(len(names)))
		}
		groups, err := principal.NewGroups(names)
		if err != nil {
			t.Fatal(err)
		}
		alice, root := subject("alice", "10.0.0.1"), subject("root", "10.0.0.1")
		alice.Principal.Groups, root.Principal.Groups = groups, groups
		for name, want := range map[string]Decision{
			"team.a": Allowed, "near": Allowed, "team.secret": DeniedByACL, "own": DeniedByACL,
			"far": DeniedNoMatch, "star": DeniedNoMatch, "namesake": DeniedNoMatch,
		} {
			if got := p.Decide(set, alice, read, topic, name); got != want {
				t.Errorf("%s with %d groups: %v, want %v", name, count, got, want)
			}
			if got := p.Decide(set, root, read, topic, name); got != Allowed {
				t.Errorf("%s for a super user: %v", name, got)
			}
		}
		if n := testing.AllocsPerRun(10, func() { p.Decide(set, alice, read, topic, "team.a") }); n > 0 {
			t.Errorf("%v allocations with %d groups", n, count)
		}
	}
}

func TestDeniesAnyOfFollowsChanges(t *testing.T) {
	groups, err := principal.NewGroups([]string{"billing", "interns"})
	if err != nil {
		t.Fatal(err)
	}
	const allow, deny = kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny
	var set Set
	for i, step := range []struct {
		id         byte
		principal  string
		permission kmsg.ACLPermissionType
		want       bool
	}{
		{1, "User:interns", deny, false},
		{2, "Group:others", deny, false},
		{3, "Group:interns", deny, true},
		{4, "Group:interns", deny, true},
		{3, "Group:interns", allow, true},
		{4, "Group:billing", allow, false},
	} {
		set = set.With(Entry{
			ID: [16]byte{step.id}, Principal: step.principal, Permission: step.permission, Host: "*",
			Pattern: kmsg.ACLResourcePatternTypeLiteral,
		})
		if set.DeniesAnyOf(groups) != step.want {
			t.Errorf("step %d: want %t", i, step.want)
		}
	}
}

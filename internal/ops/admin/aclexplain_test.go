package admin

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
)

func TestExplainACLs(t *testing.T) {
	var entries []acl.Entry
	for _, line := range []string{
		0: "TOPIC shop. PREFIXED User:alice * READ ALLOW",
		1: "TOPIC shop.pay LITERAL Group:interns * READ DENY",
		2: "TOPIC logs LITERAL User:* 10.0.0.0/8 WRITE ALLOW",
		3: "CLUSTER kafka-cluster LITERAL Group:ops * CREATE ALLOW",
	} {
		f := strings.Fields(line)
		entries = append(entries, Binding{f[0], f[1], f[2], f[3], f[4], f[5], f[6]}.Entry())
	}
	number := func(some []acl.Entry) (indexes []int) {
		for _, e := range some {
			indexes = append(indexes, slices.Index(entries, e))
		}
		return indexes
	}
	for _, c := range []struct {
		request, groups, host string
		ranges                bool
		want                  string // the decision, and the deciding, overridden and possible ACLs
	}{
		{request: "DESCRIBE TOPIC shop.pay", groups: "interns", want: "allowed [0] [] []"},
		{request: "READ TOPIC shop.pay", want: "allowed [0] [] [1]"},
		{request: "READ TOPIC shop.pay", groups: "ops", want: "allowed [0] [] []"},
		{request: "READ TOPIC shop.pay", groups: "ops interns", want: "an ACL denies it [1] [0] []"},
		{request: "READ GROUP shop.pay", want: "the resource has no ACLs [] [] []"},
		{request: "WRITE TOPIC logs", ranges: true, want: "no ACL allows it [] [] [2]"},
		{request: "WRITE TOPIC logs", host: "10.1.1.1", ranges: true, want: "allowed [2] [] []"},
		{request: "WRITE TOPIC logs", host: "10.1.1.1", want: "no ACL allows it [] [] []"},
		{request: "CREATE TOPIC new", groups: "ops", want: "allowed [3] [] []"},
		{request: "IDEMPOTENT_WRITE CLUSTER kafka-cluster", host: "10.1.1.1", ranges: true, want: "allowed [2] [] []"},
	} {
		who := acl.Subject{Principal: principal.User("alice")}
		who.Host, _ = netip.ParseAddr(c.host)
		who.Principal.Groups, _ = principal.NewGroups(strings.Fields(c.groups))
		f := strings.Fields(c.request)
		e := Binding{Operation: f[0], ResourceType: f[1]}.Entry()
		x := ExplainACLs(entries, ACLRequest{who, e.Operation, e.ResourceType, f[2]}, c.ranges)
		if got := fmt.Sprint(x.Decision, number(x.Deciding), number(x.Overridden), number(x.Possible)); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

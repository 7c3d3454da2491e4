package admin

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/acl"
	"weir/internal/ops/cli"
)

// TopicACLs is the name of a topic, and all ACLs of its cluster.
type TopicACLs struct {
	Name string
	ACLs []acl.Entry
}

// listRules returns the ACLs that apply to the topic, without their patterns.
func (t TopicACLs) listRules() (rules []acl.Entry) {
	applies := acl.Filter{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: &t.Name, Pattern: kmsg.ACLResourcePatternTypeMatch,
		Operation: kmsg.ACLOperationAny, Permission: kmsg.ACLPermissionTypeAny,
	}
	for _, e := range t.ACLs {
		if applies.Matches(e) {
			rule := acl.Entry{Principal: e.Principal, Host: e.Host, Operation: e.Operation, Permission: e.Permission}
			rules = append(rules, rule)
		}
	}
	return rules
}

// JudgeCopy judges giving a topic's records another name. It compares the rules themselves and not their effects,
// because no client knows who is in which group. Nobody gains unless the copy has another ALLOW, or lacks a DENY.
func (j Judge) JudgeCopy(original, copied TopicACLs) []Risk {
	before, after := original.listRules(), copied.listRules()
	if len(after) == 0 && len(before) > 0 && !j.settings().DeniesByDefault {
		const format = "No ACL applies to %s, so everybody may be able to read these records of %s, which has ACLs."
		return []Risk{{RiskOpensToAll, fmt.Sprintf(format, copied.Name, original.Name)}}
	}
	grants := slices.DeleteFunc(slices.Clone(after), isDeny)
	if len(grants) == 0 {
		return nil
	}
	denials := slices.DeleteFunc(slices.Clone(before), func(e acl.Entry) bool { return !isDeny(e) })
	var risks []Risk
	if who := listPrincipalsOfMissing(denials, after); len(who) > 0 {
		const format = "A DENY for %s applies to %s, but not to its copy %s."
		risks = append(risks, Risk{RiskLiftsDeny, fmt.Sprintf(format, cli.Some(who), original.Name, copied.Name)})
	}
	if who := listPrincipalsOfMissing(grants, before); len(who) > 0 {
		const format = "An ALLOW for %s applies to the copy %s, but not to %s."
		risks = append(risks, Risk{RiskLiftsDeny, fmt.Sprintf(format, cli.Some(who), copied.Name, original.Name)})
	}
	return risks
}

// listPrincipalsOfMissing returns the principals of the rules that others lacks.
func listPrincipalsOfMissing(rules, others []acl.Entry) (principals []string) {
	has := map[acl.Entry]bool{}
	for _, e := range others {
		has[e] = true
	}
	for _, e := range rules {
		if !has[e] {
			principals = append(principals, e.Principal)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(principals)))
}

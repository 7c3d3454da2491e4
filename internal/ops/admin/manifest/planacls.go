package manifest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/acl"
	"weir/internal/ops/admin"
)

// aclsPerRequest is well below the 10,000 records that a controller writes at once.
const aclsPerRequest = 1000

func (p *Plan) planACLs(spec *Spec, state *State, prune bool) {
	missing := maps.Clone(spec.ACLs)
	var remove []acl.Entry
	for _, e := range state.ACLs {
		delete(missing, e)
		if _, declared := spec.ACLs[e]; prune && !declared && spec.Principals[e.Principal] {
			remove = append(remove, e)
		}
	}
	add := slices.SortedFunc(maps.Keys(missing), compareACLs)
	slices.SortFunc(remove, compareACLs)
	risks := state.Judge.JudgeACLs(state.ACLs, add, remove)
	for _, e := range add {
		p.addChange(Add, "acl", e.Principal, describeACL(e), risks[e]...)
		if isDeny(e) { // the judge has its mistakes
			continue
		}
		// Clusters have such ACLs, so exports do too.
		for _, mistake := range admin.LikelyACLMistakes(e, "declare a prefix", "give each topic its own ACL") {
			p.warnf("%s: %s", spec.ACLs[e], mistake)
		}
	}
	p.Warnings = slices.Compact(p.Warnings)
	for _, e := range remove {
		p.addChange(Remove, "acl", e.Principal, describeACL(e), risks[e]...)
	}
	p.refuseLockout(state, risks.List())
	p.orderACLs(state.ACLs, add, remove)
}

// orderACLs adds DENY rules first and removes them last, and adds ALLOW rules before it removes any. So at every step,
// a request is allowed only if the old or the new ACLs allow it, and the ALLOW rules leave no gap.
func (p *Plan) orderACLs(current, add, remove []acl.Entry) {
	// With allow.everyone.if.no.acl.found, the cluster's first ACL would shut the caller out before its own arrives.
	var together []acl.Entry
	if !slices.ContainsFunc(current, isOnCluster) {
		together, add = splitACLs(add, isOnCluster)
	}
	denies, allows := splitACLs(add, isDeny)
	p.AddACLs = slices.Concat(batchACLs(denies), batchACLs(allows))
	if len(together) > 0 {
		p.FirstClusterACLs = [][]acl.Entry{together}
	}
	denies, allows = splitACLs(remove, isDeny)
	p.RemoveACLs = slices.Concat(batchACLs(allows), batchACLs(denies))
}

// refuseLockout refuses to take away the ACLs by which the caller manages ACLs, because it could not finish the run.
// Without ACLs on the cluster, the caller is probably a super user.
func (p *Plan) refuseLockout(state *State, risks []admin.Risk) {
	const advice = "; keep ALTER and DESCRIBE on the cluster in the files, or make that change with weir acls"
	locksOut := func(r admin.Risk) bool { return r.Kind == admin.RiskLocksOutCaller }
	switch {
	case !slices.ContainsFunc(risks, locksOut), !slices.ContainsFunc(state.ACLs, isOnCluster):
	case state.Judge.Caller == "":
		p.Conflicts = append(p.Conflicts,
			errors.New("a principal would lose the right to list or change ACLs, and it may be this client's"+advice))
	default:
		p.Conflicts = append(p.Conflicts,
			fmt.Errorf("this client's user %q would lose the right to list or change ACLs"+advice, state.Judge.Caller))
	}
}

func isOnCluster(e acl.Entry) bool { return e.ResourceType == kmsg.ACLResourceTypeCluster }

func isDeny(e acl.Entry) bool { return e.Permission == kmsg.ACLPermissionTypeDeny }

func splitACLs(entries []acl.Entry, matches func(acl.Entry) bool) (matching, others []acl.Entry) {
	for _, e := range entries {
		if matches(e) {
			matching = append(matching, e)
		} else {
			others = append(others, e)
		}
	}
	return matching, others
}

func batchACLs(entries []acl.Entry) [][]acl.Entry {
	return slices.Collect(slices.Chunk(entries, aclsPerRequest))
}

func compareACLs(a, b acl.Entry) int {
	return cmp.Or(
		cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.ResourceType, b.ResourceType),
		cmp.Compare(a.ResourceName, b.ResourceName), cmp.Compare(a.Pattern, b.Pattern), cmp.Compare(a.Host, b.Host),
		cmp.Compare(a.Permission, b.Permission), cmp.Compare(a.Operation, b.Operation),
	)
}

func describeACL(e acl.Entry) string {
	text := fmt.Sprintf("%s %s on %s", namePermission(e), nameOperation(e), nameResource(e))
	if !isOnCluster(e) {
		text += " " + e.ResourceName
	}
	if e.Host != acl.Wildcard {
		text += " from " + e.Host
	}
	return text
}

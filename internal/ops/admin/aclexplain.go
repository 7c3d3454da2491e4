package admin

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
)

// ACLRequest is one operation of a client on one resource.
type ACLRequest struct {
	Who       acl.Subject // its host and groups are zero if they are unknown
	Operation kmsg.ACLOperation
	Type      kmsg.ACLResourceType
	Name      string
}

// ACLExplanation is what brokers decide for a client that is no super user, without allow.everyone.if.no.acl.found.
type ACLExplanation struct {
	Decision   acl.Decision
	Deciding   []acl.Entry
	Overridden []acl.Entry // ALLOWs that lose to a DENY
	Possible   []acl.Entry // those that would reverse the decision for some host or group that the request leaves open
}

// ExplainACLs decides a request with the brokers' code, and finds the causes by trying each ACL alone.
// matchRanges says whether the cluster's metadata version lets CIDR ranges match.
func ExplainACLs(entries []acl.Entry, r ACLRequest, matchRanges bool) ACLExplanation {
	direct := explainCheck(entries, r, matchRanges, r.decide)
	var alternative aclCheck
	switch {
	case direct.Decision == acl.Allowed:
		return direct
	case r.Type == kmsg.ACLResourceTypeTopic && r.Operation == kmsg.ACLOperationCreate:
		// CREATE on the cluster is enough, even against a DENY on the topic.
		r.Type, r.Name = kmsg.ACLResourceTypeCluster, acl.ClusterName
		alternative = r.decide
	case r.Operation == kmsg.ACLOperationIdempotentWrite:
		alternative = decideAnyWrite
	default:
		return direct
	}
	other := explainCheck(entries, r, matchRanges, alternative)
	if other.Decision == acl.Allowed {
		return other
	}
	direct.Possible = append(direct.Possible, other.Possible...)
	return direct
}

type aclCheck func(acl.Set, acl.Subject) acl.Decision

func (r ACLRequest) decide(s acl.Set, who acl.Subject) acl.Decision {
	return acl.Policy{}.Decide(s, who, r.Operation, r.Type, r.Name)
}

func decideAnyWrite(s acl.Set, who acl.Subject) acl.Decision {
	if (acl.Policy{}).AllowsAny(s, who, kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic) {
		return acl.Allowed
	}
	return acl.DeniedNoMatch
}

func explainCheck(entries []acl.Entry, r ACLRequest, matchRanges bool, check aclCheck) ACLExplanation {
	decide := func(entries ...acl.Entry) acl.Decision {
		return check(newACLSet(entries).WithRanges(matchRanges), r.Who)
	}
	x := ACLExplanation{Decision: decide(entries...)}
	for _, e := range entries {
		switch alone := decide(e); {
		case alone == x.Decision && (alone == acl.Allowed || alone == acl.DeniedByACL):
			x.Deciding = append(x.Deciding, e)
		case alone == acl.Allowed:
			x.Overridden = append(x.Overridden, e)
		case isReversedBy(x.Decision, decide(assumeMatch(e, r.Who))):
			x.Possible = append(x.Possible, e)
		}
	}
	return x
}

func isReversedBy(decision, other acl.Decision) bool {
	if decision == acl.Allowed {
		return other == acl.DeniedByACL
	}
	return decision != acl.DeniedByACL && other == acl.Allowed
}

// assumeMatch removes an ACL's conditions on what is unknown about a client.
func assumeMatch(e acl.Entry, who acl.Subject) acl.Entry {
	if !who.Host.IsValid() {
		e.Host = acl.Wildcard
	}
	if who.Principal.Groups == nil && principal.IsGroup(e.Principal) {
		e.Principal = who.Principal.String()
	}
	return e
}

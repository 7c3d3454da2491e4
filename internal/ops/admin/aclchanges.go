package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/common/security/acl"
	"weir/internal/ops/admin/client"
)

// ACLOperationsOf are the operations that a kind of resource knows, besides All.
var ACLOperationsOf = map[kmsg.ACLResourceType][]string{
	kmsg.ACLResourceTypeTopic:           {"READ", "WRITE", "CREATE", "DESCRIBE", "DELETE", "ALTER", "DESCRIBE_CONFIGS", "ALTER_CONFIGS"},
	kmsg.ACLResourceTypeGroup:           {"READ", "DESCRIBE", "DELETE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS"},
	kmsg.ACLResourceTypeCluster:         {"CREATE", "CLUSTER_ACTION", "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "IDEMPOTENT_WRITE", "ALTER", "DESCRIBE"},
	kmsg.ACLResourceTypeTransactionalId: {"DESCRIBE", "WRITE", "TWO_PHASE_COMMIT"},
	kmsg.ACLResourceTypeDelegationToken: {"DESCRIBE"},
	kmsg.ACLResourceTypeUser:            {"CREATE_TOKENS", "DESCRIBE_TOKENS"},
}

// CreateACLs adds ACLs, and returns for each why it was refused, or nil.
func CreateACLs(ctx context.Context, c *client.Client, entries []acl.Entry) (refusals []error, _ error) {
	req := kmsg.NewPtrCreateACLsRequest()
	for _, e := range entries {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: e.ResourceType, ResourceName: e.ResourceName, ResourcePatternType: e.Pattern,
			Principal: e.Principal, Host: e.Host, Operation: e.Operation, PermissionType: e.Permission,
		})
	}
	resp, err := client.Send[*kmsg.CreateACLsResponse](ctx, c, "createAcls", req)
	if err != nil {
		return nil, err
	}
	if len(resp.Results) != len(entries) {
		return nil, fmt.Errorf("the response has %d results for %d ACLs", len(resp.Results), len(entries))
	}
	for _, r := range resp.Results {
		refusals = append(refusals, client.Refused(r.ErrorCode, r.ErrorMessage))
	}
	return refusals, nil
}

// ExactACL returns a filter that selects only e.
func ExactACL(e acl.Entry) acl.Filter {
	return acl.Filter{
		ResourceType: e.ResourceType, ResourceName: &e.ResourceName, Pattern: e.Pattern,
		Principal: &e.Principal, Host: &e.Host, Operation: e.Operation, Permission: e.Permission,
	}
}

// DeleteACLs deletes the ACLs that the filters select.
func DeleteACLs(ctx context.Context, c *client.Client, filters ...acl.Filter) error {
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, f := range filters {
		req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: f.ResourceType, ResourceName: f.ResourceName, ResourcePatternType: f.Pattern,
			Principal: f.Principal, Host: f.Host, Operation: f.Operation, PermissionType: f.Permission,
		})
	}
	_, err := client.SendWhole[kmsg.Response](ctx, c, "deleteAcls", client.Routed, req)
	return err
}

// ACLMistakes describes the parts of an ACL that are valid but match no request. That is worst in a DENY.
// askForPrefix says how the caller's user chooses a prefixed pattern.
func ACLMistakes(e acl.Entry, askForPrefix string) []string {
	var out []string
	if e.ResourceName != acl.Wildcard && strings.Contains(e.ResourceName, "*") {
		out = append(out, fmt.Sprintf("the * in %q is not a wildcard; for a prefix, leave it out and %s", e.ResourceName, askForPrefix))
	}
	switch kind, user, _ := strings.Cut(e.Principal, ":"); {
	case kind != "User" && kind != "Group":
		out = append(out, fmt.Sprintf("%q matches no client: principals begin with User: or Group:", e.Principal))
	case kind == "Group" && user == acl.Wildcard:
		out = append(out, "Group:* is not a wildcard; for everybody, write User:*")
	case strings.Contains(user, ",User:"), strings.Contains(user, ",Group:"):
		out = append(out, fmt.Sprintf("%q is one principal; give each user separately", e.Principal))
	case kind == "Group":
		out = append(out, "a group's ACL matches only OAuth logins at Weir brokers with "+config.KeyGroupsClaim)
	}
	address, isAddress := acl.ParseHost(e.Host)
	_, errRange := acl.ParseRange(e.Host)
	if e.Host != acl.Wildcard && errRange != nil && !isAddress {
		const advice = "write *, a CIDR range, or an address such as 10.0.0.1 or 2001:db8::1"
		out = append(out, fmt.Sprintf("host %q matches no client: %s", e.Host, advice))
	}
	if isAddress && acl.FormatHost(address) != e.Host {
		const text = "host %q matches no client at Apache Kafka before 4.4.1 or Weir before 0.10; write %s"
		out = append(out, fmt.Sprintf(text, e.Host, acl.FormatHost(address)))
	}
	return out
}

// LikelyACLMistakes is ACLMistakes for callers that refuse such an ACL or ask about it. It also finds improbable names
// and operations, and leaves out the reminder that every group's ACL gets.
func LikelyACLMistakes(e acl.Entry, askForPrefix, askForEach string) []string {
	kind, name, _ := strings.Cut(e.Principal, ":")
	if kind == "Group" && name != acl.Wildcard {
		e.Principal = "User:" + name
	}
	out := ACLMistakes(e, askForPrefix)
	if e.Pattern == kmsg.ACLResourcePatternTypePrefixed && e.ResourceName == acl.Wildcard {
		out = append(out, "a prefix takes no *; for all names, give * as the name")
	}
	if e.ResourceType == kmsg.ACLResourceTypeTopic && strings.ContainsAny(e.ResourceName, ", |") {
		out = append(out, fmt.Sprintf("no topic matches %q; %s", e.ResourceName, askForEach))
	}
	if name == "" || name != strings.TrimSpace(name) {
		out = append(out, "the principal's name is empty, or begins or ends with a space")
	}
	isCertificate := strings.Contains(name, "=")
	if name != acl.Wildcard && strings.Contains(name, acl.Wildcard) && !isCertificate {
		out = append(out, fmt.Sprintf("the * in %q is not a wildcard; give each principal separately", name))
	}
	operation := ACLName(ACLOperations, int(e.Operation))
	if e.Operation != kmsg.ACLOperationAll && !slices.Contains(ACLOperationsOf[e.ResourceType], operation) {
		out = append(out, operation+" has no effect on this kind of resource")
	}
	return out
}

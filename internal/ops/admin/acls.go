package admin

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/acl"
	"weir/internal/ops/admin/client"
)

// Names as Apache Kafka prints them, at the number of the protocol.
var (
	ACLResourceTypes   = []string{"UNKNOWN", "ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER"}
	ACLPatternTypes    = []string{"UNKNOWN", "ANY", "MATCH", "LITERAL", "PREFIXED"}
	ACLPermissionTypes = []string{"UNKNOWN", "ANY", "DENY", "ALLOW"}
	// ACLOperations are also what --operation takes, without underscores and in any case.
	ACLOperations = []string{
		"UNKNOWN", "ANY", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "CLUSTER_ACTION", "DESCRIBE_CONFIGS", "ALTER_CONFIGS",
		"IDEMPOTENT_WRITE", "CREATE_TOKENS", "DESCRIBE_TOKENS", "TWO_PHASE_COMMIT",
	}
)

// ACLName is a table's entry for a number that may be newer than the table.
func ACLName(table []string, n int) string {
	if n < 0 || n >= len(table) {
		return "UNKNOWN"
	}
	return table[n]
}

// Binding is one ACL, with Apache Kafka's names for its enumerations.
type Binding struct {
	ResourceType   string
	Name           string
	PatternType    string
	Principal      string
	Host           string
	Operation      string
	PermissionType string
}

// Entry returns the ACL with the protocol's numbers. A name that is in no table becomes UNKNOWN, which brokers refuse.
func (b Binding) Entry() acl.Entry {
	number := func(table []string, name string) int { return max(0, slices.Index(table, name)) }
	return acl.Entry{
		ResourceType: kmsg.ACLResourceType(number(ACLResourceTypes, b.ResourceType)), ResourceName: b.Name,
		Pattern: kmsg.ACLResourcePatternType(number(ACLPatternTypes, b.PatternType)), Principal: b.Principal, Host: b.Host,
		Operation:  kmsg.ACLOperation(number(ACLOperations, b.Operation)),
		Permission: kmsg.ACLPermissionType(number(ACLPermissionTypes, b.PermissionType)),
	}
}

// DescribeACLs returns the ACLs of the resources that match. An empty name matches every name.
func DescribeACLs(ctx context.Context, c *client.Client, kind kmsg.ACLResourceType, name string, pattern kmsg.ACLResourcePatternType,
) ([]kmsg.DescribeACLsResponseResource, error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kind, pattern
	if name != "" {
		req.ResourceName = &name
	}
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := client.Send[*kmsg.DescribeACLsResponse](ctx, c, "describeAcls", req)
	if err != nil {
		return nil, err
	}
	return resp.Resources, nil
}

// AllACLs returns every ACL of the cluster.
func AllACLs(ctx context.Context, c *client.Client) ([]Binding, error) {
	found, err := DescribeACLs(ctx, c, kmsg.ACLResourceTypeAny, "", kmsg.ACLResourcePatternTypeAny)
	var out []Binding
	for _, r := range found {
		for _, a := range r.ACLs {
			out = append(out, Binding{
				ResourceType: ACLName(ACLResourceTypes, int(r.ResourceType)), Name: r.ResourceName,
				PatternType: ACLName(ACLPatternTypes, int(r.ResourcePatternType)), Principal: a.Principal, Host: a.Host,
				Operation: ACLName(ACLOperations, int(a.Operation)), PermissionType: ACLName(ACLPermissionTypes, int(a.PermissionType)),
			})
		}
	}
	return out, err
}

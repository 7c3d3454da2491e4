package doctor

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
)

// Access groups the live brokers by their response to DescribeAcls. All have the same ACLs, so more than one group means that
// their settings differ.
type Access struct {
	NoAuthorizer []int32
	Allowed      []int32
	Denied       []int32
}

func (r *reader) access(ctx context.Context) error {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeCluster, kmsg.ACLResourcePatternTypeLiteral
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	var failed failures
	for _, id := range r.Living() {
		resp, _, err := client.Exchange[*kmsg.DescribeACLsResponse](ctx, r.Client, "describeAcls", id, req)
		if err == nil {
			err = client.Refused(resp.ErrorCode, nil)
		}
		if err := r.Access.add(id, err); err != nil {
			failed.add(fmt.Sprintf("broker %d", id), err)
		}
	}
	return failed.err()
}

// add records a broker's response, and returns it if it says nothing about access.
func (a *Access) add(broker int32, response error) error {
	switch {
	case response == nil:
		a.Allowed = append(a.Allowed, broker)
	case errors.Is(response, kerr.SecurityDisabled), errors.Is(response, kerr.UnsupportedVersion):
		a.NoAuthorizer = append(a.NoAuthorizer, broker)
	case errors.Is(response, kerr.ClusterAuthorizationFailed):
		a.Denied = append(a.Denied, broker)
	default:
		return response
	}
	return nil
}

func unequalAccess(c *Cluster) []Finding {
	var out []Finding
	a := c.Access
	if len(a.NoAuthorizer) > 0 && len(a.Allowed)+len(a.Denied) > 0 {
		out = append(out, Finding{
			Severity: Risk,
			Title:    "some brokers do not enforce ACLs",
			Why:      fmt.Sprintf("brokers %v have no authorizer while the others do, so any client may read and write there", a.NoAuthorizer),
			Cures:    []Cure{{What: "give them the other nodes' authorizer.class.name and super.users, and restart them"}},
		})
	}
	if len(a.Allowed) > 0 && len(a.Denied) > 0 {
		out = append(out, Finding{
			Severity: Risk,
			Title:    "brokers give this client different rights",
			Why:      fmt.Sprintf("brokers %v allow it to describe the cluster, and brokers %v deny it", a.Allowed, a.Denied),
			Cures: []Cure{{What: "give all nodes the same super.users, allow.everyone.if.no.acl.found, ssl.client.auth and " +
				"principal mapping rules; their 'request denied' log lines show the principal"}},
		})
	}
	return out
}

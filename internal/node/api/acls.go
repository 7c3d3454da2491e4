package api

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/acl"
)

// errUnknownACLElement closes the connection, as Kafka does for such a request.
var errUnknownACLElement = errors.New("an ACL or filter has the resource type, pattern type, operation or permission UNKNOWN")

// checkACLElements fills in the pattern type, which version 0 lacks, and refuses the value UNKNOWN.
func checkACLElements(version int16, pattern *kmsg.ACLResourcePatternType, kind kmsg.ACLResourceType, op kmsg.ACLOperation,
	permission kmsg.ACLPermissionType,
) error {
	if version == 0 {
		*pattern = kmsg.ACLResourcePatternTypeLiteral
	}
	return unless(*pattern != 0 && kind != 0 && op != 0 && permission != 0, errUnknownACLElement)
}

// DescribeACLs serves DescribeAcls (API key 29), versions 0–3, from this node's image.
//
//	v1  prefixed ACLs (KIP-290); v0 sees only literal ones
//	v2  flexible
//	v3  the resource type USER (KIP-373)
type DescribeACLs struct{ Images Images }

// Key is DescribeAcls.
func (*DescribeACLs) Key() kmsg.Key { return kmsg.DescribeACLs }

func (*DescribeACLs) rule() rule { return onCluster(kmsg.ACLOperationDescribe, refusedDescribeACLs) }

func refusedDescribeACLs(req *kmsg.DescribeACLsRequest, err error) kmsg.Response {
	return &kmsg.DescribeACLsResponse{Version: req.Version, ErrorCode: code(err), ErrorMessage: messageOf(err)}
}

// Handle lists the matching ACLs by resource pattern.
func (h *DescribeACLs) Handle(_ context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.DescribeACLsRequest](r)
	if c.authorizer == nil {
		return reply(refusedDescribeACLs(req, refuse(kerr.SecurityDisabled, "No Authorizer is configured on the broker")))
	}
	if err := checkACLElements(req.Version, &req.ResourcePatternType, req.ResourceType, req.Operation, req.PermissionType); err != nil {
		return wire.Fail{Err: err}
	}
	filter := acl.Filter{
		ResourceType: req.ResourceType, ResourceName: req.ResourceName, Pattern: req.ResourcePatternType,
		Principal: req.Principal, Host: req.Host, Operation: req.Operation, Permission: req.PermissionType,
	}
	res := &kmsg.DescribeACLsResponse{Version: req.Version, ErrorMessage: new(string)}
	rows := map[acl.Entry]int{}
	for e := range h.Images.Image().ACLs().All() {
		if !filter.Matches(e) {
			continue
		}
		pattern := acl.Entry{ResourceType: e.ResourceType, ResourceName: e.ResourceName, Pattern: e.Pattern}
		i, ok := rows[pattern]
		if !ok {
			i, rows[pattern] = len(res.Resources), len(res.Resources)
			res.Resources = append(res.Resources, kmsg.DescribeACLsResponseResource{
				ResourceType: e.ResourceType, ResourceName: e.ResourceName, ResourcePatternType: e.Pattern,
			})
		}
		row := kmsg.DescribeACLsResponseResourceACL{Principal: e.Principal, Host: e.Host, Operation: e.Operation, PermissionType: e.Permission}
		if err := c.reserveRow(&row); err != nil {
			return wire.Fail{Err: err}
		}
		res.Resources[i].ACLs = append(res.Resources[i].ACLs, row)
	}
	return reply(res)
}

// AlterACLs serves CreateAcls (API key 30) and DeleteAcls (31), versions 0–3. The active controller decides. Without an authorizer
// the error is SECURITY_DISABLED.
//
//	CreateAcls  v1 prefixed ACLs (KIP-290); v2 flexible; v3 the resource type USER (KIP-373)
//	DeleteAcls  v1 prefixed ACLs, which v0 never deletes; v2 flexible; v3 the resource type USER
type AlterACLs struct{ Forward }

// Handle forwards the request.
func (h *AlterACLs) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	if c.authorizer == nil && !c.delegated {
		return reply(errorResponse(r, refuse(kerr.SecurityDisabled, "No Authorizer is configured.")))
	}
	var err error
	switch req := r.(type) {
	case *kmsg.CreateACLsRequest:
		for i := 0; i < len(req.Creations) && err == nil; i++ {
			x := &req.Creations[i]
			err = checkACLElements(req.Version, &x.ResourcePatternType, x.ResourceType, x.Operation, x.PermissionType)
		}
	case *kmsg.DeleteACLsRequest:
		for i := 0; i < len(req.Filters) && err == nil; i++ {
			x := &req.Filters[i]
			err = checkACLElements(req.Version, &x.ResourcePatternType, x.ResourceType, x.Operation, x.PermissionType)
		}
	}
	if err != nil {
		return wire.Fail{Err: err}
	}
	return h.Forward.Handle(ctx, c, r)
}

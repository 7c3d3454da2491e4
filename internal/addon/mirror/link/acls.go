package link

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/plan"
	"weir/internal/addon/mirror/source"
	"weir/internal/common/security/acl"
	"weir/internal/node/metadata/image"
)

const aclsPerRequest = 500

func (r *runner) readACLs(ctx context.Context, kind kmsg.ACLResourceType) (*kmsg.DescribeACLsResponse, error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kind, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	return callSource[*kmsg.DescribeACLsResponse](ctx, r, source.AnyBroker, req)
}

func (r *runner) copyACLs(ctx context.Context, x *round) error {
	if !plan.CopiesACLs(x.img, x.link) {
		r.next.ACLs.Count, r.next.skippedACLs = 0, nil
		return nil
	}
	res, err := r.readACLs(ctx, kmsg.ACLResourceTypeAny)
	if err != nil {
		return err
	}
	if err := errorOf(res.ErrorCode, res.ErrorMessage); err != nil {
		return sourceError{fmt.Errorf("read the source's ACLs: %w", err)}
	}
	entries := plan.SourceACLs(res)
	var failed failures
	p := r.compareACLs(x.img, x, entries)
	// An earlier listing is good enough for changing nothing.
	if now := r.o.Clock.Now(); !p.IsEmpty() || !now.Before(r.listAt) {
		if r.local, err = r.listLocal(ctx); err != nil {
			failed.add(fmt.Errorf("list this cluster's groups and transactional ids: %w", err))
			r.listAt = now
		} else {
			r.listAt = now.Add(resendRounds * r.o.Interval)
		}
		img, err := r.currentImage(ctx, x)
		if err != nil {
			return err
		}
		if !plan.CopiesACLs(img, x.link) {
			return errAgain
		}
		p = r.compareACLs(img, x, entries)
	}
	r.next.ACLs.Count, r.next.skippedACLs = p.Count, sanitize(p.Skipped)
	failed.add(r.applyACLs(ctx, p))
	return failed.err()
}

func (r *runner) compareACLs(img *image.Image, x *round, entries []acl.Entry) plan.ACLs {
	local := r.local
	local.Copied, local.OpenWithoutACLs = r.groups.committed, r.o.OpenWithoutACLs
	local.HasUserGroups = r.o.HasUserGroups
	return plan.CompareACLs(img, x.link, entries, local)
}

// applyACLs revokes as much as it can, and grants only if all of that has succeeded.
func (r *runner) applyACLs(ctx context.Context, p plan.ACLs) error {
	var failed failures
	r.addACLs(ctx, slices.Concat(p.KeepAllow, p.AddDeny), &failed)
	r.removeACLs(ctx, p.RemoveAllow, &failed)
	if failed.err() == nil {
		r.addACLs(ctx, p.AddAllow, &failed)
		r.removeACLs(ctx, p.RemoveDeny, &failed)
	}
	if !p.IsEmpty() && failed.err() == nil {
		r.o.Logger.Info("copied the source's ACLs", "link", r.name,
			"added", len(p.KeepAllow)+len(p.AddDeny)+len(p.AddAllow), "removed", len(p.RemoveAllow)+len(p.RemoveDeny))
	}
	return failed.err()
}

func (r *runner) addACLs(ctx context.Context, all []acl.Entry, failed *failures) {
	for entries := range slices.Chunk(all, aclsPerRequest) {
		req := kmsg.NewPtrCreateACLsRequest()
		for _, e := range entries {
			req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
				ResourceType: e.ResourceType, ResourceName: e.ResourceName, ResourcePatternType: e.Pattern,
				Principal: e.Principal, Host: e.Host, Operation: e.Operation, PermissionType: e.Permission,
			})
		}
		res, err := callLocal[*kmsg.CreateACLsResponse](ctx, r, r.o.Controller, req)
		if failed.add(err); err != nil {
			return
		}
		for i, row := range res.Results {
			failed.addFor("add an ACL for", entries[i].Principal, errorOf(row.ErrorCode, row.ErrorMessage))
		}
	}
}

func (r *runner) removeACLs(ctx context.Context, all []acl.Entry, failed *failures) {
	for entries := range slices.Chunk(all, aclsPerRequest) {
		req := kmsg.NewPtrDeleteACLsRequest()
		for _, e := range entries {
			req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
				ResourceType: e.ResourceType, ResourceName: &e.ResourceName, ResourcePatternType: e.Pattern,
				Principal: &e.Principal, Host: &e.Host, Operation: e.Operation, PermissionType: e.Permission,
			})
		}
		res, err := callLocal[*kmsg.DeleteACLsResponse](ctx, r, r.o.Controller, req)
		if failed.add(err); err != nil {
			return
		}
		for i, row := range res.Results {
			failed.addFor("remove an ACL of", entries[i].Principal, errorOf(row.ErrorCode, row.ErrorMessage))
			for _, m := range row.MatchingACLs {
				failed.addFor("remove an ACL of", m.Principal, errorOf(m.ErrorCode, m.ErrorMessage))
			}
		}
	}
}

package capture

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/addon/mirror/source"
)

func (r *run) readAccess(ctx context.Context) {
	r.readACLs(ctx)
	r.readQuotas(ctx)
	r.checkUsers(ctx)
	r.checkTokens(ctx)
}

func (r *run) readACLs(ctx context.Context) {
	res, ok := callAny[*kmsg.DescribeACLsResponse](ctx, r, &kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	})
	if !ok || res.ErrorCode == kerr.SecurityDisabled.Code {
		return
	}
	if err := kerr.ErrorForCode(res.ErrorCode); err != nil && !isDenied(err) {
		r.abort(fmt.Errorf("reading the ACLs: %w", err))
		return
	}
	// The right to read ACLs is also the right to list all groups.
	if res.ErrorCode != 0 {
		r.mayHideTopics = true
		r.deny("the ACLs", "allow it DESCRIBE on the cluster, which also shows whether topics or groups are hidden")
		return
	}
	for _, resource := range res.Resources {
		for _, a := range resource.ACLs {
			r.point.ACLs = append(r.point.ACLs, backup.ACL{
				ResourceType: int8(resource.ResourceType), Resource: resource.ResourceName,
				PatternType: int8(resource.ResourcePatternType), Principal: a.Principal, Host: a.Host,
				Operation: int8(a.Operation), Permission: int8(a.PermissionType),
			})
		}
	}
	r.checkHiddenTopics(ctx, res.Resources)
}

// checkHiddenTopics asks for topics by name, because a listing hides them without an error.
func (r *run) checkHiddenTopics(ctx context.Context, resources []kmsg.DescribeACLsResponseResource) {
	var literals, prefixes []string
	for _, resource := range resources {
		switch {
		case resource.ResourceType != kmsg.ACLResourceTypeTopic:
		case resource.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed:
			prefixes = append(prefixes, resource.ResourceName)
		default:
			literals = append(literals, resource.ResourceName)
		}
	}
	patterns, err := chooseProbes(r.Options, literals, prefixes)
	if err != nil {
		r.abort(fmt.Errorf("checking whether ACLs hide topics: %w", err))
		return
	}
	maps.DeleteFunc(patterns, func(name, _ string) bool { return r.topics[name] != nil })
	res, ok := callAny[*kmsg.MetadataResponse](ctx, r, source.NewMetadataRequest(slices.Sorted(maps.Keys(patterns))))
	if !ok {
		return
	}
	hidden := map[string]bool{}
	for _, row := range res.Topics {
		if row.ErrorCode != kerr.TopicAuthorizationFailed.Code {
			continue
		}
		name := textOf(row.Topic)
		r.mayHideTopics = true
		hidden[patterns[name]] = true
		if r.selects(name) {
			r.deny("some topics", "allow it DESCRIBE on them, or leave them out with --topics or --exclude-topics")
		}
	}
	for _, pattern := range slices.Sorted(maps.Keys(hidden)) {
		r.omissions.add("Any topics that this client may not describe are left out", pattern)
	}
}

func (r *run) readQuotas(ctx context.Context) {
	res, ok := callAny[*kmsg.DescribeClientQuotasResponse](ctx, r, kmsg.NewPtrDescribeClientQuotasRequest())
	if !ok {
		r.omit("Quotas, if there are any,", kerr.UnsupportedVersion, "")
		return
	}
	if !r.checkCode("Quotas", res.ErrorCode) {
		return
	}
	for _, entry := range res.Entries {
		q := backup.Quota{Entity: map[string]*string{}, Values: map[string]float64{}}
		for _, part := range entry.Entity {
			q.Entity[part.Type] = part.Name
		}
		for _, v := range entry.Values {
			q.Values[v.Key] = v.Value
		}
		r.point.Quotas = append(r.point.Quotas, q)
	}
}

// checkUsers names the cluster's users that the point lacks.
func (r *run) checkUsers(ctx context.Context) {
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	res, ok := callAny[*kmsg.DescribeUserSCRAMCredentialsResponse](ctx, r, req)
	if !ok || res.ErrorCode != 0 {
		if r.ReadUsers == nil {
			r.omissions.add("SCRAM users, if there are any, are left out without --metadata-dir", "")
		}
		return
	}
	sentence := "SCRAM users are left out without --metadata-dir"
	if r.ReadUsers != nil {
		sentence = "SCRAM users that --metadata-dir did not have yet are left out"
	}
	stored := map[string]bool{}
	for _, u := range r.point.Users {
		stored[u.Name] = true
	}
	for _, row := range res.Results {
		if !stored[row.User] {
			r.omissions.add(sentence, row.User)
		}
	}
}

// checkTokens can see only the tokens that this client may describe, so it goes by whether they are turned on.
func (r *run) checkTokens(ctx context.Context) {
	req := &kmsg.DescribeDelegationTokenRequest{Owners: []kmsg.DescribeDelegationTokenRequestOwner{}}
	res, ok := callAny[*kmsg.DescribeDelegationTokenResponse](ctx, r, req)
	if ok && res.ErrorCode == 0 {
		r.omissions.add("Delegation tokens, if there are any, are left out", "")
	}
}

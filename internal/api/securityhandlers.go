package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/metadata/image"
)

// security returns the handlers for ACLs, SCRAM credentials, delegation tokens and quotas that both kinds of listener serve.
func (n *Node) security(c Controller) []Handler {
	forward := func(k kmsg.Key, settled func(kmsg.Request, kmsg.Response, *image.Image) bool) *Forward {
		return &Forward{API: k, Controller: c, Images: n.Images, Settled: settled}
	}
	return []Handler{
		&DescribeACLs{Images: n.Images},
		&AlterACLs{*forward(kmsg.CreateACLs, aclsCreated)},
		&AlterACLs{*forward(kmsg.DeleteACLs, aclsDeleted)},
		&DescribeUserScramCredentials{Images: n.Images},
		forward(kmsg.AlterUserSCRAMCredentials, scramCredentialsAltered),
		&DescribeDelegationToken{Images: n.Images, Secret: n.TokenSecret},
		&AlterDelegationTokens{*forward(kmsg.CreateDelegationToken, tokenAltered(n.TokenSecret))},
		&AlterDelegationTokens{*forward(kmsg.RenewDelegationToken, tokenAltered(n.TokenSecret))},
		&AlterDelegationTokens{*forward(kmsg.ExpireDelegationToken, tokenAltered(n.TokenSecret))},
		forward(kmsg.AlterClientQuotas, clientQuotasAltered),
	}
}

// securityErrorResponse is errorResponse for these APIs. It returns nil for others.
func securityErrorResponse(req kmsg.Request, c int16, text *string) kmsg.Response {
	switch q := req.(type) {
	case *kmsg.CreateACLsRequest:
		r := responseTo[*kmsg.CreateACLsResponse](req)
		for range q.Creations {
			r.Results = append(r.Results, kmsg.CreateACLsResponseResult{ErrorCode: c, ErrorMessage: text})
		}
		return r
	case *kmsg.DeleteACLsRequest:
		r := responseTo[*kmsg.DeleteACLsResponse](req)
		for range q.Filters {
			r.Results = append(r.Results, kmsg.DeleteACLsResponseResult{ErrorCode: c, ErrorMessage: text})
		}
		return r
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		r, seen := responseTo[*kmsg.AlterUserSCRAMCredentialsResponse](req), map[string]bool{}
		add := func(user string) {
			if !seen[user] {
				seen[user] = true
				r.Results = append(r.Results, kmsg.AlterUserSCRAMCredentialsResponseResult{User: user, ErrorCode: c, ErrorMessage: text})
			}
		}
		for _, d := range q.Deletions {
			add(d.Name)
		}
		for _, u := range q.Upsertions {
			add(u.Name)
		}
		return r
	case *kmsg.AlterClientQuotasRequest:
		r := responseTo[*kmsg.AlterClientQuotasResponse](req)
		if c == kerr.ClusterAuthorizationFailed.Code {
			text = messageOf(errClusterDenied)
		}
		for _, entry := range q.Entries {
			row := kmsg.AlterClientQuotasResponseEntry{ErrorCode: c, ErrorMessage: text}
			for _, p := range entry.Entity {
				row.Entity = append(row.Entity, kmsg.AlterClientQuotasResponseEntryEntity{Type: p.Type, Name: p.Name})
			}
			r.Entries = append(r.Entries, row)
		}
		return r
	case *kmsg.CreateDelegationTokenRequest:
		return &kmsg.CreateDelegationTokenResponse{Version: q.Version, ErrorCode: c, IssueTimestamp: -1, ExpiryTimestamp: -1, MaxTimestamp: -1}
	case *kmsg.RenewDelegationTokenRequest:
		return &kmsg.RenewDelegationTokenResponse{Version: q.Version, ErrorCode: c, ExpiryTimestamp: -1}
	case *kmsg.ExpireDelegationTokenRequest:
		return &kmsg.ExpireDelegationTokenResponse{Version: q.Version, ErrorCode: c, ExpiryTimestamp: -1}
	}
	return nil
}

// securityNotController is tellsNotController for these APIs.
func securityNotController(res kmsg.Response) bool {
	is := kerr.NotController.Code
	switch r := res.(type) {
	case *kmsg.CreateACLsResponse:
		return anyRow(r.Results, func(x kmsg.CreateACLsResponseResult) bool { return x.ErrorCode == is })
	case *kmsg.DeleteACLsResponse:
		return anyRow(r.Results, func(x kmsg.DeleteACLsResponseResult) bool { return x.ErrorCode == is })
	case *kmsg.AlterUserSCRAMCredentialsResponse:
		return anyRow(r.Results, func(x kmsg.AlterUserSCRAMCredentialsResponseResult) bool { return x.ErrorCode == is })
	case *kmsg.AlterClientQuotasResponse:
		return anyRow(r.Entries, func(x kmsg.AlterClientQuotasResponseEntry) bool { return x.ErrorCode == is })
	case *kmsg.CreateDelegationTokenResponse:
		return r.ErrorCode == is
	case *kmsg.RenewDelegationTokenResponse:
		return r.ErrorCode == is
	case *kmsg.ExpireDelegationTokenResponse:
		return r.ErrorCode == is
	}
	return false
}

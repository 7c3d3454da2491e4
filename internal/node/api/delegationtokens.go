package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/controller"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/quorum"
)

// AlterDelegationTokens serves CreateDelegationToken (API key 38), RenewDelegationToken (39) and ExpireDelegationToken (40) of
// KIP-48. The active controller decides. The client must have logged in, and not with a token.
//
//	CreateDelegationToken  v2 flexible; v3 for another owner (KIP-373)
//	RenewDelegationToken   v2 flexible
//	ExpireDelegationToken  v2 flexible
type AlterDelegationTokens struct{ Forward }

// rule: only a token for another owner needs an ACL. The controller lets owners and renewers renew and expire.
func (*AlterDelegationTokens) rule() rule {
	return guarded(func(ctx context.Context, c *Call, r kmsg.Request, next executor) wire.Response {
		who := c.Subject().Principal
		if req, ok := r.(*kmsg.CreateDelegationTokenRequest); ok && controller.MayUseTokens(who) {
			owner := controller.TokenOwner(req, who)
			if !owner.Same(who) && !c.allows(kmsg.ACLOperationCreateTokens, kmsg.ACLResourceTypeUser, owner.String()) {
				return reply(controller.RefuseToken(req, who, kerr.DelegationTokenAuthorizationFailed.Code))
			}
		}
		return next.Handle(ctx, c, r)
	}).refusing(errorResponse).atController()
}

// Handle forwards the request with the client's principal.
func (h *AlterDelegationTokens) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	who := c.Subject().Principal
	if controller.MayUseTokens(who) && !h.wouldEvadeDeny(c, r) {
		return h.Forward.Handle(quorum.WithPrincipal(ctx, who), c, r)
	}
	if req, ok := r.(*kmsg.CreateDelegationTokenRequest); ok {
		return reply(controller.RefuseToken(req, who, kerr.DelegationTokenRequestNotAllowed.Code))
	}
	return reply(errorResponse(r, kerr.DelegationTokenRequestNotAllowed))
}

// wouldEvadeDeny reports whether a denied group's member asks for its own token, which would have no groups.
func (h *AlterDelegationTokens) wouldEvadeDeny(c *Call, r kmsg.Request) bool {
	who := c.Subject().Principal
	req, creates := r.(*kmsg.CreateDelegationTokenRequest)
	return creates && controller.TokenOwner(req, who).Name == who.Name && c.isInDeniedGroup(h.Images)
}

// DescribeDelegationToken serves API key 41, versions 0–3, from this node's image. A client sees the tokens that it owns, requested
// or may renew, and those that ACLs let it describe. The response includes each token's HMAC, which is its password.
//
//	v2  flexible
//	v3  the requester (KIP-373)
type DescribeDelegationToken struct {
	Images Images
	Secret string // delegation.token.secret.key
}

// Key is DescribeDelegationToken.
func (*DescribeDelegationToken) Key() kmsg.Key { return kmsg.DescribeDelegationToken }

func (*DescribeDelegationToken) rule() rule { return listing() }

// Handle lists the tokens that involve one of the named principals; a null list selects all.
func (h *DescribeDelegationToken) Handle(_ context.Context, c *Call, r kmsg.Request) wire.Response {
	req, res := as[*kmsg.DescribeDelegationTokenRequest](r), responseTo[*kmsg.DescribeDelegationTokenResponse](r)
	who := c.Subject().Principal
	switch {
	case !controller.MayUseTokens(who):
		res.ErrorCode = kerr.DelegationTokenRequestNotAllowed.Code
		return reply(res)
	case h.Secret == "":
		res.ErrorCode = kerr.DelegationTokenAuthDisabled.Code
		return reply(res)
	}
	named := map[principal.Principal]bool{}
	for _, o := range req.Owners {
		named[principal.Principal{Type: o.PrincipalType, Name: o.PrincipalName}] = true
	}
	for t := range h.Images.Image().DelegationTokens() {
		selected := req.Owners == nil || named[t.Owner] || named[t.Requester] ||
			slices.ContainsFunc(t.Renewers, func(p principal.Principal) bool { return named[p] })
		if !selected || !t.Requester.Same(who) && !t.RenewableBy(who) && !c.seesToken(t) {
			continue
		}
		row := h.describe(t)
		if err := c.reserveRow(&row); err != nil {
			return wire.Fail{Err: err}
		}
		res.TokenDetails = append(res.TokenDetails, row)
	}
	return reply(res)
}

func (c *Call) seesToken(t image.DelegationToken) bool {
	return c.permits(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeDelegationToken, t.ID) ||
		c.permits(kmsg.ACLOperationDescribeTokens, kmsg.ACLResourceTypeUser, t.Owner.String())
}

func (h *DescribeDelegationToken) describe(t image.DelegationToken) kmsg.DescribeDelegationTokenResponseTokenDetail {
	row := kmsg.DescribeDelegationTokenResponseTokenDetail{
		PrincipalType: t.Owner.Type, PrincipalName: t.Owner.Name,
		TokenRequesterPrincipalType: t.Requester.Type, TokenRequesterPrincipalName: t.Requester.Name,
		IssueTimestamp: t.IssuedMs, ExpiryTimestamp: t.ExpiresMs, MaxTimestamp: t.MaxMs, TokenID: t.ID, HMAC: t.HMAC(h.Secret),
	}
	for _, p := range t.Renewers {
		row.Renewers = append(row.Renewers, kmsg.DescribeDelegationTokenResponseTokenDetailRenewer{PrincipalType: p.Type, PrincipalName: p.Name})
	}
	return row
}

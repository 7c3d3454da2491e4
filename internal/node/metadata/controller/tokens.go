package controller

import (
	"crypto/sha256"
	"fmt"
	"io"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/limit"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/image"
)

// TokenOptions are the delegation.token.* settings.
type TokenOptions struct {
	Secret          string // empty: tokens are disabled
	MaxLifetimeMs   int64
	ExpiryMs        int64 // the longest time between renewals
	CheckIntervalMs int64
	Random          io.Reader    // of token ids; must be secure
	Limit           *limit.Limit // of the bytes of all tokens; nil is unlimited
}

// maxExpiredPerTick bounds the tokens that one tick removes.
const maxExpiredPerTick = 1000

// Limits on tokens, which need no ACL.
const (
	maxRenewers   = 100
	maxTokenBytes = 32 << 10
	// Beyond TokenOptions.Limit, a requester may hold this part of it, until all tokens take tokenCeiling times the limit.
	requesterDivisor = 64
	tokenCeiling     = 2
)

// MayUseTokens reports whether a client may create, renew, expire or describe tokens: it has logged in, and not with a token.
func MayUseTokens(who principal.Principal) bool {
	return who != principal.Principal{} && !who.Token && !who.Same(principal.Anonymous())
}

// TokenOwner returns the owner that a request asks for (KIP-373), by default its sender.
func TokenOwner(req *kmsg.CreateDelegationTokenRequest, requester principal.Principal) principal.Principal {
	if req.OwnerPrincipalName == nil || *req.OwnerPrincipalName == "" {
		return requester
	}
	owner := principal.Principal{Name: *req.OwnerPrincipalName}
	if req.OwnerPrincipalType != nil {
		owner.Type = *req.OwnerPrincipalType
	}
	return owner
}

// RefuseToken returns the response to a CreateDelegationToken request that fails.
func RefuseToken(req *kmsg.CreateDelegationTokenRequest, requester principal.Principal, code int16) *kmsg.CreateDelegationTokenResponse {
	owner := TokenOwner(req, requester)
	return &kmsg.CreateDelegationTokenResponse{
		Version: req.Version, ErrorCode: code, PrincipalType: owner.Type, PrincipalName: owner.Name,
		TokenRequesterPrincipalType: requester.Type, TokenRequesterPrincipalName: requester.Name,
		IssueTimestamp: -1, ExpiryTimestamp: -1, MaxTimestamp: -1,
	}
}

func (c *Core) checkTokenRequest(s Step) *kerr.Error {
	switch {
	case !MayUseTokens(s.Principal):
		return kerr.DelegationTokenRequestNotAllowed
	case c.o.Tokens.Secret == "":
		return kerr.DelegationTokenAuthDisabled
	case !s.Image.Features().DelegationTokens():
		return kerr.UnsupportedVersion
	}
	return nil
}

// CreateDelegationToken issues a token. The caller has checked that s.Principal may act for the owner.
func (c *Core) CreateDelegationToken(s Step, req *kmsg.CreateDelegationTokenRequest) Result {
	t := image.DelegationToken{Owner: TokenOwner(req, s.Principal), Requester: s.Principal, IssuedMs: s.WallMs}
	err := c.checkTokenRequest(s)
	validTypes := t.Owner.Type != ""
	for _, r := range req.Renewers {
		validTypes = validTypes && r.PrincipalType == principal.UserType
		t.Renewers = append(t.Renewers, principal.User(r.PrincipalName))
	}
	if err == nil && !validTypes {
		err = kerr.InvalidPrincipalType
	}
	if err != nil {
		return Result{Response: RefuseToken(req, s.Principal, err.Code), Err: refuseCode(err)}
	}
	t.ID = uuid.Random(c.o.Tokens.Random).String()
	if err := c.admitToken(s.Image, t); err != nil {
		res := Result{Response: RefuseToken(req, s.Principal, err.Code), Err: err}
		if err.Message != "" { // the response has no field for it
			res.Notes = []string{err.Message}
		}
		return res
	}
	t.MaxMs = timeAfter(s.WallMs, atMost(req.MaxLifetimeMillis, c.o.Tokens.MaxLifetimeMs))
	t.ExpiresMs = min(t.MaxMs, timeAfter(s.WallMs, c.o.Tokens.ExpiryMs))
	mac := t.HMAC(c.o.Tokens.Secret)
	if c.soft.tokenIDs != nil {
		c.soft.tokenIDs[sha256.Sum256(mac)] = t.ID
	}
	return Result{Records: []records.Versioned{t.Record()}, Response: &kmsg.CreateDelegationTokenResponse{
		Version: req.Version, PrincipalType: t.Owner.Type, PrincipalName: t.Owner.Name,
		TokenRequesterPrincipalType: t.Requester.Type, TokenRequesterPrincipalName: t.Requester.Name,
		IssueTimestamp: t.IssuedMs, ExpiryTimestamp: t.ExpiresMs, MaxTimestamp: t.MaxMs, TokenID: t.ID, HMAC: mac,
	}}
}

func (c *Core) admitToken(img *image.Image, t image.DelegationToken) *Error {
	n := t.Bytes()
	if len(t.Renewers) > maxRenewers || n > maxTokenBytes {
		return refuse(kerr.InvalidRequest, "refused a delegation token of %q with %d renewers and %d bytes; the limits are %d and %d",
			t.Requester.String(), len(t.Renewers), n, maxRenewers, maxTokenBytes)
	}
	most, total := c.o.Tokens.Limit.Status().Max, img.DelegationTokenBytes()+n
	if most <= 0 || total <= most || total/tokenCeiling < most && img.DelegationTokenBytesOf(t.Requester)+n <= most/requesterDivisor {
		return nil
	}
	c.o.Tokens.Limit.Report(t.Requester.String())
	return refuseCode(kerr.PolicyViolation)
}

// RenewDelegationToken moves a token's expiry to at most delegation.token.expiry.time.ms from now.
func (c *Core) RenewDelegationToken(s Step, req *kmsg.RenewDelegationTokenRequest) Result {
	res := req.ResponseKind().(*kmsg.RenewDelegationTokenResponse)
	t, err := c.findToken(s, req.HMAC)
	switch {
	case err != nil:
	case t.Expired(s.WallMs):
		err = kerr.DelegationTokenExpired
	case !t.RenewableBy(s.Principal):
		err = kerr.DelegationTokenOwnerMismatch
	default:
		t.ExpiresMs = min(t.MaxMs, timeAfter(s.WallMs, atMost(req.RenewTimeMillis, c.o.Tokens.ExpiryMs)))
		res.ExpiryTimestamp = t.ExpiresMs
		return Result{Records: []records.Versioned{t.Record()}, Response: res}
	}
	res.ErrorCode = err.Code
	return Result{Response: res, Err: refuseCode(err)}
}

// ExpireDelegationToken sets a token's expiry, or removes the token if the period is negative.
func (c *Core) ExpireDelegationToken(s Step, req *kmsg.ExpireDelegationTokenRequest) Result {
	res := req.ResponseKind().(*kmsg.ExpireDelegationTokenResponse)
	t, err := c.findToken(s, req.HMAC)
	switch {
	case err != nil:
	case !t.RenewableBy(s.Principal):
		err = kerr.DelegationTokenOwnerMismatch
	case req.ExpiryPeriodMillis < 0:
		res.ExpiryTimestamp = s.WallMs
		return Result{Records: []records.Versioned{removeToken(t.ID)}, Response: res}
	case t.Expired(s.WallMs):
		err = kerr.DelegationTokenExpired
	default:
		t.ExpiresMs = min(t.MaxMs, timeAfter(s.WallMs, req.ExpiryPeriodMillis))
		res.ExpiryTimestamp = t.ExpiresMs
		return Result{Records: []records.Versioned{t.Record()}, Response: res}
	}
	res.ErrorCode = err.Code
	return Result{Response: res, Err: refuseCode(err)}
}

// findToken looks a token up by a digest of its HMAC, so that the time of the lookup reveals nothing about the HMAC.
func (c *Core) findToken(s Step, mac []byte) (image.DelegationToken, *kerr.Error) {
	if err := c.checkTokenRequest(s); err != nil {
		return image.DelegationToken{}, err
	}
	if c.soft.tokenIDs == nil {
		c.soft.tokenIDs = map[[sha256.Size]byte]string{}
		for t := range s.Image.DelegationTokens() {
			c.soft.tokenIDs[sha256.Sum256(t.HMAC(c.o.Tokens.Secret))] = t.ID
		}
	}
	if id, ok := c.soft.tokenIDs[sha256.Sum256(mac)]; ok {
		if t, ok := s.Image.DelegationToken(id); ok {
			return t, nil
		}
	}
	return image.DelegationToken{}, kerr.DelegationTokenNotFound
}

// tokenCheckIntervalMs is 0 while tokens are disabled.
func (c *Core) tokenCheckIntervalMs() int64 {
	if c.o.Tokens.Secret == "" {
		return 0
	}
	return min(c.o.Tokens.CheckIntervalMs, math.MaxInt32) // a longer wait would overflow a timer
}

func (c *Core) removeExpiredTokens(s Step, res *Result) {
	c.soft.tokenIDs = nil // drops the ids of removed tokens
	removed := 0
	for t := range s.Image.DelegationTokens() {
		if removed == maxExpiredPerTick {
			c.soft.nextTokenCheckMs = s.NowMs + nextRoundMs
			break
		}
		if t.Expired(s.WallMs - s.ClockLagMs) {
			res.Records = append(res.Records, removeToken(t.ID))
			removed++
		}
	}
	if removed > 0 {
		res.Notes = append(res.Notes, fmt.Sprintf("removing %d expired delegation tokens", removed))
	}
}

func removeToken(id string) records.Versioned {
	return records.Versioned{Record: &records.RemoveDelegationTokenRecord{TokenID: id}}
}

// atMost returns the period that a client asked for within a limit. Zero or less asks for the limit.
func atMost(askedMs, limitMs int64) int64 {
	if askedMs <= 0 {
		return limitMs
	}
	return min(askedMs, limitMs)
}

// timeAfter adds a period that is not negative without overflow.
func timeAfter(nowMs, periodMs int64) int64 { return nowMs + min(periodMs, math.MaxInt64-nowMs) }

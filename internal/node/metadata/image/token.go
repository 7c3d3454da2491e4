package image

import (
	"iter"
	"slices"

	"weir/internal/common/protocol/records"
	"weir/internal/common/security/principal"
	"weir/internal/common/security/sasl"
)

// DelegationToken describes a token (KIP-48). Its password is not stored: it is derived from ID and delegation.token.secret.key.
// Times are milliseconds since 1970.
type DelegationToken struct {
	ID        string
	Owner     principal.Principal
	Requester principal.Principal
	Renewers  []principal.Principal
	IssuedMs  int64
	ExpiresMs int64
	MaxMs     int64 // no renewal reaches beyond it
}

// RenewableBy reports whether p may renew and expire the token.
func (t DelegationToken) RenewableBy(p principal.Principal) bool {
	return t.Owner.Same(p) || slices.ContainsFunc(t.Renewers, p.Same)
}

// Expired reports whether the token's last valid millisecond has passed.
func (t DelegationToken) Expired(nowMs int64) bool { return min(t.ExpiresMs, t.MaxMs) < nowMs }

// HMAC returns the token's secret.
func (t DelegationToken) HMAC(secretKey string) []byte { return sasl.TokenHMAC(secretKey, t.ID) }

// Record returns the record that stores the token.
func (t DelegationToken) Record() records.Versioned {
	r := records.NewDelegationTokenRecord()
	r.TokenID, r.Owner, r.Requester = t.ID, t.Owner.String(), t.Requester.String()
	r.IssueTimestamp, r.ExpirationTimestamp, r.MaxTimestamp = t.IssuedMs, t.ExpiresMs, t.MaxMs
	for _, renewer := range t.Renewers {
		r.Renewers = append(r.Renewers, renewer.String())
	}
	return records.Versioned{Record: &r}
}

// DelegationToken returns a token by id. An expired token is returned until the controller has removed it.
func (i *Image) DelegationToken(id string) (DelegationToken, bool) {
	v, ok := i.tokens.Get(id)
	if !ok {
		return DelegationToken{}, false
	}
	return delegationToken(v), true
}

// DelegationTokens yields all tokens, ordered by id.
func (i *Image) DelegationTokens() iter.Seq[DelegationToken] {
	return func(yield func(DelegationToken) bool) {
		writeStored(i.tokens, func(v records.Versioned) bool { return yield(delegationToken(v)) })
	}
}

// delegationToken reads a malformed principal as the zero principal, which is nobody.
func delegationToken(v records.Versioned) DelegationToken {
	r := v.Record.(*records.DelegationTokenRecord)
	t := DelegationToken{ID: r.TokenID, IssuedMs: r.IssueTimestamp, ExpiresMs: r.ExpirationTimestamp, MaxMs: r.MaxTimestamp}
	t.Owner, _ = principal.Parse(r.Owner)
	t.Requester, _ = principal.Parse(r.Requester)
	for _, text := range r.Renewers {
		if renewer, ok := principal.Parse(text); ok {
			t.Renewers = append(t.Renewers, renewer)
		}
	}
	return t
}

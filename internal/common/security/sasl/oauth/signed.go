package oauth

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"

	"weir/internal/common/base/clock"
	"weir/internal/common/security/sasl"
)

// Signed accepts tokens that an identity provider has signed (KIP-768).
type Signed struct {
	Keys *KeySet
	// Audiences of which a token must name one. Without any, a token must have no audience.
	Audiences []string
	// AnyAudience turns the check of the audience off.
	AnyAudience bool
	// Issuer is not checked if it is empty.
	Issuer       string
	SubjectClaim string
	ScopeClaim   string
	GroupsClaim  string // empty: tokens have no groups
	ClockSkew    time.Duration
	Clock        clock.Clock
}

// Validate implements Validator.
func (s Signed) Validate(ctx context.Context, token string) (Identity, error) {
	c, err := s.verify(ctx, token)
	if err != nil {
		return Identity{}, err
	}
	now := s.Clock.Now()
	id, err := c.identity(s.SubjectClaim, now, s.ClockSkew)
	if err != nil {
		return Identity{}, err
	}
	if issued, err := c.time("iat"); err != nil || issued.IsZero() {
		return Identity{}, errors.New("claim iat is missing or not a number")
	}
	if err := c.checkBegun("nbf", now.Add(s.ClockSkew)); err != nil {
		return Identity{}, err
	}
	if s.Issuer != "" && c["iss"] != s.Issuer {
		return Identity{}, errors.New("claim iss does not match sasl.oauthbearer.expected.issuer")
	}
	if err := s.checkAudience(c); err != nil {
		return Identity{}, err
	}
	if err := s.checkScopes(c); err != nil {
		return Identity{}, err
	}
	id.Subject = strings.TrimFunc(id.Subject, func(c rune) bool { return c <= ' ' })
	return c.addGroups(id, s.GroupsClaim)
}

func (s Signed) verify(ctx context.Context, token string) (claims, error) {
	signature, err := jose.ParseSignedCompact(token, signatureAlgorithms())
	if err != nil {
		return nil, errors.New("it is not a JWT signed with RSA, ECDSA or EdDSA")
	}
	header := signature.Signatures[0].Header
	missing := s.Keys.checkPresent() // first, because keys may arrive just after find has given up
	keys := s.Keys.find(ctx, header.KeyID)
	if len(keys) == 0 && missing != nil {
		return nil, fmt.Errorf("%w: %w", sasl.ErrUnavailable, missing)
	}
	if len(keys) == 0 {
		return nil, errors.New("the key set has no key with its key id")
	}
	for _, key := range keys {
		if key.Algorithm != "" && key.Algorithm != header.Algorithm {
			continue
		}
		if payload, err := signature.Verify(key.Key); err == nil {
			return parseClaims(payload)
		}
	}
	return nil, errors.New("its signature does not match")
}

func (s Signed) checkAudience(c claims) error {
	audiences, err := c.list("aud")
	switch {
	case s.AnyAudience:
	case err != nil:
		return err
	case len(s.Audiences) == 0 && c["aud"] != nil:
		return errors.New("it has an aud claim, but sasl.oauthbearer.expected.audience is not set")
	case len(s.Audiences) > 0 && !slices.ContainsFunc(audiences, func(a string) bool { return slices.Contains(s.Audiences, a) }):
		return errors.New("claim aud names no audience in sasl.oauthbearer.expected.audience")
	}
	return nil
}

// checkScopes rejects the scope claims that Kafka rejects. No decision depends on scopes.
func (s Signed) checkScopes(c claims) error {
	switch c[s.ScopeClaim].(type) {
	case string, []any:
	default:
		return nil
	}
	scopes, err := c.list(s.ScopeClaim)
	if err != nil {
		return err
	}
	seen := map[string]bool{}
	for _, scope := range scopes {
		scope = strings.TrimSpace(scope)
		if scope == "" || seen[scope] {
			return errors.New("a scope is empty or repeated")
		}
		seen[scope] = true
	}
	return nil
}

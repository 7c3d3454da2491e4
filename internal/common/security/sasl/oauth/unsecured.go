package oauth

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/security/sasl"
)

// Unsecured accepts tokens without a signature, so any client can claim any name. It is Kafka's default, meant for development.
type Unsecured struct {
	SubjectClaim   string
	ScopeClaim     string
	GroupsClaim    string // empty: tokens have no groups
	RequiredScopes []string
	ClockSkew      time.Duration
	Clock          clock.Clock
}

// Validate implements Validator.
func (u Unsecured) Validate(_ context.Context, token string) (Identity, error) {
	parts := strings.SplitN(token, ".", 3)
	if len(parts) != 3 || parts[2] != "" {
		return Identity{}, errors.New("it is not an unsecured JWT")
	}
	header, err := decodeClaims(parts[0])
	if err != nil {
		return Identity{}, err
	}
	if header["alg"] != "none" {
		return Identity{}, errors.New("its algorithm is not none")
	}
	c, err := decodeClaims(parts[1])
	if err != nil {
		return Identity{}, err
	}
	now := u.Clock.Now()
	id, err := c.identity(u.SubjectClaim, now, u.ClockSkew)
	if err != nil {
		return Identity{}, err
	}
	if err := c.checkBegun("iat", now.Add(u.ClockSkew)); err != nil {
		return Identity{}, err
	}
	scopes, err := c.list(u.ScopeClaim)
	if err != nil {
		return Identity{}, err
	}
	for _, required := range u.RequiredScopes {
		if !slices.Contains(scopes, required) {
			return Identity{}, &sasl.Refusal{
				Message: `{"status":"insufficient_scope", "scope":"[` + strings.Join(u.RequiredScopes, ", ") + `]"}`,
				Reason:  fmt.Sprintf("the token lacks the scope %s", required),
			}
		}
	}
	return c.addGroups(id, u.GroupsClaim)
}

// UnsecuredSource returns unsigned tokens with the given claims, and with iat and exp.
func UnsecuredSource(fixed map[string]any, lifetime time.Duration, c clock.Clock) Source {
	return func(context.Context) (Token, error) {
		now, all := c.Now(), claims{}
		maps.Copy(all, fixed)
		all["iat"], all["exp"] = now.Unix(), now.Add(lifetime).Unix()
		document, err := json.Marshal(all)
		if err != nil {
			return Token{}, err
		}
		encode := base64.RawURLEncoding.EncodeToString
		return Token{Value: encode([]byte(`{"alg":"none"}`)) + "." + encode(document) + "."}, nil
	}
}

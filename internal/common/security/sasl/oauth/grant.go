package oauth

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Grant is how a client proves its identity to a token endpoint: with a secret (RFC 6749 section 4.4) or an assertion (RFC 7523).
type Grant struct {
	ClientID     string
	ClientSecret string
	// EscapeCredentials URL-encodes the id and the secret in the Authorization header.
	EscapeCredentials bool
	Scope             string
	// Assertion, if set, replaces the secret.
	Assertion Source
	// JWTBearer sends the assertion as the grant itself, instead of as the client's credentials.
	JWTBearer bool
}

// EndpointSource returns the tokens that an endpoint issues for a grant. For a file URL it is FileSource.
func EndpointSource(e Endpoint, g Grant) Source {
	if e.IsFile() {
		return FileSource(e.Path())
	}
	return func(ctx context.Context) (Token, error) {
		var body []byte
		err := e.retry(ctx, func() error {
			r, err := g.request(ctx)
			if err == nil {
				body, err = e.send(ctx, r)
			}
			return err
		})
		if err != nil {
			return Token{}, err
		}
		token, ok := parseTokenResponse(body, e.Clock.Now())
		if !ok {
			return Token{}, fmt.Errorf("%s: the response has no valid access_token", e)
		}
		return token, nil
	}
}

func (g Grant) request(ctx context.Context) (request, error) {
	r := request{method: http.MethodPost, form: url.Values{"grant_type": {"client_credentials"}}}
	if g.Scope != "" {
		r.form.Set("scope", g.Scope)
	}
	if g.Assertion == nil {
		id, secret := g.ClientID, g.ClientSecret
		if g.EscapeCredentials {
			id, secret = url.QueryEscape(id), url.QueryEscape(secret)
		}
		encoded := base64.StdEncoding.EncodeToString([]byte(id + ":" + secret))
		r.authorization, r.secrets = "Basic "+encoded, []string{encoded, secret, g.ClientSecret}
		return r, nil
	}
	assertion, err := g.Assertion(ctx)
	if err != nil {
		return request{}, fmt.Errorf("assertion: %w", err)
	}
	r.secrets = []string{assertion.Value}
	if g.JWTBearer {
		r.form.Set("grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer")
		r.form.Set("assertion", assertion.Value)
		return r, nil
	}
	r.form.Set("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer")
	r.form.Set("client_assertion", assertion.Value)
	if g.ClientID != "" {
		r.form.Set("client_id", g.ClientID)
	}
	return r, nil
}

// parseTokenResponse takes the expiry from the token, as the broker does, or for an opaque token from expires_in.
func parseTokenResponse(body []byte, now time.Time) (Token, bool) {
	var response struct {
		AccessToken string      `json:"access_token"`
		IDToken     string      `json:"id_token"`
		ExpiresIn   json.Number `json:"expires_in"`
	}
	if json.Unmarshal(body, &response) != nil {
		return Token{}, false
	}
	token := Token{Value: strings.TrimSpace(cmp.Or(response.AccessToken, response.IDToken))}
	if lifetime, err := time.ParseDuration(response.ExpiresIn.String() + "s"); err == nil {
		token.Expires = now.Add(lifetime)
	}
	if parts := strings.SplitN(token.Value, ".", 3); len(parts) == 3 {
		if c, err := decodeClaims(parts[1]); err == nil {
			if expires, err := c.time("exp"); err == nil && !expires.IsZero() {
				token.Expires = expires
			}
		}
	}
	return token, token.Value != "" && !strings.ContainsFunc(token.Value, notInToken)
}

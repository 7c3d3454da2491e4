package sso

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"golang.org/x/oauth2"
)

const (
	renewalRetryDelay = 5 * time.Second
	slowRenewal       = 2 * time.Second // after this, callers go on with the old token if it is still valid
	assumedLifetime   = 5 * time.Minute // of a token whose expiry is unknown
)

// ErrEnded means that the user must sign in again.
var ErrEnded = errors.New("the sign-in at the identity provider has ended")

type refreshFunc func(refreshToken string) (*oauth2.Token, error)

// Grant holds one user's tokens. It is safe for concurrent use.
type Grant struct {
	refresh refreshFunc
	revoke  func(ctx context.Context, refreshToken string) error
	logger  *slog.Logger
	hint    string // see chooseHint

	mu      sync.Mutex
	token   oauth2.Token // empty once the provider has revoked it
	renewAt time.Time
	renewal chan struct{} // closed when the running renewal ends; nil without one
	failure error         // of the last renewal
}

func newGrant(token *oauth2.Token, refresh refreshFunc, logger *slog.Logger) *Grant {
	g := &Grant{refresh: refresh, logger: logger}
	g.store(token)
	return g
}

func (g *Grant) store(token *oauth2.Token) {
	// Round drops the monotonic reading, which stands still while a laptop sleeps.
	now := time.Now().Round(0)
	expiry := expiryOf(token).Round(0)
	g.token = oauth2.Token{AccessToken: token.AccessToken, RefreshToken: token.RefreshToken, Expiry: expiry}
	// Connections log in again shortly before the expiry, and must get a new token then.
	g.renewAt = now.Add(expiry.Sub(now) / 2)
	g.failure = nil
}

// expiryOf falls back on the access token's own claim, because expires_in is optional.
func expiryOf(token *oauth2.Token) time.Time {
	if !token.Expiry.IsZero() {
		return token.Expiry
	}
	if seconds, ok := UnverifiedClaims(token.AccessToken)["exp"].(float64); ok {
		return time.Unix(int64(seconds), 0)
	}
	return time.Now().Add(assumedLifetime)
}

// UnverifiedClaims returns the claims of a JWT, or nil for another kind of token.
func UnverifiedClaims(token string) map[string]any {
	_, rest, _ := strings.Cut(token, ".")
	payload, _, _ := strings.Cut(rest, ".")
	data, err := base64.RawURLEncoding.DecodeString(payload)
	if err != nil {
		return nil
	}
	var claims map[string]any // a struct would also match "SUB"
	if err := json.Unmarshal(data, &claims); err != nil {
		return nil
	}
	return claims
}

// Mechanism presents the current token whenever a connection logs in or re-authenticates.
func (g *Grant) Mechanism() sasl.Mechanism {
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		token, err := g.Token(ctx)
		return oauth.Auth{Token: token}, err
	})
}

// Token returns a valid access token, which it renews if that is due. Every error but ErrEnded is temporary.
func (g *Grant) Token(ctx context.Context) (string, error) {
	renewal := g.startRenewalIfDue()
	if renewal == nil {
		return g.current()
	}
	slow := time.After(slowRenewal)
	for {
		select {
		case <-renewal:
			return g.current()
		case <-slow:
			if token, err := g.current(); err == nil {
				return token, nil
			}
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
}

// Confirm renews the token now, since only that shows whether the user may still sign in.
// Without a refresh token, it can only check that the token has not expired.
func (g *Grant) Confirm(ctx context.Context) error {
	g.mu.Lock()
	g.renewAt = time.Time{}
	g.mu.Unlock()
	if renewal := g.startRenewalIfDue(); renewal != nil {
		select {
		case <-renewal:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	_, err := g.current()
	g.mu.Lock()
	defer g.mu.Unlock()
	return cmp.Or(err, g.failure)
}

func (g *Grant) current() (string, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case time.Now().Before(g.token.Expiry):
		return g.token.AccessToken, nil
	case g.token.RefreshToken == "":
		return "", ErrEnded
	case g.failure != nil:
		return "", g.failure
	}
	return "", errors.New("the identity provider's token has already expired; compare the clocks")
}

// startRenewalIfDue runs one renewal at a time, because providers revoke a refresh token that is used twice.
func (g *Grant) startRenewalIfDue() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.renewal == nil && g.token.RefreshToken != "" && !time.Now().Before(g.renewAt) {
		g.renewal = make(chan struct{})
		go g.renew(g.token.RefreshToken)
	}
	return g.renewal
}

func (g *Grant) renew(refreshToken string) {
	token, err := g.refresh(refreshToken)
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case err == nil:
		g.store(token)
	case needsNewSignIn(err):
		g.token = oauth2.Token{}
		g.logger.Info("the identity provider has ended a console session", "reason", errorCode(err))
	default:
		g.failure = describeTokenError(err)
		g.renewAt = time.Now().Add(renewalRetryDelay)
		g.logger.Warn("renewing a console user's token failed", "err", g.failure)
	}
	close(g.renewal)
	g.renewal = nil
}

package sso

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
)

// round is an attempt's place in a sign-in. A provider may need offline_access although it does not list it.
type round string

const (
	firstRound   round = ""
	offlineRound round = "offline" // the first round lacked that scope, and brought no refresh token
	lastRound    round = "last"    // the provider has refused that scope
)

var errNoRefreshToken = errors.New("the identity provider sent no refresh token")

// Redirect is the provider's address at which a sign-in continues with other scopes.
type Redirect string

func (Redirect) Error() string { return "the sign-in continues at the identity provider" }

func (p *Provider) repeat(ctx context.Context, b Browser, next string, r round) error {
	address, err := p.begin(ctx, b, next, r)
	if err != nil {
		return err
	}
	return Redirect(address)
}

// wantsOfflineAccess reports whether to ask a provider for that scope at first. Most renew tokens only with it, but
// some refuse it. Keycloak renews without it, and with it issues tokens that outlive the user's logout.
func wantsOfflineAccess(tokenURL string, supported []string) bool {
	isKeycloak := strings.HasSuffix(tokenURL, "/protocol/openid-connect/token")
	return !isKeycloak && (len(supported) == 0 || slices.Contains(supported, oidc.ScopeOfflineAccess))
}

// omitsOfflineAccess reports whether the default scopes apply, and lack that one.
func (p *Provider) omitsOfflineAccess(e *endpoints) bool {
	return p.options.Scopes == nil && !e.wantsOffline
}

func (p *Provider) chooseScopes(e *endpoints, r round) []string {
	switch {
	case p.options.Scopes != nil:
		return p.options.Scopes
	case p.omitsOfflineAccess(e) && r != offlineRound:
		return []string{oidc.ScopeOpenID}
	}
	return []string{oidc.ScopeOpenID, oidc.ScopeOfflineAccess}
}

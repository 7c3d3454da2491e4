// Package sso gets a user's access token by OpenID Connect's code flow with PKCE, and renews it.
// Its errors contain no token, so they may be shown and logged.
package sso

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

const discoveryPath = "/.well-known/openid-configuration"

// Provider is the console's side of an identity provider.
type Provider struct {
	options    Options
	secret     string
	client     *http.Client
	logger     *slog.Logger
	attempts   *attempts
	discovered atomic.Pointer[endpoints]
	hints      hints

	renewsWithScopes atomic.Bool
}

type endpoints struct {
	oauth         *oauth2.Config
	verifier      *oidc.IDTokenVerifier
	sendsIssuer   bool   // then RFC 9207 forbids a response without iss
	revocationURL string // empty if the provider has none
	signOutURL    string // likewise
	wantsOffline  bool   // see wantsOfflineAccess
}

// New checks the options. It sends no request, so that a node starts while the provider is down.
func New(o Options, flagPrefix string, logger *slog.Logger) (*Provider, error) {
	if o.Issuer == "" || o.ClientID == "" {
		return nil, fmt.Errorf("single sign-on needs both --%[1]soidc-issuer and --%[1]soidc-client-id", flagPrefix)
	}
	if err := checkAddress(o.Issuer); err != nil {
		return nil, fmt.Errorf("--%soidc-issuer: %w", flagPrefix, err)
	}
	if strings.Contains(o.Issuer, discoveryPath) {
		return nil, fmt.Errorf("--%soidc-issuer: leave out %s", flagPrefix, discoveryPath)
	}
	secret, err := readSecret(o.SecretFile)
	if err != nil {
		return nil, fmt.Errorf("--%soidc-client-secret-file: %w", flagPrefix, err)
	}
	client, err := newHTTPClient(o.CAFile)
	if err != nil {
		return nil, fmt.Errorf("--%soidc-ca: %w", flagPrefix, err)
	}
	attempts, err := newAttempts()
	if err != nil {
		return nil, err
	}
	if o.Scopes != nil && !slices.Contains(o.Scopes, oidc.ScopeOpenID) {
		o.Scopes = append([]string{oidc.ScopeOpenID}, o.Scopes...)
	}
	return &Provider{options: o, secret: secret, client: client, logger: logger, attempts: attempts}, nil
}

func (p *Provider) discover(ctx context.Context) (*endpoints, error) {
	if known := p.discovered.Load(); known != nil {
		return known, nil
	}
	remote, err := oidc.NewProvider(oidc.ClientContext(ctx, p.client), p.options.Issuer)
	if err != nil {
		cause := err.Error() // it may quote a whole page
		return nil, fmt.Errorf("cannot read the identity provider's configuration for the issuer %s: %.400s",
			p.options.Issuer, cause)
	}
	var features struct {
		SendsIssuer   bool     `json:"authorization_response_iss_parameter_supported"`
		RevocationURL string   `json:"revocation_endpoint"`
		SignOutURL    string   `json:"end_session_endpoint"`
		Scopes        []string `json:"scopes_supported"`
	}
	if err := remote.Claims(&features); err != nil {
		return nil, fmt.Errorf("the identity provider's configuration: %w", err)
	}
	endpoint := remote.Endpoint()
	if err := checkAddress(endpoint.AuthURL); err != nil {
		return nil, fmt.Errorf("the identity provider's authorization_endpoint: %w", err)
	}
	if p.secret == "" {
		endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	o := p.options
	found := &endpoints{
		oauth:    &oauth2.Config{ClientID: o.ClientID, ClientSecret: p.secret, Endpoint: endpoint},
		verifier: remote.Verifier(&oidc.Config{ClientID: o.ClientID}),

		sendsIssuer:   features.SendsIssuer,
		revocationURL: features.RevocationURL,
		signOutURL:    features.SignOutURL,
		wantsOffline:  wantsOfflineAccess(endpoint.TokenURL, features.Scopes),
	}
	p.discovered.Store(found)
	return found, nil
}

// Browser is where a sign-in begins and must finish.
type Browser struct {
	Cookie   string // a random value that only this browser has
	Callback string // the URL to which the provider sends it back
}

// Begin returns the provider's address at which the user signs in.
func (p *Provider) Begin(ctx context.Context, b Browser, next string) (string, error) {
	return p.begin(ctx, b, next, firstRound)
}

func (p *Provider) begin(ctx context.Context, b Browser, next string, r round) (string, error) {
	e, err := p.discover(ctx)
	if err != nil {
		return "", err
	}
	a := attempt{nonce: rand.Text(), verifier: oauth2.GenerateVerifier(), next: next, round: r}
	params := []oauth2.AuthCodeOption{
		oidc.Nonce(a.nonce), oauth2.S256ChallengeOption(a.verifier), oauth2.SetAuthURLParam("redirect_uri", b.Callback),
		oauth2.SetAuthURLParam("scope", strings.Join(p.chooseScopes(e, r), " ")),
	}
	if p.options.Audience != "" {
		params = append(params, oauth2.SetAuthURLParam("audience", p.options.Audience))
	}
	return e.oauth.AuthCodeURL(p.attempts.seal(a, b.Cookie), params...), nil
}

// Finish checks the provider's response and fetches the user's tokens. Next is what Begin got, if that is known.
// The error may be a Redirect.
func (p *Provider) Finish(ctx context.Context, b Browser, response url.Values) (g *Grant, next string, err error) {
	a, err := p.attempts.redeem(response.Get("state"), b.Cookie)
	switch {
	case err != nil:
		return nil, "", err
	case response.Has("iss") && response.Get("iss") != p.options.Issuer:
		return nil, a.next, errOtherIssuer
	case response.Has("error") && a.round == offlineRound:
		return nil, a.next, p.repeat(ctx, b, a.next, lastRound)
	case response.Has("error"):
		return nil, a.next, Refusal(fmt.Sprintf("The identity provider refused the sign-in (%.64s). %.300s",
			response.Get("error"), response.Get("error_description")))
	}
	g, err = p.exchange(ctx, a, b.Callback, response)
	switch {
	case errors.Is(err, errNoRefreshToken):
		err = p.repeat(ctx, b, a.next, offlineRound)
	case err != nil && a.round == offlineRound: // Keycloak refuses the scope only now
		err = p.repeat(ctx, b, a.next, lastRound)
	}
	return g, a.next, err
}

func (p *Provider) exchange(ctx context.Context, a attempt, callback string, response url.Values) (*Grant, error) {
	e, err := p.discover(ctx)
	if err != nil {
		return nil, err
	}
	if e.sendsIssuer && !response.Has("iss") {
		return nil, errOtherIssuer
	}
	token, err := e.oauth.Exchange(oidc.ClientContext(ctx, p.client), response.Get("code"),
		oauth2.VerifierOption(a.verifier), oauth2.SetAuthURLParam("redirect_uri", callback))
	if errorCode(err) == "invalid_grant" {
		return nil, errBadCode
	}
	if err != nil {
		return nil, describeTokenError(err)
	}
	signed, ok := token.Extra("id_token").(string)
	if !ok {
		return nil, Refusal("The identity provider sent no ID token.")
	}
	id, err := e.verifier.Verify(ctx, signed)
	if err != nil {
		return nil, Refusal(fmt.Sprintf("The identity provider's ID token is not valid: %.300s", err.Error()))
	}
	if id.Nonce != a.nonce {
		return nil, errOtherNonce
	}
	refresh := func(refreshToken string) (*oauth2.Token, error) { return p.renew(e, refreshToken) }
	logger := p.logger.With("principal", id.Subject)
	if token.RefreshToken == "" {
		if a.round == firstRound && p.omitsOfflineAccess(e) {
			return nil, errNoRefreshToken
		}
		logger.Warn("the identity provider sent no refresh token, so the console session ends with its access token")
	}
	g := newGrant(token, refresh, logger)
	g.hint = chooseHint(signed, id.Audience, token.AccessToken)
	g.revoke = func(ctx context.Context, refreshToken string) error { return p.revoke(ctx, e, refreshToken) }
	return g, nil
}

func errorCode(err error) string {
	if failure, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		return failure.ErrorCode
	}
	return ""
}

// needsNewSignIn reports whether a renewal was refused permanently. Entra's access policies use more codes than OAuth.
func needsNewSignIn(err error) bool {
	codes := []string{"invalid_grant", "interaction_required", "login_required", "consent_required", "access_denied"}
	return slices.Contains(codes, errorCode(err))
}

// describeTokenError drops the response's body and description, in which some providers repeat the token.
func describeTokenError(err error) error {
	failure, ok := errors.AsType[*oauth2.RetrieveError](err)
	switch {
	case !ok:
		return fmt.Errorf("cannot get a token from the identity provider: %w", err)
	case failure.ErrorCode == "invalid_client", failure.Response.StatusCode == http.StatusUnauthorized:
		return fmt.Errorf("the identity provider refused the console with error %.64q: "+
			"its client id or secret is wrong or missing", failure.ErrorCode)
	}
	return fmt.Errorf("the identity provider refused a token request with status %d and error %.64q",
		failure.Response.StatusCode, failure.ErrorCode)
}

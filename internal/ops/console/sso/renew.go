package sso

import (
	"context"
	"net/url"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

// renew trades a refresh token for new tokens. Entra ID needs the scopes again if the console and the API are one
// application. Other providers refuse scopes that they did not grant, so they are sent only once that has helped.
func (p *Provider) renew(e *endpoints, refreshToken string) (*oauth2.Token, error) {
	// No request may cancel this: the response can carry the only refresh token that is still valid.
	ctx := oidc.ClientContext(context.Background(), p.client)
	if p.renewsWithScopes.Load() {
		return p.renewWithScopes(ctx, e, refreshToken)
	}
	token, err := e.oauth.TokenSource(ctx, &oauth2.Token{RefreshToken: refreshToken}).Token()
	if code := errorCode(err); p.options.Scopes == nil || code != "invalid_request" && code != "invalid_scope" {
		return token, err
	}
	token, err = p.renewWithScopes(ctx, e, refreshToken)
	if err == nil {
		p.renewsWithScopes.Store(true)
	}
	return token, err
}

// renewWithScopes uses package clientcredentials, the only part of the library that sends scopes with any grant.
func (p *Provider) renewWithScopes(ctx context.Context, e *endpoints, refreshToken string) (*oauth2.Token, error) {
	request := clientcredentials.Config{
		ClientID: e.oauth.ClientID, ClientSecret: e.oauth.ClientSecret, Scopes: p.options.Scopes,
		TokenURL: e.oauth.Endpoint.TokenURL, AuthStyle: e.oauth.Endpoint.AuthStyle,
		EndpointParams: url.Values{"grant_type": {"refresh_token"}, "refresh_token": {refreshToken}},
	}
	return request.Token(ctx)
}

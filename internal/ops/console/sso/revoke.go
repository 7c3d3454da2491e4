package sso

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/oauth2"
)

// revocationTimeout is short, because a node's shutdown waits for it.
const revocationTimeout = 3 * time.Second

// Revoke forgets the tokens, and ends the grant at the provider (RFC 7009). It logs a failure.
func (g *Grant) Revoke() {
	ctx, cancel := context.WithTimeout(context.Background(), revocationTimeout)
	defer cancel()
	refreshToken, err := g.takeRefreshToken(ctx)
	if refreshToken != "" {
		err = g.revoke(ctx, refreshToken)
	}
	if err != nil {
		g.logger.Warn("cannot revoke a console session's token at the identity provider", "err", err)
	}
}

// takeRefreshToken waits for a running renewal, which may replace the token.
func (g *Grant) takeRefreshToken(ctx context.Context) (string, error) {
	for {
		g.mu.Lock()
		renewal, refreshToken := g.renewal, g.token.RefreshToken
		if renewal == nil {
			g.token = oauth2.Token{}
			g.mu.Unlock()
			return refreshToken, nil
		}
		g.mu.Unlock()
		select {
		case <-renewal:
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
}

// revoke tries the client's secret in the header and then in the form, as token requests do.
func (p *Provider) revoke(ctx context.Context, e *endpoints, refreshToken string) error {
	if e.revocationURL == "" {
		return nil
	}
	form := url.Values{"token": {refreshToken}, "token_type_hint": {"refresh_token"}}
	if p.secret != "" {
		if err := p.postRevocation(ctx, e.revocationURL, form); err == nil {
			return nil
		}
		form.Set("client_secret", p.secret)
	}
	form.Set("client_id", p.options.ClientID)
	return p.postRevocation(ctx, e.revocationURL, form)
}

func (p *Provider) postRevocation(ctx context.Context, address string, form url.Values) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, address, strings.NewReader(form.Encode()))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if !form.Has("client_id") {
		req.SetBasicAuth(url.QueryEscape(p.options.ClientID), url.QueryEscape(p.secret))
	}
	resp, err := p.client.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode >= http.StatusMultipleChoices { // the body may repeat the token
		return fmt.Errorf("it responded with status %d", resp.StatusCode)
	}
	return nil
}

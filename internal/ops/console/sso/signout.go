package sso

import (
	"maps"
	"net/url"
	"slices"
	"sync"
	"time"
)

const (
	// hintLifetime is how long after a sign-out the console keeps the ID token that ends the provider's session.
	hintLifetime = 10 * time.Minute
	maxHints     = 128
)

// chooseHint returns the ID token, or "" if brokers might take it for an access token. A hint goes into an address,
// which can stay in a shared browser's history. Entra ID and Cognito, whose tokens can be alike, need no hint.
func chooseHint(idToken string, idAudience []string, accessToken string) string {
	var audience []any
	switch claim := UnverifiedClaims(accessToken)["aud"].(type) {
	case []any:
		audience = claim
	case string:
		audience = []any{claim}
	}
	isShared := func(name string) bool { return slices.Contains(audience, any(name)) }
	if len(audience) == 0 || slices.ContainsFunc(idAudience, isShared) {
		return ""
	}
	return idToken
}

type hint struct {
	idToken string
	expires time.Time
}

// hints are the ID tokens of those who have just signed out, by their browsers' cookies.
type hints struct {
	mu        sync.Mutex
	byBrowser map[string]hint
}

// NoteSignOut remembers whose session at the provider this browser may want to end next.
func (p *Provider) NoteSignOut(b Browser, g *Grant) {
	if b.Cookie == "" {
		return
	}
	all, now := &p.hints, time.Now()
	all.mu.Lock()
	defer all.mu.Unlock()
	maps.DeleteFunc(all.byBrowser, func(_ string, h hint) bool { return now.After(h.expires) })
	if all.byBrowser == nil {
		all.byBrowser = map[string]hint{}
	}
	for cookie := range all.byBrowser {
		if len(all.byBrowser) >= maxHints {
			delete(all.byBrowser, cookie)
		}
	}
	all.byBrowser[b.Cookie] = hint{idToken: g.hint, expires: now.Add(hintLifetime)}
}

// take returns a browser's ID token only once, so that the next person at that computer does not get it.
func (all *hints) take(b Browser) string {
	all.mu.Lock()
	defer all.mu.Unlock()
	h := all.byBrowser[b.Cookie]
	delete(all.byBrowser, b.Cookie)
	if time.Now().After(h.expires) {
		return ""
	}
	return h.idToken
}

// CanEndSession reports whether the provider is known to have a page that ends a user's whole session there.
func (p *Provider) CanEndSession() bool {
	e := p.discovered.Load()
	return e != nil && checkAddress(e.signOutURL) == nil
}

// EndSession returns the address of that page for a browser, or "" if none is known. Okta needs the ID token there.
// Cognito needs logout_uri, the page to return to, which others ignore.
func (p *Provider) EndSession(b Browser, home string) string {
	if !p.CanEndSession() {
		return ""
	}
	address, err := url.Parse(p.discovered.Load().signOutURL)
	if err != nil {
		return ""
	}
	query := address.Query()
	query.Set("client_id", p.options.ClientID)
	query.Set("logout_uri", home)
	if idToken := p.hints.take(b); idToken != "" {
		query.Set("id_token_hint", idToken)
	}
	address.RawQuery = query.Encode()
	return address.String()
}

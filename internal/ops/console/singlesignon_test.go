package console

import (
	"crypto/ed25519"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"weir/internal/ops/console/sso"
	"weir/internal/ops/console/web"
	"weir/weirtest"
)

func TestSingleSignOnIsOffByDefault(t *testing.T) {
	s, _ := startServer(t, Options{}, noCluster, "security.protocol=SASL_PLAINTEXT")
	for _, path := range []string{"/", ssoBeginPath, ssoCallbackPath} {
		r := newVisitor(t, s).send(path, nil).want(http.StatusUnauthorized)
		if strings.Contains(r.body, "single sign-on") {
			t.Errorf("%s offers single sign-on", path)
		}
	}
}

func TestSingleSignOnNeedsOAuthBearer(t *testing.T) {
	for want, mode := range map[string]accessMode{"SASL": anonymous, "--sign-in": ownCredentials, oauthBearer: signIn} {
		_, err := newProvider(Options{}, Cluster{mode: mode, mechanisms: []string{plainMechanism}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestPasswordsWorkWhileTheProviderFails(t *testing.T) {
	t.Parallel()
	provider := httptest.NewServer(http.NotFoundHandler())
	defer provider.Close()
	o := Options{OIDC: sso.Options{Issuer: provider.URL, ClientID: "weir"}}
	s, _ := startServer(t, o, startSecured(t).Bootstrap(), "security.protocol=SASL_PLAINTEXT")
	v := newVisitor(t, s)
	v.send(ssoBeginPath, nil).want(http.StatusBadGateway, "cannot read the identity provider", "404")
	v.signIn(plainMechanism, "admin", "admin-pw").want(http.StatusSeeOther)
	// Links from other sites neither end the session nor lead away from the console.
	v.send(ssoCallbackPath+"?state=a", nil).want(http.StatusUnauthorized, "did not start this sign-in")
	r := v.send(ssoBeginPath+"?next=//other.invalid", nil).want(http.StatusSeeOther)
	if got := r.header.Get("Location"); got != "/" {
		t.Errorf("redirected to %s", got)
	}
	v.send("/security/users", nil).want(http.StatusOK)
}

// identityProvider signs everybody in as admin. It takes the sign-in's nonce as the code.
type identityProvider struct {
	t         *testing.T
	key       ed25519.PrivateKey
	revoked   atomic.Bool
	noRefresh atomic.Bool

	extraSeconds atomic.Int64 // of a token's lifetime
}

func (p *identityProvider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	issuer := "http://" + r.Host
	w.Header().Set("Content-Type", "application/json")
	var body map[string]any
	switch {
	case r.Method == http.MethodGet:
		body = map[string]any{
			"issuer": issuer, "authorization_endpoint": issuer, "token_endpoint": issuer, "jwks_uri": issuer,
			"revocation_endpoint": issuer + "/revoke", "scopes_supported": []string{"openid"},
			"end_session_endpoint":                  issuer + "/logout",
			"id_token_signing_alg_values_supported": []string{"EdDSA"},
			"keys":                                  []jose.JSONWebKey{{Key: p.key.Public()}},
		}
	case r.URL.Path == "/revoke":
		p.revoked.Store(r.FormValue("token") == "refresh" && r.FormValue("client_id") == "weir")
	case p.revoked.Load():
		w.WriteHeader(http.StatusBadRequest)
		body = map[string]any{"error": "invalid_grant"}
	default:
		id, err := p.signIDToken(issuer, r.FormValue("code"))
		if err != nil {
			p.t.Error(err)
		}
		body = map[string]any{
			"id_token": id, "access_token": unsignedToken("admin"), "refresh_token": "refresh",
			"expires_in": 2 + p.extraSeconds.Load(),
		}
	}
	if p.noRefresh.Load() {
		delete(body, "refresh_token")
	}
	if err := json.NewEncoder(w).Encode(body); err != nil {
		p.t.Error(err)
	}
}

func (p *identityProvider) signIDToken(issuer, nonce string) (string, error) {
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: p.key}, nil)
	if err != nil {
		return "", err
	}
	expiry := time.Now().Add(time.Hour).Unix()
	claims := map[string]any{"iss": issuer, "sub": "admin", "aud": "weir", "nonce": nonce, "exp": expiry}
	return jwt.Signed(signer).Claims(claims).Serialize()
}

func startWithSingleSignOn(t *testing.T, o Options) (*Server, *identityProvider) {
	provider := &identityProvider{t: t, key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))}
	server := httptest.NewServer(provider)
	t.Cleanup(server.Close)
	o.OIDC = sso.Options{Issuer: server.URL, ClientID: "weir"}
	s, _ := startServer(t, o, startSecured(t).Bootstrap(), "security.protocol=SASL_PLAINTEXT")
	return s, provider
}

// beginSSO returns the path to which the provider would send the browser back.
func (v *visitor) beginSSO() string {
	address, err := url.Parse(v.send(ssoBeginPath, nil).want(http.StatusSeeOther).header.Get("Location"))
	check(v.t, err)
	request := address.Query()
	return ssoCallbackPath + "?" + url.Values{"state": request["state"], "code": request["nonce"]}.Encode()
}

func TestOnlyTheBrowserThatBeganASignInFinishesIt(t *testing.T) {
	t.Parallel()
	s, _ := startWithSingleSignOn(t, Options{})
	owner, other := newVisitor(t, s), newVisitor(t, s)
	callback := owner.beginSSO()
	other.beginSSO()
	other.send(callback, nil).want(http.StatusUnauthorized, "started in another browser")
	owner.beginSSO() // in a second tab
	owner.send(callback, nil).want(http.StatusSeeOther)
}

func TestSessionEndsWhenTheProviderRevokesIt(t *testing.T) {
	t.Parallel()
	s, provider := startWithSingleSignOn(t, Options{})
	v := newVisitor(t, s)
	v.send(v.beginSSO(), nil).want(http.StatusSeeOther)
	v.send("/security/users", nil).want(http.StatusOK)
	provider.revoked.Store(true)
	v.await("/security/users", "Your session has ended.")
	v.send("/security/users", nil).want(http.StatusUnauthorized)
}

func TestSignOutRevokesTheGrant(t *testing.T) {
	t.Parallel()
	s, provider := startWithSingleSignOn(t, Options{})
	v := newVisitor(t, s)
	for _, callback := range []string{v.beginSSO(), v.beginSSO()} {
		v.send(callback, nil).want(http.StatusSeeOther)
	}
	s.sessions.ending.Wait()
	if provider.revoked.Load() {
		t.Fatal("a sign-in in a second tab has revoked the grant that it may share")
	}
	v.send(web.SignOutPath, url.Values{}).want(http.StatusSeeOther)
	s.sessions.ending.Wait()
	if !provider.revoked.Load() {
		t.Error("the refresh token is still valid")
	}
}

func TestSignOutLeadsToTheProviderWithTheIDToken(t *testing.T) {
	t.Parallel()
	s, _ := startWithSingleSignOn(t, Options{})
	v := newVisitor(t, s)
	v.send(v.beginSSO(), nil).want(http.StatusSeeOther)
	if got := v.send(ssoEndPath, nil).header.Get("Location"); got != "/" {
		t.Errorf("a link leads a user who is signed in to %s", got)
	}
	v.send(web.SignOutPath, url.Values{}).want(http.StatusSeeOther)
	v.send("/", nil).want(http.StatusUnauthorized, `href="`+ssoEndPath+`"`)
	address, err := url.Parse(v.send(ssoEndPath, nil).want(http.StatusSeeOther).header.Get("Location"))
	check(t, err)
	query := address.Query()
	if address.Path != "/logout" || query.Get("client_id") != "weir" || query.Get("logout_uri") != v.base+"/" ||
		sso.UnverifiedClaims(query.Get("id_token_hint"))["aud"] != "weir" {
		t.Errorf("redirected to %s", address)
	}
}

func TestExpiredPastedTokenLeadsToTheSignInPage(t *testing.T) {
	t.Parallel()
	s, _ := startServer(t, Options{}, startSecured(t).Bootstrap(), "security.protocol=SASL_PLAINTEXT")
	v := newVisitor(t, s)
	v.signIn(oauthBearer, "", unsignedToken("admin")).want(http.StatusSeeOther)
	v.send("/topics", nil).want(http.StatusOK)
	s.sessions.mu.Lock()
	for _, session := range s.sessions.byKey {
		session.tokenEnds = session.tokenEnds.Add(-time.Hour)
	}
	s.sessions.mu.Unlock()
	v.send("/topics", nil).want(http.StatusUnauthorized, "Your token has expired.", "Sign in")
}

func TestSignInIsRepeatedToGetARefreshToken(t *testing.T) {
	t.Parallel()
	s, provider := startWithSingleSignOn(t, Options{})
	provider.noRefresh.Store(true)
	v := newVisitor(t, s)
	callback := v.beginSSO()
	for _, scopes := range []string{"openid offline_access", "openid"} {
		address, err := url.Parse(v.send(callback, nil).want(http.StatusSeeOther).header.Get("Location"))
		check(t, err)
		request := address.Query()
		if request.Get("scope") != scopes {
			t.Fatalf("got %s, want the scopes %s", address, scopes)
		}
		response := url.Values{"state": request["state"], "code": request["nonce"]}
		if scopes != "openid" {
			response.Set("error", "invalid_scope")
		}
		callback = ssoCallbackPath + "?" + response.Encode()
	}
	if next := v.send(callback, nil).want(http.StatusSeeOther).header.Get("Location"); next != "/" {
		t.Errorf("the last attempt ends at %s", next)
	}
}

func TestTokenWithMalformedGroupsIsRefused(t *testing.T) {
	t.Parallel()
	cluster := startSecured(t, weirtest.Setting("weir.sasl.oauthbearer.groups.claim.name", "iat"))
	s, _ := startServer(t, Options{}, cluster.Bootstrap(), "security.protocol=SASL_PLAINTEXT")
	newVisitor(t, s).signIn(oauthBearer, "", unsignedToken("admin")).want(http.StatusUnauthorized, "did not accept")
}

func TestTokenUserHasTheBrokersName(t *testing.T) {
	t.Parallel()
	cluster := startSecured(t, weirtest.Setting("listener.name.client.oauthbearer.sasl.jaas.config",
		"OAuthBearerLoginModule required unsecuredValidatorPrincipalClaimName=nickname;"))
	s, log := startServer(t, Options{}, cluster.Bootstrap(), "security.protocol=SASL_PLAINTEXT")
	v := newVisitor(t, s)
	v.signIn(oauthBearer, "", unsignedToken("1234")).want(http.StatusSeeOther)
	v.send("/topics", nil).want(http.StatusOK, "nick")
	if !strings.Contains(log.String(), "principal=nick") {
		t.Error(log.String())
	}
}

package sso

import (
	"crypto/ed25519"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

type object = map[string]any

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

func writeFile(t *testing.T, content []byte) string {
	path := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(path, content, 0o600))
	return path
}

func issuerKey() ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed([]byte(strings.Repeat("k", ed25519.SeedSize)))
}

// startIssuer starts a provider with a private certificate, which returns each code as the ID token.
func startIssuer(t *testing.T, sendsIssuer bool) Options {
	key := issuerKey().Public()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		issuer := "https://" + r.Host
		body := object{
			"issuer": issuer, "authorization_endpoint": issuer, "token_endpoint": issuer, "jwks_uri": issuer,
			"id_token_signing_alg_values_supported": []string{"EdDSA"}, "keys": []jose.JSONWebKey{{Key: key}},
		}
		w.Header().Set("Content-Type", "application/json")
		switch _, secret, _ := r.BasicAuth(); {
		case r.Method == http.MethodGet:
			body["authorization_response_iss_parameter_supported"] = sendsIssuer
		case secret == "secret":
			body = object{"access_token": "access", "id_token": r.FormValue("code")}
		default: // as Keycloak does
			w.WriteHeader(http.StatusUnauthorized)
			body = object{"error": "unauthorized_client"}
		}
		if err := json.NewEncoder(w).Encode(body); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(server.Close)
	ca := writeFile(t, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	return Options{Issuer: server.URL, ClientID: "weir", CAFile: ca, SecretFile: writeFile(t, []byte("secret\n"))}
}

func TestResponsesAreVerified(t *testing.T) {
	key := issuerKey()
	o := startIssuer(t, false)
	p, err := New(o, "", slog.New(slog.DiscardHandler))
	check(t, err)
	b := Browser{Cookie: "cookie"}
	for refusal, c := range map[string]struct {
		key    ed25519.PrivateKey
		claims object
		query  url.Values
	}{
		"":                          {key: key},
		"signature":                 {key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))},
		"expired":                   {key: key, claims: object{"exp": 1}},
		"audience":                  {key: key, claims: object{"aud": "other"}},
		"different provider":        {key: key, claims: object{"iss": "other"}},
		"another sign-in":           {key: key, claims: object{"nonce": "other"}},
		"another identity provider": {key: key, query: url.Values{"iss": {"other"}}},
		"access_denied":             {key: key, query: url.Values{"error": {"access_denied"}}},
	} {
		address, err := p.Begin(t.Context(), b, "/topics")
		check(t, err)
		request, err := url.Parse(address)
		check(t, err)
		claims := object{"iss": o.Issuer, "sub": "a", "aud": "weir", "exp": time.Now().Add(time.Hour).Unix()}
		claims["nonce"] = request.Query().Get("nonce")
		maps.Copy(claims, c.claims)
		signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: c.key}, nil)
		check(t, err)
		code, err := jwt.Signed(signer).Claims(claims).Serialize()
		check(t, err)
		response := url.Values{"state": request.Query()["state"], "code": {code}}
		maps.Copy(response, c.query)
		grant, next, err := p.Finish(t.Context(), b, response)
		if next != "/topics" {
			t.Errorf("the next page is %q", next)
		}
		if refusal != "" {
			wantError(t, err, refusal)
			continue
		}
		check(t, err)
		wantToken(t, grant, "access", nil)
	}
	o.CAFile = ""
	p, err = New(o, "", nil)
	check(t, err)
	_, err = p.Begin(t.Context(), b, "")
	wantError(t, err, "certificate")
	o.Issuer += "/wrong"
	p, err = New(o, "", nil)
	check(t, err)
	_, err = p.Begin(t.Context(), b, "")
	wantError(t, err, "for the issuer "+o.Issuer)
}

// finishWithBadToken returns an error about the ID token if every earlier step succeeds.
func finishWithBadToken(t *testing.T, o Options, response url.Values) error {
	t.Helper()
	p, err := New(o, "", nil)
	check(t, err)
	response.Set("state", p.attempts.seal(attempt{}, "cookie"))
	_, _, err = p.Finish(t.Context(), Browser{Cookie: "cookie"}, response)
	return err
}

func TestPromisedIssuerParameterIsRequired(t *testing.T) {
	o := startIssuer(t, true)
	wantError(t, finishWithBadToken(t, o, url.Values{}), errOtherIssuer.Error())
	wantError(t, finishWithBadToken(t, o, url.Values{"iss": {o.Issuer}}), "ID token")
}

func TestFilesFromWindowsAreRead(t *testing.T) {
	o := startIssuer(t, false)
	for _, secret := range []string{"\ufeffsecret\r\n", "\xff\xfes\x00e\x00c\x00r\x00e\x00t\x00"} {
		o.SecretFile = writeFile(t, []byte(secret))
		wantError(t, finishWithBadToken(t, o, url.Values{}), "ID token")
	}
	o.SecretFile = ""
	t.Setenv(SecretVariable, "\ufeffsecret\r\n")
	wantError(t, finishWithBadToken(t, o, url.Values{}), "ID token")
	ca, err := os.ReadFile(o.CAFile)
	check(t, err)
	o.CAFile = writeFile(t, append([]byte("\ufeff"), ca...))
	wantError(t, finishWithBadToken(t, o, url.Values{}), "ID token")
}

func TestWrongOrMissingSecretIsNamed(t *testing.T) {
	o := startIssuer(t, false)
	o.SecretFile = ""
	for _, secret := range []string{"", "wrong"} {
		t.Setenv(SecretVariable, secret)
		wantError(t, finishWithBadToken(t, o, url.Values{}), "secret is wrong or missing")
	}
}

func TestBadOptionsAreRefused(t *testing.T) {
	const issuer = "https://unused.invalid"
	for want, o := range map[string]Options{
		"--console-oidc-client-id": {Issuer: issuer},
		"begin with https://":      {Issuer: "http://unused.invalid", ClientID: "c"},
		"leave out /.well-known":   {Issuer: issuer + "/.well-known/openid-configuration", ClientID: "c"},
		"is empty":                 {Issuer: issuer, ClientID: "c", SecretFile: writeFile(t, nil)},
		"no PEM certificate":       {Issuer: issuer, ClientID: "c", CAFile: writeFile(t, nil)},
	} {
		_, err := New(o, "console-", nil)
		wantError(t, err, want)
	}
}

func TestStateIsRedeemedOnceByItsBrowserInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, err := newAttempts()
		check(t, err)
		state, late := all.seal(attempt{nonce: "a"}, "mine"), all.seal(attempt{nonce: "b"}, "mine")
		for i := range 2 * maxUsedAttempts {
			_, err = all.redeem(all.seal(attempt{nonce: fmt.Sprint(i)}, "other"), "other")
			check(t, err)
		}
		if len(all.used) != maxUsedAttempts {
			t.Errorf("%d attempts are remembered", len(all.used))
		}
		wantRefusal := func(state, browser string, want Refusal) {
			_, err := all.redeem(state, browser)
			wantError(t, err, want.Error())
		}
		wantRefusal("", "", errUnknown)
		wantRefusal(state[4:], "mine", errUnknown)
		wantRefusal(state, "", errOtherBrowser)
		wantRefusal(state, "other", errOtherBrowser)
		time.Sleep(attemptLifetime)
		_, err = all.redeem(state, "mine")
		check(t, err)
		wantRefusal(state, "mine", errReplayed)
		time.Sleep(time.Second)
		wantRefusal(late, "mine", errExpired)
	})
}

func TestScopesSuitTheProvider(t *testing.T) {
	const keycloak, both = "/realms/r/protocol/openid-connect/token", "openid offline_access"
	for _, c := range []struct{ tokenURL, supported, chosen, want string }{
		{"/token", both, "", both},
		{"/token", "", "", both},
		{"/token", "openid email", "", "openid"},
		{keycloak, both, "", "openid"},
		{keycloak, both, "offline_access", both},
		{"/token", both, "kafka", "openid kafka"},
	} {
		o := Options{Issuer: "https://unused.invalid", ClientID: "weir"}
		o.Scopes = append(o.Scopes, strings.Fields(c.chosen)...)
		p, err := New(o, "", nil)
		check(t, err)
		e := &endpoints{wantsOffline: wantsOfflineAccess(c.tokenURL, strings.Fields(c.supported))}
		if got := strings.Join(p.chooseScopes(e, firstRound), " "); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

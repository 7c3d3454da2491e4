package console

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weir/internal/console/sso"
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

package login

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"weir/internal/common/security/testcert"
)

// provider is an identity provider that names the subject after the way its client authenticated.
type provider struct {
	key    *testcert.Cert
	client *testcert.Cert
	issued atomic.Int32
}

func (p *provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/keys" {
		_ = json.NewEncoder(w).Encode(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: p.key.Leaf.PublicKey}}})
		return
	}
	token, err := p.issue(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusUnauthorized)
		return
	}
	p.issued.Add(1)
	_ = json.NewEncoder(w).Encode(map[string]string{"access_token": token})
}

func (p *provider) issue(r *http.Request) (string, error) {
	subject := r.FormValue("grant_type")
	if id, secret, ok := r.BasicAuth(); ok {
		subject += " " + id + " " + secret
	} else {
		assertion, err := jwt.ParseSigned(r.FormValue("assertion")+r.FormValue("client_assertion"), []jose.SignatureAlgorithm{jose.ES256})
		if err != nil {
			return "", err
		}
		var c jwt.Claims
		if err := assertion.Claims(p.client.Leaf.PublicKey, &c); err != nil {
			return "", err
		}
		if err := c.Validate(jwt.Expected{Issuer: "template"}); err != nil {
			return "", err
		}
		subject += " " + c.Subject + " " + assertion.Headers[0].KeyID
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: p.key.TLS().PrivateKey}, nil)
	if err != nil {
		return "", err
	}
	now := time.Now().Unix()
	return jwt.Signed(signer).Claims(map[string]any{"name": subject, "aud": "kafka", "iss": "idp", "iat": now, "exp": now + 3600}).Serialize()
}

func TestLoginThroughProvider(t *testing.T) {
	ca := testcert.NewCA(t, "ca")
	p := &provider{key: ca.Issue(testcert.Spec{Name: "idp"}), client: ca.Issue(testcert.Spec{Name: "client"})}
	web := httptest.NewUnstartedServer(p)
	web.TLS = &tls.Config{Certificates: []tls.Certificate{p.key.TLS()}}
	web.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	web.StartTLS()
	defer web.Close()
	module := oauthLine
	for key, value := range ca.Truststore(testcert.PEM) {
		module += fmt.Sprintf("%s=%q ", key, value)
	}
	base := settings{
		"sasl.enabled.mechanisms": "OAUTHBEARER", "oauthbearer." + jaasKey: module + `clientId=id clientSecret="a+b";`,
		"oauthbearer." + serverHandlerKey: kafkaSecurity + signedValidator, jwksKey: web.URL + "/keys", endpointKey: web.URL + "/token",
		"sasl.oauthbearer.expected.audience": "other, kafka", "sasl.oauthbearer.expected.issuer": "idp", "sasl.oauthbearer.sub.claim.name": "name",
	}
	servers, err := Server("L", base, newEnvironment(nil))
	check(t, err)
	assertion := settings{
		"sasl.oauthbearer.assertion.algorithm": "es256", "sasl.oauthbearer.assertion.claim.sub": "svc",
		"sasl.oauthbearer.assertion.private.key.file": writeFile(t, string(p.client.KeyPEM())),
		"sasl.oauthbearer.assertion.template.file":    writeFile(t, `{"header":{"kid":"k7"},"payload":{"iss":"template"}}`),
	}
	for want, changes := range map[string][]settings{
		"client_credentials id a+b":                          nil,
		"client_credentials id c%2Bd":                        {{clientSecretKey: "c+d", "sasl.oauthbearer.header.urlencode": "true"}},
		"client_credentials svc k7":                          {assertion},
		"urn:ietf:params:oauth:grant-type:jwt-bearer svc k7": {assertion, {retrieverKey: kafkaSecurity + assertionRetriever}},
	} {
		s := maps.Clone(base)
		for _, change := range changes {
			maps.Copy(s, change)
		}
		peer, err := Peer("L", "OAUTHBEARER", s, newEnvironment(nil))
		check(t, err)
		for range 2 {
			if got, err := logIn(t, servers[0], peer); got != want {
				t.Errorf("%q, %v; want %q", got, err, want)
			}
		}
		if n := p.issued.Swap(0); n != 1 {
			t.Errorf("%s: %d tokens for two logins", want, n)
		}
	}
	base["oauthbearer."+jaasKey] = oauthLine + ";"
	if _, err := Server("L", base, newEnvironment(nil)); err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("without the provider's authority: %v", err)
	}
}

// The provider's tokens have the issuer idp and the audience kafka.
func TestUnverifiedIssuerAndAudience(t *testing.T) {
	web := httptest.NewServer(&provider{key: testcert.NewCA(t, "ca").Issue(testcert.Spec{Name: "idp"})})
	defer web.Close()
	for _, c := range []struct {
		name             string
		settings         settings
		refusal, warning string
		accepted         bool
	}{
		{name: "no issuer", settings: settings{audienceKey: "kafka"}, refusal: anyIssuerKey + "=true"},
		{name: "no audience", settings: settings{issuerKey: "idp"}, warning: anyAudienceKey + "=true"},
		{name: "both waived", settings: settings{anyIssuerKey: "true", "oauthbearer." + anyAudienceKey: "TRUE"}, accepted: true},
		{name: "an expected issuer wins", settings: settings{issuerKey: "other", anyIssuerKey: "true", audienceKey: "kafka"}},
		{name: "an expected audience wins", settings: settings{issuerKey: "idp", audienceKey: "other", anyAudienceKey: "true"}},
		{name: "false, both expected", settings: settings{issuerKey: "idp", audienceKey: "kafka", anyIssuerKey: "false"}, accepted: true},
		{name: "false, no issuer", settings: settings{audienceKey: "kafka", anyIssuerKey: "false"}, refusal: "set " + issuerKey},
		{name: "false, no audience", settings: settings{issuerKey: "idp", anyAudienceKey: "false"}, refusal: "set " + audienceKey},
		{name: "no boolean", settings: settings{issuerKey: "idp", anyAudienceKey: "yes"}, refusal: "true or false"},
	} {
		t.Run(c.name, func(t *testing.T) {
			maps.Copy(c.settings, settings{
				"sasl.enabled.mechanisms": "OAUTHBEARER", "oauthbearer." + jaasKey: oauthLine + "clientId=id clientSecret=s;",
				"oauthbearer." + serverHandlerKey: kafkaSecurity + signedValidator, jwksKey: web.URL + "/keys", endpointKey: web.URL + "/token",
				"sasl.oauthbearer.sub.claim.name": "name",
			})
			var log strings.Builder
			env := newEnvironment(nil)
			env.Logger = slog.New(slog.NewTextHandler(&log, nil))
			servers, err := Server("L", c.settings, env)
			if c.refusal != "" {
				if err == nil || !strings.Contains(err.Error(), c.refusal) {
					t.Errorf("%v, want an error with %q", err, c.refusal)
				}
				return
			}
			check(t, err)
			if strings.Contains(log.String(), "is not set") != (c.warning != "") || !strings.Contains(log.String(), c.warning) {
				t.Errorf("log %q, want %q", log.String(), c.warning)
			}
			peer, err := Peer("L", "OAUTHBEARER", c.settings, newEnvironment(nil))
			check(t, err)
			if name, err := logIn(t, servers[0], peer); (name != "") != c.accepted {
				t.Errorf("logged in as %q: %v", name, err)
			}
		})
	}
}

func TestHandlerWithoutItsPrefixIsExplained(t *testing.T) {
	s := setup{name: "SCRAM-SHA-512", settings: settings{serverHandlerKey: kafkaSecurity + signedValidator}}
	if err := s.checkClasses(); err == nil || !strings.Contains(err.Error(), "listener.name.NAME.oauthbearer.") {
		t.Error(err)
	}
}

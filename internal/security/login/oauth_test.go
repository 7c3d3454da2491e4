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

	"weir/internal/security/testcert"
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

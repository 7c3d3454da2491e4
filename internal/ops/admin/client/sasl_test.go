package client

import (
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// first is what a client says first when it logs in with these settings.
func first(t *testing.T, p Properties) (string, error) {
	t.Helper()
	m, err := p.sasl()
	if err != nil {
		return "", err
	}
	_, text, err := m.Authenticate(t.Context(), "broker")
	return string(text), err
}

func TestOAuthBearer(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		if id != "alice" || secret != "s3cret" || r.FormValue("grant_type") != "client_credentials" || r.FormValue("scope") != "kafka" {
			http.Error(w, "who are you?", http.StatusUnauthorized)
			return
		}
		_, _ = w.Write([]byte(`{"access_token":"from-server","expires_in":60}`)) // a client that has gone shows in the test
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("from-file\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	unsigned := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`))
	for _, c := range []struct{ endpoint, jaas, want string }{
		{"", `OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="bob";`, "Bearer " + unsigned + "."},
		{"file://" + file, "", "Bearer from-file\x01"},
		{server.URL, `OAuthBearerLoginModule required clientId="alice" clientSecret="s3cret" scope="kafka" extension_team="a";`, "Bearer from-server\x01team=a"},
	} {
		got, err := first(t, Properties{"sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": c.endpoint, "sasl.jaas.config": c.jaas})
		if err != nil || !strings.Contains(got, c.want) {
			t.Errorf("%s %s: %q, %v", c.endpoint, c.jaas, got, err)
		}
	}
	_, err := first(t, Properties{"sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": server.URL, "sasl.jaas.config": `clientId="eve"`})
	if err == nil || !strings.Contains(err.Error(), "who are you?") {
		t.Errorf("a refused client: %v", err)
	}
}

func TestMechanismsThatAreNotThere(t *testing.T) {
	for mechanism, want := range map[string]string{"": "GSSAPI, which is the default mechanism", "CRAM-MD5": "can be used", "PLAIN": "there is no username"} {
		p := Properties{}
		if mechanism != "" {
			p["sasl.mechanism"] = mechanism
		}
		if _, err := first(t, p); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", mechanism, err, want)
		}
	}
}

func TestQuotedLoginOptions(t *testing.T) {
	for written, want := range map[string]string{`bare`: "bare", `'a "b";'`: `a "b";`, `"a\"b\\"`: `a"b\`, `'it\'s\t\101'`: "it's\tA"} {
		jaas := "Module required password=" + written + " username='alice';"
		if got, err := first(t, Properties{"sasl.mechanism": "PLAIN", "sasl.jaas.config": jaas}); got != "\x00alice\x00"+want {
			t.Errorf("%s: %q, %v", written, got, err)
		}
	}
}

func TestJAASFileFromKafkaOpts(t *testing.T) {
	file := filepath.Join(t.TempDir(), "jaas.conf")
	if err := os.WriteFile(file, []byte(`KafkaClient { PlainLoginModule required username=alice password="${pw}"; };`), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("KAFKA_OPTS", "-Xmx1g -Dpw=secret -Djava.security.auth.login.config="+file)
	if got, err := first(t, Properties{"sasl.mechanism": "PLAIN"}); got != "\x00alice\x00secret" {
		t.Errorf("%q, %v", got, err)
	}
}

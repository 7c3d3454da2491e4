package schemas

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/ops/admin/client"
)

func TestLoginIsNeverLessProtected(t *testing.T) {
	for text, want := range map[string]bool{
		"https://b:8081 SASL_SSL SCRAM-SHA-512":          false,
		"http://b:8081 SASL_SSL PLAIN":                   true,
		"http://b:8081 SASL_PLAINTEXT PLAIN":             false,
		"http://b:8081 SASL_PLAINTEXT SCRAM-SHA-256":     true,
		"https://b:8081 SASL_PLAINTEXT SCRAM-SHA-256":    true,
		"http://[::1]:8081 SASL_PLAINTEXT SCRAM-SHA-256": false,
	} {
		if words := strings.Fields(text); exposesLogin(words[0], words[1], words[2]) != want {
			t.Errorf("%s: want %t", text, want)
		}
	}
}

func TestTokenIsInherited(t *testing.T) {
	o := client.Options{Bootstrap: "127.0.0.1:1", Login: oauth.Auth{Token: "t", Extensions: map[string]string{"a": "b"}}.AsMechanism()}
	c, err := client.Open(o, client.Properties{"security.protocol": "SASL_PLAINTEXT"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, authorize, err := c.HTTPLogin()
	if err != nil {
		t.Fatal(err)
	}
	req := httptest.NewRequest(http.MethodGet, "/", nil)
	if err := authorize(req); err != nil || req.Header.Get("Authorization") != "Bearer t" {
		t.Errorf("got %v, %v", req.Header, err)
	}
}

func TestOtherServerGetsNoRequest(t *testing.T) {
	serve := func(name string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if name != "own" && (r.Method != http.MethodOptions || r.Header.Get("Authorization") != "") {
				t.Errorf("the other server got %s with %v", r.Method, r.Header)
			}
			w.Header().Set("Server", name)
			_, _ = w.Write([]byte(`{"id":7}`))
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	register := func(urls ...string) (int, error) {
		transport := &ownTransport{next: new(http.Transport), servers: []string{"own"}}
		c, err := newClient(transport, Limits{ResponseBytes: 100}, []sr.ClientOpt{sr.URLs(urls...), sr.BasicAuth("a", "b")})
		if err != nil {
			t.Fatal(err)
		}
		return c.RegisterSchema(t.Context(), "s", sr.Schema{Schema: `"int"`}, -1, -1)
	}
	if _, err := register(serve("other")); err == nil || !strings.Contains(Explain(err).Error(), "--schema-registry") {
		t.Errorf("got %v", err)
	}
	if id, err := register(serve(""), serve("own")); id != 7 || err != nil {
		t.Errorf("got %d, %v", id, err)
	}
}

func TestIndentIsBounded(t *testing.T) {
	deep := strings.Repeat(`["]",`, 5000) + "1e999" + strings.Repeat("]", 5000)
	for text, want := range map[string]string{`{"a":1}`: "{\n  \"a\": 1\n}", "message A {\r\n}\r\n": "message A {\n}", deep: deep} {
		if got := Indent(text); got != want {
			t.Errorf("%.40q gives %.40q", text, got)
		}
	}
}

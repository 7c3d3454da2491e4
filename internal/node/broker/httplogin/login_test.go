package httplogin

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/security/sasl"
	"weir/internal/common/security/sasl/oauth"
	"weir/internal/common/security/sasl/plain"
	"weir/internal/node/network"
)

type kerberos struct{ sasl.Mechanism }

func (kerberos) Name() string { return "GSSAPI" }

func withSASL(m ...sasl.Mechanism) network.Security { return network.Security{Mechanisms: m} }

func withTLS(c *tls.Config) network.Security {
	return network.Security{TLS: func() *tls.Config { return c }}
}

func TestChoose(t *testing.T) {
	open, password := network.Security{}, withSASL(plain.New(nil))
	optional := withTLS(&tls.Config{ClientAuth: tls.RequestClientCert})
	mutual := withTLS(&tls.Config{ClientAuth: tls.RequireAnyClientCert})
	for i, x := range []struct {
		choice         Choice
		nodes, clients network.Security
		want, refusal  string
	}{
		{Choice{}, open, open, "CLIENTS", ""},
		{Choice{}, password, open, "NODES", ""},
		{Choice{}, mutual, optional, "NODES", ""},
		{Choice{}, mutual, password, "NODES", ""},
		{Choice{}, mutual, network.Security{TLS: optional.TLS, Mechanisms: password.Mechanisms}, "CLIENTS", ""},
		{Choice{}, password, withSASL(kerberos{}), "NODES", ""},
		{Choice{}, open, withSASL(kerberos{}), "", "cannot use the logins"},
		{Choice{Authorizer: true}, open, optional, "", "no listener requires a login"},
		{Choice{Authorizer: true, Name: "nodes"}, open, password, "NODES", ""},
		{Choice{Name: "OTHER"}, open, open, "", "not one of"},
	} {
		x.choice.InterBroker = "NODES"
		all := []network.Listener{{Name: "NODES", Security: x.nodes}, {Name: "CLIENTS", Security: x.clients}}
		got, err := x.choice.Choose(all)
		if err == nil {
			err = x.choice.Check(got)
		}
		if err == nil && got.Name != x.want ||
			err != nil && (x.refusal == "" || !strings.Contains(err.Error(), x.refusal)) {
			t.Errorf("case %d: got %s, %v", i, got.Name, err)
		}
	}
}

// tokens accepts the token "good" until it expires.
type tokens struct{ expires time.Time }

func (v tokens) Validate(_ context.Context, token string) (oauth.Identity, error) {
	if token != "good" || !time.Now().Before(v.expires) {
		return oauth.Identity{}, errors.New("bad token")
	}
	return oauth.Identity{Subject: "app", Expires: v.expires}, nil
}

func TestLogins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New("port", "logins", nil, slog.New(slog.DiscardHandler))
		s := withSASL(plain.New(map[string]string{"a": "b"}), oauth.NewServer(tokens{time.Now().Add(time.Second)}))
		want := func(header, user string) {
			t.Helper()
			r := httptest.NewRequest(http.MethodGet, "/", nil)
			r.Header.Set("Authorization", header)
			who, err := l.Identify(r, s, Choice{}, netip.IPv6Loopback())
			if who.Name != user || (err == nil) != (user != "") {
				t.Errorf("%q: got %v, %v; want %q", header, who, err, user)
			}
		}
		const right, wrong = "Basic YTpi", "Basic YTpj"
		want(right, "a")
		want("bearer good", "app")
		for _, header := range []string{"", wrong, "Basic YTo=", "Basic !", "Bearer", "Bearer bad", "Negotiate good"} {
			want(header, "")
		}
		s.Mechanisms[0] = plain.New(nil)
		time.Sleep(time.Second)
		want("bearer good", "")
		want(right, "a")
		time.Sleep(3 * time.Second) // revoked access must end within five
		want(right, "")

		s.FailureDelay = time.Second
		start := time.Now()
		var guesses sync.WaitGroup
		for i := range 3 * maxLogins {
			guesses.Go(func() { want("Bearer "+strconv.Itoa(i), "") })
		}
		if guesses.Wait(); time.Since(start) < 3*s.FailureDelay {
			t.Errorf("more than %d logins ran at a time", maxLogins)
		}
		want(wrong, "")
		checks := l.Failures.Load()
		if want(wrong, ""); l.Failures.Load() != checks {
			t.Error("a repeated wrong password took a turn")
		}
	})
}

func TestPasswordDoesNotReplaceARequiredCertificate(t *testing.T) {
	l := New("port", "logins", nil, slog.New(slog.DiscardHandler))
	s := withTLS(&tls.Config{ClientAuth: tls.RequireAnyClientCert})
	s.TLSVerifiesClients, s.Mechanisms = true, []sasl.Mechanism{plain.New(map[string]string{"a": "b"})}
	r := httptest.NewRequest(http.MethodGet, "https://node/", nil)
	r.SetBasicAuth("a", "b")
	if who, err := l.Identify(r, s, Choice{}, netip.IPv6Loopback()); !errors.Is(err, ErrNoLogin) {
		t.Errorf("without a certificate: %v, %v", who, err)
	}
	r.TLS.PeerCertificates = []*x509.Certificate{{}}
	if who, err := l.Identify(r, s, Choice{}, netip.IPv6Loopback()); who.Name != "a" {
		t.Errorf("with a certificate: %v, %v", who, err)
	}
}

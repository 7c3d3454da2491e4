package registryport

import (
	"context"
	"crypto/tls"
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

	"weir/internal/config"
	"weir/internal/network"
	"weir/internal/registry"
	"weir/internal/registry/rest"
	"weir/internal/security/sasl"
	"weir/internal/security/sasl/oauth"
	"weir/internal/security/sasl/plain"
	"weir/internal/security/testcert"
)

type kerberos struct{ sasl.Mechanism }

func (kerberos) Name() string { return "GSSAPI" }

func withSASL(m ...sasl.Mechanism) network.Security { return network.Security{Mechanisms: m} }

func withTLS(c *tls.Config) network.Security {
	return network.Security{TLS: func() *tls.Config { return c }}
}

func TestChoose(t *testing.T) {
	open, password := network.Security{}, withSASL(plain.New(nil))
	optional, mutual := withTLS(&tls.Config{ClientAuth: tls.RequestClientCert}), withTLS(&tls.Config{ClientAuth: tls.RequireAnyClientCert})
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
		got, err := x.choice.Choose([]network.Listener{{Name: "NODES", Security: x.nodes}, {Name: "CLIENTS", Security: x.clients}})
		if err == nil && got.Name != x.want || err != nil && (x.refusal == "" || !strings.Contains(err.Error(), x.refusal)) {
			t.Errorf("case %d: got %s, %v", i, got.Name, err)
		}
	}
}

type oneListener struct {
	security network.Security
	peer     *tls.Config
	removed  bool
}

func (l *oneListener) ClientListeners() []network.Listener {
	return []network.Listener{{Name: "A", Security: l.security}}
}

func (l *oneListener) SecurityOf(string) (network.Security, bool) { return l.security, !l.removed }

func (l *oneListener) PeerTLS(string) (func() *tls.Config, error) {
	return func() *tls.Config { return l.peer }, nil
}

func bind(t *testing.T, l *oneListener, hosts ...string) *Port {
	t.Helper()
	p, err := Bind(Options{
		Address: config.HostPort{Host: "127.0.0.1"}, Listeners: l, Logger: slog.New(slog.DiscardHandler),
		Handler: func(http.ResponseWriter, *http.Request, registry.Access) bool { return false }, Hosts: func(string) []string { return hosts },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return p
}

func request(method, header, value string) *http.Request {
	r := httptest.NewRequest(method, "/subjects", nil)
	r.Header.Set(header, value)
	return r
}

func wantStatus(t *testing.T, p *Port, r *http.Request, want int) {
	t.Helper()
	w := httptest.NewRecorder()
	if p.handle(w, r); w.Code != want {
		t.Errorf("%s with %v: got %d %s, want %d", r.Method, r.Header, w.Code, w.Body, want)
	}
}

func TestWebPagesCannotWrite(t *testing.T) {
	p := bind(t, &oneListener{})
	for _, method := range []string{http.MethodPost, http.MethodPut, http.MethodDelete, http.MethodOptions} {
		wantStatus(t, p, request(method, "Origin", "null"), http.StatusForbidden)
		wantStatus(t, p, request(method, "Origin", "http://example.com"), http.StatusForbidden) // the request's own host
		wantStatus(t, p, request(method, "Sec-Fetch-Mode", "cors"), http.StatusOK)              // as from Node.js
	}
}

func TestBodiesAreBounded(t *testing.T) {
	p, r := bind(t, &oneListener{}), request(http.MethodPost, "Accept", "*/*")
	r.ContentLength = rest.MaxBodyBytes + 1
	wantStatus(t, p, r, http.StatusRequestEntityTooLarge)
	r.ContentLength = -1
	wantStatus(t, p, r, http.StatusOK)
	if !p.bodies.TryAcquire("other", bodyBudgetBytes) {
		t.Fatal("a request has kept its share")
	}
	synctest.Test(t, func(t *testing.T) { wantStatus(t, p, r, http.StatusServiceUnavailable) })
	wantStatus(t, p, request(http.MethodGet, "Accept", "*/*"), http.StatusOK)
}

func TestChangedListenerNeverOpensTheRegistry(t *testing.T) {
	l := &oneListener{security: withSASL(plain.New(nil))}
	p, r := bind(t, l), request(http.MethodGet, "Accept", "*/*")
	p.o.Choice.Authorizer = true
	wantStatus(t, p, r, http.StatusUnauthorized)
	l.security = network.Security{}
	wantStatus(t, p, r, http.StatusUnauthorized)
	l.security = withTLS(&tls.Config{})
	wantStatus(t, p, r, http.StatusServiceUnavailable)
	*l = oneListener{removed: true}
	wantStatus(t, p, r, http.StatusServiceUnavailable)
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
		l := newLogins(nil, slog.New(slog.DiscardHandler))
		s := withSASL(plain.New(map[string]string{"a": "b"}), oauth.NewServer(tokens{time.Now().Add(time.Second)}))
		want := func(header, user string) {
			t.Helper()
			who, err := l.authenticate(request(http.MethodGet, "Authorization", header), s, netip.IPv6Loopback())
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
		time.Sleep(sessionTime)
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
		checks := l.failures.Load()
		if want(wrong, ""); l.failures.Load() != checks {
			t.Error("a repeated wrong password took a turn")
		}
	})
}

func TestForwardingVerifiesTheOtherBroker(t *testing.T) {
	ca := testcert.NewCA(t, "ours")
	security := withTLS(&tls.Config{Certificates: []tls.Certificate{ca.Issue(testcert.Spec{Name: "b", Hosts: []string{"b.test"}}).TLS()}})
	leader := bind(t, &oneListener{security: security})
	if err := leader.Serve(); err != nil {
		t.Fatal(err)
	}
	for i, x := range []struct {
		trusted            *testcert.CA
		scheme, advertised string
		ok                 bool
	}{
		{ca, "https", "b.test", true},
		{ca, "https", "c.test", false},
		{ca, "http", "b.test", false},
		{testcert.NewCA(t, "other"), "https", "b.test", false},
	} {
		p := bind(t, &oneListener{security: security, peer: &tls.Config{RootCAs: x.trusted.Pool()}}, x.advertised)
		if _, err := (&http.Client{Transport: p}).Head(x.scheme + "://" + leader.socket.Addr().String()); (err == nil) != x.ok {
			t.Errorf("case %d: %v", i, err)
		}
	}
}

package registryport

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/rest"
	"weir/internal/common/config"
	"weir/internal/common/security/sasl"
	"weir/internal/common/security/sasl/plain"
	"weir/internal/common/security/testcert"
	"weir/internal/node/network"
)

func withSASL(m ...sasl.Mechanism) network.Security { return network.Security{Mechanisms: m} }

func withTLS(c *tls.Config) network.Security {
	return network.Security{TLS: func() *tls.Config { return c }}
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

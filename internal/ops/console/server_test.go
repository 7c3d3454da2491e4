package console

import (
	"bytes"
	"crypto/tls"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"weir/internal/common/security/testcert"
)

// noCluster is the bootstrap address of tests that send no Kafka request.
const noCluster = "unused.invalid:9092"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeFile(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *logBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

func startServer(t *testing.T, o Options, bootstrap, properties string) (*Server, *logBuffer) {
	t.Helper()
	log := new(logBuffer)
	o.Listen, o.Logger = "127.0.0.1:0", slog.New(slog.NewTextHandler(log, nil))
	cluster, err := ClusterOfTool(bootstrap, writeFile(t, properties), false, o.Logger)
	check(t, err)
	s, err := Listen(o, cluster)
	check(t, err)
	t.Cleanup(func() { check(t, s.Close()) })
	s.Start(bootstrap)
	return s, log
}

// visitor is a browser without scripts, which does not follow redirects.
type visitor struct {
	t      *testing.T
	client *http.Client
	base   string
}

func newVisitor(t *testing.T, s *Server) *visitor {
	jar, err := cookiejar.New(nil)
	check(t, err)
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	scheme := "http://"
	if s.exposure.tls != nil {
		scheme = "https://"
	}
	return &visitor{t: t, client: &http.Client{Jar: jar, CheckRedirect: stay}, base: scheme + s.listener.Addr().String()}
}

type response struct {
	t      *testing.T
	status int
	header http.Header
	body   string
}

// send posts the form, or gets the path if it is nil. Headers are name and value pairs.
func (v *visitor) send(path string, form url.Values, headers ...string) response {
	v.t.Helper()
	method := http.MethodGet
	if form != nil {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(v.t.Context(), method, v.base+path, strings.NewReader(form.Encode()))
	check(v.t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	req.Host = req.Header.Get("Host")
	resp, err := v.client.Do(req)
	check(v.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	check(v.t, err)
	return response{t: v.t, status: resp.StatusCode, header: resp.Header, body: string(body)}
}

func (r response) want(status int, texts ...string) response {
	r.t.Helper()
	if r.status != status {
		r.t.Fatalf("status %d, want %d: %s", r.status, status, r.body)
	}
	for _, text := range texts {
		if !strings.Contains(r.body, text) {
			r.t.Fatalf("the response lacks %q: %s", text, r.body)
		}
	}
	return r
}

func TestForeignHostsAndOriginsAreRefused(t *testing.T) {
	s, _ := startServer(t, Options{Hosts: []string{"Console.test"}, AllowAnonymous: true}, noCluster, "")
	v := newVisitor(t, s)
	for host, status := range map[string]int{
		"localhost:1": 404, "[::1]:2": 404, "console.test": 404, "other.test": 421, "localhost.other.test": 421, "127.0.0.1.other.test": 421,
	} {
		r := v.send("/nowhere", nil, "Host", host).want(status)
		for name, want := range map[string]string{
			"Content-Security-Policy": contentSecurityPolicy, "X-Content-Type-Options": "nosniff", "Cache-Control": "no-store",
		} {
			if got := r.header.Get(name); got != want {
				t.Errorf("%s: %s is %q", host, name, got)
			}
		}
	}
	form := url.Values{"id": {"x"}}
	v.send("/change", form, "Sec-Fetch-Site", "same-origin").want(http.StatusGone)
	v.send("/change", form, "Origin", v.base).want(http.StatusGone)
	v.send("/change", form, "Origin", "http://127.0.0.1:1").want(http.StatusForbidden)
	for _, site := range []string{"cross-site", "same-site"} {
		v.send("/change", form, "Sec-Fetch-Site", site, "Sec-Fetch-Dest", "document").want(http.StatusForbidden)
		v.send("/nowhere", nil, "Sec-Fetch-Site", site, "Sec-Fetch-Dest", "image").want(http.StatusForbidden)
		v.send("/nowhere", nil, "Sec-Fetch-Site", site, "Sec-Fetch-Dest", "document").want(http.StatusNotFound)
		v.send("/nowhere", nil, "Sec-Fetch-Site", site, "Sec-Fetch-Dest", "document", "Sec-Purpose", "prefetch").want(http.StatusForbidden)
	}
	for _, stream := range []string{"/records/search/events", "/records/follow/events"} {
		v.send(stream, nil).want(http.StatusForbidden)
		v.send(stream, nil, "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Dest", "document").want(http.StatusForbidden)
		v.send(stream, nil, "Weir-Region", "1").want(http.StatusOK)
	}
	v.send("/change", url.Values{"id": {strings.Repeat("x", maxFormBytes)}}).want(http.StatusRequestEntityTooLarge)
}

func TestBusyConsoleRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := make(slots, 1)
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil)
		if !s.acquire(w, r) || s.acquire(w, r) || w.Code != http.StatusServiceUnavailable {
			t.Errorf("one slot served two requests, or the status is %d", w.Code)
		}
		if s.release(); !s.acquire(w, r) {
			t.Error("the slot was not freed")
		}
	})
}

func TestOwnCredentialsNeedTheToken(t *testing.T) {
	s, log := startServer(t, Options{}, noCluster, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"+
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="operator" password="secret";`)
	v := newVisitor(t, s)
	for _, path := range []string{"/", "/?token=", "/?token=wrong"} {
		v.send(path, nil).want(http.StatusUnauthorized, "needs its token")
	}
	v.send("/change", url.Values{}).want(http.StatusUnauthorized)
	v.send("/assets/console.css", nil).want(http.StatusOK)
	_, query, _ := strings.Cut(s.URL(), "?")
	r := v.send("/nowhere?a=b&"+query, nil).want(http.StatusSeeOther)
	if to, cookie := r.header.Get("Location"), r.header.Get("Set-Cookie"); to != "/nowhere?a=b" || !strings.HasSuffix(cookie, "HttpOnly; SameSite=Lax") {
		t.Errorf("location %s, cookie %s", to, cookie)
	}
	v.send("/nowhere", nil).want(http.StatusNotFound, "operator")
	if strings.Contains(log.String(), s.token) {
		t.Error("the token was logged")
	}
}

func TestRedirectsStayOnTheConsole(t *testing.T) {
	for target, want := range map[string]string{
		"/topic?name=%2F": "/topic?name=%2F", "": "/", "//other.test": "/", `/\other.test`: "/", "/\t/other.test": "/", "https://other.test": "/",
	} {
		w := httptest.NewRecorder()
		if redirect(w, target); w.Header().Get("Location") != want {
			t.Errorf("%q leads to %q", target, w.Header().Get("Location"))
		}
	}
}

func TestExposure(t *testing.T) {
	cert := testcert.SelfSigned(t, testcert.Spec{Name: "console"})
	certFile, keyFile := writeFile(t, string(cert.ChainPEM())), writeFile(t, string(cert.KeyPEM()))
	const local, all, proxy = "127.0.0.1:0", ":0", "https://console.test"
	for i, c := range []struct {
		o       Options
		mode    accessMode
		refusal string
	}{
		{Options{Listen: local}, anonymous, ""},
		{Options{Listen: "[::1]:0"}, ownCredentials, ""},
		{Options{Listen: local}, signIn, ""},
		{Options{Listen: all, FlagPrefix: "console-"}, anonymous, "--console-allow-anonymous"},
		{Options{Listen: all, ReadOnly: true}, anonymous, "--allow-anonymous"},
		{Options{Listen: local, ProxyURL: proxy}, anonymous, "--allow-anonymous"},
		{Options{Listen: all, AllowAnonymous: true}, anonymous, ""},
		{Options{Listen: all, AllowAnonymous: true, TLSCert: certFile, TLSKey: keyFile}, ownCredentials, "only on a loopback"},
		{Options{Listen: local, ProxyURL: proxy}, ownCredentials, "only on a loopback"},
		{Options{Listen: all, AllowAnonymous: true}, signIn, "unencrypted"},
		{Options{Listen: local, Hosts: []string{"console.test"}}, signIn, "unencrypted"},
		{Options{Listen: all, ProxyURL: proxy}, signIn, ""},
		{Options{Listen: all, TLSCert: certFile, TLSKey: keyFile}, signIn, ""},
		{Options{Listen: all, TLSCert: certFile}, signIn, "go together"},
		{Options{Listen: all, ProxyURL: "http://console.test"}, signIn, "https://HOST"},
		{Options{Listen: all, ProxyURL: proxy + "/"}, signIn, ""},
		{Options{Listen: all, ProxyURL: proxy + ":8443/tools/kafka-1.a/"}, signIn, ""},
		{Options{Listen: all, ProxyURL: proxy + "/kafka?a"}, signIn, "https://HOST"},
		{Options{Listen: all, ProxyURL: proxy + "/a%2Fb"}, signIn, "https://HOST"},
		{Options{Listen: all, ProxyURL: proxy + "//kafka"}, signIn, "the path may contain only"},
		{Options{Listen: all, ProxyURL: proxy + "/a/.."}, signIn, "the path may contain only"},
		{Options{Listen: all, ProxyURL: proxy + `/a"b`}, signIn, "the path may contain only"},
		{Options{Listen: "9080"}, anonymous, "host:port"},
		{Options{}, anonymous, "host:port"},
	} {
		_, err := newExposure(c.o, c.mode)
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("case %d: got %v, want %q", i, err, c.refusal)
		}
	}
}

func TestTakenAddressIsAClearError(t *testing.T) {
	s, _ := startServer(t, Options{}, noCluster, "")
	_, err := Listen(Options{Listen: s.listener.Addr().String(), FlagPrefix: "console-"}, s.cluster)
	if err == nil || !strings.Contains(err.Error(), "address already in use") || !strings.Contains(err.Error(), "--console-listen") {
		t.Errorf("got %v", err)
	}
}

// overTLS returns options for HTTPS, and a transport that trusts them.
func overTLS(t *testing.T) (Options, *http.Transport) {
	cert := testcert.SelfSigned(t, testcert.Spec{Name: "console", Hosts: []string{"127.0.0.1", "console.test"}})
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: cert.Pool()}, ForceAttemptHTTP2: true}
	t.Cleanup(transport.CloseIdleConnections)
	return Options{TLSCert: writeFile(t, string(cert.ChainPEM())), TLSKey: writeFile(t, string(cert.KeyPEM()))}, transport
}

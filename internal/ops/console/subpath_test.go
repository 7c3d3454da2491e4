package console

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const subPathURL = "https://console.test/tools/kafka"

func (r response) wantRedirect(target string) {
	r.t.Helper()
	if got := r.header.Get("Location"); got != target {
		r.t.Errorf("redirected to %q with status %d, want %q", got, r.status, target)
	}
}

func TestHealthNeedsNoLoginAndNoCluster(t *testing.T) {
	for proxy, prefix := range map[string]string{"": "", "https://console.test": "", subPathURL: "/tools/kafka"} {
		s, _ := startServer(t, Options{ProxyURL: proxy}, noCluster, "security.protocol=SASL_PLAINTEXT")
		for range maxRequests { // as when every page waits for a frozen broker
			s.requests <- struct{}{}
		}
		v := newVisitor(t, s)
		for _, path := range []string{"/livez", "/readyz", prefix + "/readyz"} {
			for _, host := range []string{"10.1.2.3:9080", "[fd00::1]:9080", "balancer.test"} {
				if r := v.send(path, nil, "Host", host).want(http.StatusOK); r.body != "ok\n" {
					t.Errorf("%s reveals %q", path, r.body)
				}
			}
		}
		v.send("/assets/icon.svg", nil, "Host", "10.1.2.3:9080").want(http.StatusOK) // the chart's probes
		v.send("/livez/topics", nil).want(http.StatusUnauthorized)
		v.send(prefix+"/", nil, "Host", "balancer.test").want(http.StatusMisdirectedRequest)
	}
}

func TestSubPathChangesAddressesButNotText(t *testing.T) {
	const text = `<a href="/topics"> action="/change" src=`
	content := g.Group{
		ui.NameLink("/link", text), ui.Pre(text), ui.Form("post", "/form", ui.Hidden("a", text), ui.Hidden("b", "/b")),
		ui.Live("live", "/live", 0), ui.Stream("stream", "/stream"), h.Div(h.Data("lazy", "/lazy")),
		h.Button(h.FormAction("/button")), ui.NameLink("https://other.test/", "other"),
	}
	s, _ := startServer(t, Options{ProxyURL: subPathURL + "/", AllowAnonymous: true}, noCluster, "")
	s.router.Region("/region", func(*web.Request) (g.Node, error) { return content, nil })
	s.router.Stream("/events", func(_ *web.Request, stream *web.Stream) error { return stream.Send("e", content) })
	s.router.Download("/file", func(*web.Request) (string, []byte, error) { return "a.html", []byte(text), nil })
	want := regexp.MustCompile(`"(/(link|form|live|stream|lazy|button))"`).
		ReplaceAllString(content.String(), `"/tools/kafka$1"`)
	v := newVisitor(t, s)
	for _, prefix := range []string{"/tools/kafka", ""} { // a proxy may remove it
		v.send(prefix+"/region", nil).want(http.StatusOK, want, html.EscapeString(text))
		v.send(prefix+"/events", nil, "Weir-Region", "1").want(http.StatusOK, want, "event: done")
		v.send(prefix+"/events", nil).want(http.StatusForbidden)
		v.send(prefix+"/file", nil).want(http.StatusOK, text)
		v.send(prefix+"/assets/console.js", nil).want(http.StatusOK, "import")
		v.send(prefix+"/a//b", nil).wantRedirect("/tools/kafka/a/b")
	}
	if s.URL() != subPathURL+"/" {
		t.Errorf("the console's address is %s", s.URL())
	}
}

func TestOnlyAWholeSubPathIsRemoved(t *testing.T) {
	s, _ := startServer(t, Options{ProxyURL: "https://console.test/top"}, noCluster, "security.protocol=SASL_PLAINTEXT")
	for path, inner := range map[string]string{
		"/top": "/", "/top/": "/", "/topics": "/topics", "/top/topics?q=a": "/topics?q=a", "/top/top/a": "/top/a",
	} {
		newVisitor(t, s).send(path, nil).want(http.StatusUnauthorized,
			`value="`+inner+`"`, `action="/top/sign-in"`, `src="/top/assets/console.js"`)
	}
}

func TestSingleSignOnStaysBelowTheSubPath(t *testing.T) {
	t.Parallel()
	o, transport := overTLS(t)
	o.ProxyURL = subPathURL
	s, _ := startWithSingleSignOn(t, o)
	v := newVisitor(t, s)
	v.client.Transport = transport
	v.base += "/tools/kafka"
	address := v.send(ssoBeginPath, nil).header.Get("Location")
	callback := "redirect_uri=" + url.QueryEscape(subPathURL+ssoCallbackPath)
	if !strings.HasPrefix(address, s.options.OIDC.Issuer) || !strings.Contains(address, callback) {
		t.Errorf("the sign-in begins at %s", address)
	}
	v.send(v.beginSSO(), nil).wantRedirect("/tools/kafka/")
	for next, want := range map[string]string{
		"/topics?q=..": "/topics?q=..", "/../other": "/", "/%2e%2E/other": "/", "//other.test": "/",
	} {
		v.send(ssoBeginPath+"?next="+url.QueryEscape(next), nil).wantRedirect("/tools/kafka" + want)
	}
	v.send(web.SignOutPath, url.Values{}).wantRedirect("/tools/kafka/")
}

// Consoles in different pods have the same port.
func TestConsolesUnderOneHostNameHaveTheirOwnCookies(t *testing.T) {
	first, _ := startServer(t, Options{}, noCluster, "")
	seen := map[string]bool{}
	for _, path := range []string{"", "/a", "/b", "/a/b", "/a-b", "/a" + ssoCookieSuffix} {
		e, err := newExposure(Options{Listen: DefaultAddress, ProxyURL: "https://console.test" + path}, signIn)
		check(t, err)
		s := &Server{exposure: e, listener: first.listener}
		for _, name := range []string{s.cookieName(), s.cookieName() + ssoCookieSuffix} {
			check(t, (&http.Cookie{Name: name}).Valid())
			if seen[name] || !strings.HasPrefix(name, "__Host-") {
				t.Errorf("%q has the cookie %s", path, name)
			}
			seen[name] = true
		}
	}
}

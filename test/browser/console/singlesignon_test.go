package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/base/platform"
	"weir/test/harness/testnode"
)

const (
	providerPackage = "oidc-provider@8.8.1" // later ones need a newer Node.js than Debian's
	clientSecret    = "the-console's/secret"
	callbackPath    = "/sign-in/callback"
)

// ssoFixture is an identity provider, a node that trusts it, and a console behind a proxy that provides TLS.
type ssoFixture struct {
	t        *testing.T
	issuer   string
	provider *process
	console  *process
	client   *kgo.Client
	withhold atomic.Bool // the proxy keeps the provider's responses from the console
}

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (f *ssoFixture) startProvider(callback string) {
	t, dir := f.t, f.t.TempDir()
	install := exec.Command("npm", "install", "--prefix", dir, "--ignore-scripts", "--no-audit", providerPackage)
	if output, err := install.CombinedOutput(); err != nil {
		t.Fatalf("installing the identity provider with npm: %v\n%s", err, output)
	}
	script, err := os.ReadFile("testdata/provider.mjs")
	mustSucceed(t, err)
	mustSucceed(t, os.WriteFile(filepath.Join(dir, "provider.mjs"), script, 0o600))
	log, err := os.Create(filepath.Join(dir, "log"))
	mustSucceed(t, err)
	defer log.Close()
	f.issuer = fmt.Sprint("http://localhost:", testnode.FreePort(t)) // for cookies, another site than the console
	f.provider = &process{logFile: log.Name()}
	cmd := exec.Command("node", "provider.mjs", f.issuer, callback, clientSecret)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, log, log
	wait, err := platform.StartChild(cmd)
	mustSucceed(t, err)
	t.Cleanup(func() {
		mustSucceed(t, cmd.Process.Kill())
		t.Logf("the provider has ended: %v", wait())
	})
	f.awaitProviderLog("listening", 1)
}

func (f *ssoFixture) awaitProviderLog(text string, times int) {
	testnode.Until(f.t, 2*testnode.Patience, "the provider to log "+text, func() error {
		if log := f.provider.log(f.t); strings.Count(log, text) < times {
			return fmt.Errorf("its log is %s", log)
		}
		return nil
	})
}

func startSSO(t *testing.T) *ssoFixture {
	chromium(t)
	f := &ssoFixture{t: t}
	backend := &url.URL{Scheme: "http", Host: fmt.Sprint("127.0.0.1:", testnode.FreePort(t))}
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(backend) }}
	proxy := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == callbackPath && f.withhold.Load() {
			http.Error(w, "withheld", http.StatusOK)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	f.startProvider(proxy.URL + callbackPath)
	const classes = "org.apache.kafka.common.security.oauthbearer.OAuthBearer"
	listener := "listener.name." + strings.ToLower(testnode.BrokerListener) + "."
	cluster := startCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(1, testnode.Member{}), Security: &testnode.Security{},
		Props: map[string]string{
			listener + "sasl.enabled.mechanisms":                        "PLAIN,OAUTHBEARER",
			listener + "oauthbearer.sasl.jaas.config":                   classes + "LoginModule required;",
			listener + "oauthbearer.sasl.server.callback.handler.class": classes + "ValidatorCallbackHandler",

			"sasl.oauthbearer.jwks.endpoint.url":  f.issuer + "/jwks",
			"sasl.oauthbearer.expected.issuer":    f.issuer,
			"sasl.oauthbearer.expected.audience":  "kafka",
			"sasl.oauthbearer.clock.skew.seconds": "0",
		},
	})
	f.client = cluster.Client(t)
	admin := kadm.NewClient(f.client)
	for _, user := range []string{"alice", "bob"} {
		acl := kadm.NewACLs().Allow("User:" + user).AllowHosts("*").Topics(user + "-orders")
		_, err := admin.CreateACLs(t.Context(), acl.ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll))
		mustSucceed(t, err)
		_, err = admin.CreateTopic(t.Context(), 1, 1, nil, user+"-orders")
		mustSucceed(t, err)
	}
	t.Setenv("WEIR_OIDC_CLIENT_SECRET", clientSecret)
	f.console = startProcess(t, "console", "--listen", backend.Host, "--proxy-url", proxy.URL, "-b", bootstrap(cluster),
		"--sign-in", "--command-config", cluster.Secured.ClientProperties(testnode.AdminUser),
		"--oidc-issuer", f.issuer, "--oidc-client-id", "weir", "--oidc-scopes", "kafka")
	return f
}

// authorize logs in at the provider in a new browser, and returns the response, which the console has not yet seen.
func (f *ssoFixture) authorize(user string) (b *browser, response string) {
	f.withhold.Store(true)
	defer f.withhold.Store(false)
	b = f.signIn(user)
	b.waitText("withheld")
	return b, b.location()
}

func (f *ssoFixture) signIn(user string) *browser {
	b := newBrowser(f.t, f.console.url)
	b.mu.Lock()
	b.provider = f.issuer
	b.mu.Unlock()
	b.trustAnyCertificate()
	b.open("/topics")
	b.screenshot("single-sign-on")
	b.click("Use single sign-on")
	b.fill("login", user)
	b.fill("password", "any")
	b.click("Sign-in")
	b.click("Continue")
	return b
}

func (f *ssoFixture) wantNoSecretIn(text string) {
	f.t.Helper()
	secrets := []string{clientSecret}
	for _, match := range regexp.MustCompile(`(?m)^\w+_token (\S+)\n`).FindAllStringSubmatch(f.provider.log(f.t), -1) {
		secrets = append(secrets, match[1])
	}
	for _, secret := range secrets {
		if strings.Contains(text, secret) {
			f.t.Errorf("the secret %s appears in %s", secret, text)
		}
	}
}

func TestSingleSignOn(t *testing.T) {
	f := startSSO(t)
	alice, bob := f.signIn("alice"), f.signIn("bob")
	alice.waitText("alice-orders")
	bob.waitText("bob-orders")
	if strings.Contains(alice.text(), "bob-orders") || strings.Contains(bob.text(), "alice-orders") {
		t.Error("a user sees the other's topic")
	}
	f.wantNoSecretIn(eval[string](alice, "location.href + document.documentElement.outerHTML"))
	bob.click("Sign out")

	// Three renewals outlast the token with which the live view has connected.
	alice.open("/records/follow?topic=alice-orders")
	f.awaitProviderLog("access_token", strings.Count(f.provider.log(t), "access_token")+3)
	record := &kgo.Record{Topic: "alice-orders", Value: []byte("after the renewals")}
	mustSucceed(t, f.client.ProduceSync(t.Context(), record).FirstErr())
	alice.waitText("after the renewals")

	resp, err := http.PostForm(f.issuer+"/disable?user=alice", nil)
	mustSucceed(t, err)
	mustSucceed(t, resp.Body.Close())
	alice.until("the session to end", `async () => (await fetch("/topics")).status === 401`)

	bob.signIn(testnode.AdminUser) // with a password
	f.wantNoSecretIn(f.console.log(t))
}

func TestSingleSignOnRefusesResponses(t *testing.T) {
	f := startSSO(t)
	late, expired := f.authorize("late")
	alice, response := f.authorize("alice")
	wantRefusal := func(b *browser, path, text string) {
		t.Helper()
		b.open(path)
		b.waitText(text)
		b.open("/topics")
		b.waitText("Use single sign-on")
	}
	time.Sleep(time.Second) // the lifetime of this user's code
	wantRefusal(late, expired, "code has expired")
	wantRefusal(late, response, "started in another browser")
	wantRefusal(late, callbackPath+"?code=a&state=b", "did not start this sign-in")
	alice.open(response)
	alice.waitText("alice-orders")
	alice.click("Sign out")
	wantRefusal(alice, response, "has already been used")
	f.wantNoSecretIn(f.console.log(t))
}

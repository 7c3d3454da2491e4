package monitoring

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/security/testcert"
	"weir/test/harness/testnode"
)

const (
	scraper      = "scraper"
	secretTopic  = "merger-plans"
	secretGroup  = "legal-review"
	secretClient = "laptop-seven"
	unnamed      = "weir_quorum_has_leader 1"
	hidden       = "weir_metrics_names_hidden"
)

// visitor is a client of the metrics port.
type visitor struct {
	tls            *tls.Config // nil for http
	user, password string
}

// expect returns an error unless the response has the status and the parts. It must lack a part that starts with "!".
func (v visitor) expect(n *testnode.Node, route string, status int, parts ...string) error {
	scheme := "https://"
	if v.tls == nil {
		scheme = "http://"
	}
	req, err := http.NewRequest(http.MethodGet, scheme+n.Prop(metricsKey)+route, nil)
	if err != nil {
		return err
	}
	if v.user != "" {
		req.SetBasicAuth(v.user, v.password)
	}
	client := http.Client{Timeout: testnode.Patience, Transport: &http.Transport{TLSClientConfig: v.tls}}
	defer client.CloseIdleConnections()
	res, err := client.Do(req)
	if err != nil {
		return err
	}
	body, err := io.ReadAll(res.Body)
	errs := []error{err, res.Body.Close()}
	if res.StatusCode != status {
		errs = append(errs, fmt.Errorf("%s as %q: %s, want %d: %.200s", req.URL, v.user, res.Status, status, body))
	}
	for _, part := range parts {
		if text, absent := strings.CutPrefix(part, "!"); strings.Contains(string(body), text) == absent {
			errs = append(errs, fmt.Errorf("%s as %q: the response does not match %q", req.URL, v.user, part))
		}
	}
	return errors.Join(errs...)
}

func (v visitor) expectNames(n *testnode.Node) error {
	return v.expect(n, "/metrics", http.StatusOK, unnamed, secretTopic, secretGroup, secretClient, "!"+hidden)
}

func (v visitor) expectNoNames(n *testnode.Node, reason string) error {
	return v.expect(n, "/metrics", http.StatusOK, unnamed, hidden+`{reason="`+reason+`"} 1`,
		"!"+secretTopic, "!"+secretGroup, "!"+secretClient, "!"+testnode.AdminUser, `!"__consumer_offsets"`)
}

// startSecured leaves a topic, a group and a client on the broker. The user scraper may describe the cluster.
func startSecured(t *testing.T, o testnode.ClusterOptions) *cluster {
	o.Props["weir.metrics.pprof.enable"] = "true"
	o.Props["offsets.topic.num.partitions"], o.Props["offsets.topic.replication.factor"] = "1", "1"
	c := &cluster{Cluster: testnode.NewCluster(t, o)}
	for _, n := range c.Nodes {
		n.SetProp(t, metricsKey, freeAddress(t))
	}
	c.Start(t)
	c.client = c.Client(t, kgo.ClientID(secretClient), kgo.UnknownTopicRetries(-1))
	c.admin = kadm.NewClient(c.client)
	if !o.Security.NoAuthorizer {
		acl := kadm.NewACLs().Allow("User:" + scraper).AllowHosts("*").Clusters().Operations(kadm.OpDescribe)
		created, err := c.admin.CreateACLs(t.Context(), acl.ResourcePatternType(kadm.ACLPatternLiteral))
		check(t, err)
		check(t, created[0].Err)
	}
	c.createTopic(t, secretTopic, 1, 1, nil)
	c.produce(t, secretTopic, 0, 1)
	c.commit(t, secretGroup, secretTopic, 1, 1)
	return c
}

func (c *cluster) awaitNames(t *testing.T, v visitor) {
	t.Helper()
	testnode.Until(t, testnode.Patience, "the series with names", func() error {
		c.produce(t, secretTopic, 0, 1) // only active clients are listed
		return v.expectNames(c.Node(1))
	})
}

func (c *cluster) withCertificate(ca *testcert.CA, user string) visitor {
	own := ca.Issue(testcert.Spec{Name: user}).TLS()
	return visitor{tls: &tls.Config{
		RootCAs:              c.Secured.CA.Pool(),
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own, nil },
	}}
}

func TestNamesNeedAPassword(t *testing.T) {
	t.Parallel()
	c := startSecured(t, testnode.ClusterOptions{
		Members: []testnode.Member{{Roles: testnode.BrokerOnly}, {Roles: testnode.ControllerOnly}},
		Props:   map[string]string{},
		Security: &testnode.Security{
			Mechanisms: []string{"SCRAM-SHA-512"}, ControllerProtocol: "SSL", Users: []string{scraper, "app"},
		},
	})
	broker, controller := c.Node(1), c.Node(2)
	trust := &tls.Config{RootCAs: c.Secured.CA.Pool()}
	prometheus := visitor{trust, scraper, testnode.Password(scraper)}
	app := visitor{trust, "app", testnode.Password("app")}
	c.awaitNames(t, prometheus)
	for _, v := range []visitor{{}, {tls: trust}} {
		check(t,
			v.expectNoNames(broker, "no_login"),
			v.expect(broker, "/metrics", http.StatusOK, `messagesin_total{topic=""}`, `waiting_members{group=""}`),
			v.expectNoNames(controller, "controller"))
		for _, n := range c.Nodes {
			for _, route := range []string{"/livez", "/readyz", "/insyncz"} {
				check(t, v.expect(n, route, http.StatusOK))
			}
			for _, route := range []string{"", "heap", "profile?seconds=1", "trace"} {
				check(t, v.expect(n, "/debug/pprof/"+route, http.StatusForbidden))
			}
		}
	}
	check(t,
		prometheus.expectNoNames(controller, "controller"),
		prometheus.expect(broker, "/debug/pprof/heap", http.StatusOK),
		app.expect(broker, "/debug/pprof/heap", http.StatusForbidden),
		app.expect(broker, "/metrics", http.StatusForbidden, "Describe on the cluster"),
		visitor{trust, scraper, "wrong"}.expect(broker, "/metrics", http.StatusUnauthorized),
		visitor{nil, scraper, prometheus.password}.expect(broker, "/metrics", http.StatusForbidden, "Use https"))

	check(t, prometheus.expect(broker, "/metrics", http.StatusOK))
	deletion := []kadm.DeleteSCRAM{{User: scraper, Mechanism: kadm.ScramSha512}}
	deleted, err := c.admin.AlterUserSCRAMs(t.Context(), deletion, nil)
	check(t, err, deleted.Error())
	testnode.Until(t, 5*time.Second, "the end of a deleted user's access", func() error {
		return prometheus.expect(broker, "/metrics", http.StatusUnauthorized)
	})
}

func TestNamesNeedACertificate(t *testing.T) {
	t.Parallel()
	c := startSecured(t, testnode.ClusterOptions{
		Members: []testnode.Member{{}}, Props: map[string]string{}, Security: &testnode.Security{Protocol: "SSL"},
	})
	n := c.Node(1)
	c.awaitNames(t, c.withCertificate(c.Secured.CA, scraper))
	check(t,
		visitor{}.expectNoNames(n, "no_login"),
		visitor{tls: &tls.Config{RootCAs: c.Secured.CA.Pool()}}.expectNoNames(n, "no_login"),
		c.withCertificate(c.Secured.CA, "app").expect(n, "/metrics", http.StatusForbidden))
	if c.withCertificate(testcert.NewCA(t, "another"), scraper).expect(n, "/metrics", http.StatusOK) == nil {
		t.Error("a certificate of another authority was accepted")
	}
}

// The Helm chart's Jobs have only the certificate with which the nodes reach each other.
func TestNodeCertificateWorksBesidePasswords(t *testing.T) {
	t.Parallel()
	c := startSecured(t, testnode.ClusterOptions{
		Members: []testnode.Member{{}}, Props: map[string]string{}, Security: &testnode.Security{Protocol: "SSL"},
	})
	n, clients := c.Node(1), ",CLIENT://"+freeAddress(t)
	for key, added := range map[string]string{
		"listeners": clients, "listener.security.protocol.map": ",CLIENT:SASL_SSL",
		"listener.name.client.sasl.enabled.mechanisms": "PLAIN",
		"listener.name.client.plain.sasl.jaas.config":  testnode.JAAS("PLAIN", "unused", "unused", scraper),
	} {
		n.SetProp(t, key, n.Prop(key)+added)
	}
	n.Restart(t)
	trust := &tls.Config{RootCAs: c.Secured.CA.Pool()}
	c.awaitNames(t, c.withCertificate(c.Secured.CA, testnode.NodeUser))
	c.awaitNames(t, visitor{trust, scraper, testnode.Password(scraper)})
	check(t,
		visitor{tls: trust}.expectNoNames(n, "no_login"),
		c.withCertificate(c.Secured.CA, "app").expect(n, "/metrics", http.StatusForbidden))
	if c.withCertificate(testcert.NewCA(t, "another"), testnode.NodeUser).expect(n, "/metrics", http.StatusOK) == nil {
		t.Error("a certificate of another authority was accepted")
	}
}

func TestNamesCanBeOpenedToAnybody(t *testing.T) {
	t.Parallel()
	c := startSecured(t, testnode.ClusterOptions{
		Members: []testnode.Member{{}}, Props: map[string]string{"weir.metrics.anonymous.enable": "true"},
		Security: &testnode.Security{Protocol: "SASL_PLAINTEXT"},
	})
	c.awaitNames(t, visitor{})
}

func TestNamesNeedALoginWithoutAnAuthorizer(t *testing.T) {
	t.Parallel()
	c := startSecured(t, testnode.ClusterOptions{
		Members: []testnode.Member{{}}, Props: map[string]string{},
		Security: &testnode.Security{Protocol: "SASL_PLAINTEXT", Users: []string{"app"}, NoAuthorizer: true},
	})
	n := c.Node(1)
	c.awaitNames(t, visitor{nil, "app", testnode.Password("app")})
	check(t,
		visitor{}.expectNoNames(n, "no_login"),
		visitor{}.expect(n, "/debug/pprof/heap", http.StatusForbidden),
		visitor{}.expect(n, "/readyz", http.StatusOK),
		visitor{nil, "app", "wrong"}.expect(n, "/metrics", http.StatusUnauthorized))

	// One listener without a login shows the names anyway.
	n.Stop(t)
	n.SetProp(t, "listeners", n.Prop("listeners")+",OPEN://"+freeAddress(t))
	n.SetProp(t, "listener.security.protocol.map", n.Prop("listener.security.protocol.map")+",OPEN:PLAINTEXT")
	n.Start(t)
	c.awaitNames(t, visitor{})
}

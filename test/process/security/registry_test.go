package security

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/security/testcert"
	"weir/test/harness/testnode"
)

// registryUser calls schema registries with a password or a certificate. Without a name it has neither.
type registryUser struct {
	name, password string
	client         *http.Client
}

func newRegistryUser(t *testing.T, s *testnode.Secured, name string) registryUser {
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: s.CA.Pool()}}
	t.Cleanup(transport.CloseIdleConnections)
	u := registryUser{name: name, client: &http.Client{Transport: transport, Timeout: testnode.Patience}}
	if name != "" && s.Protocol == "SSL" {
		transport.TLSClientConfig.Certificates = []tls.Certificate{s.CA.Issue(testcert.Spec{Name: name}).TLS()}
	} else if name != "" {
		u.password = testnode.Password(name)
	}
	return u
}

// call returns the status and the body, or the error.
func (u registryUser) call(n *testnode.Node, route, body string) string {
	method, path, _ := strings.Cut(route, " ")
	r, err := http.NewRequest(method, "https://"+n.Prop("weir.registry.listener")+path, strings.NewReader(body))
	if err != nil {
		return err.Error()
	}
	r.Header.Set("Content-Type", "application/json")
	if u.password != "" {
		r.SetBasicAuth(u.name, u.password)
	}
	resp, err := u.client.Do(r)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%d %s", resp.StatusCode, text)
}

func (u registryUser) want(t *testing.T, n *testnode.Node, route, body, prefix string) {
	t.Helper()
	if got := u.call(n, route, body); !strings.HasPrefix(got, prefix) {
		t.Errorf("%s as %q on node %d: got %s, want %s", route, u.name, n.ID, got, prefix)
	}
}

func TestSecuredRegistry(t *testing.T) {
	for _, protocol := range []string{"SASL_SSL", "SSL"} {
		t.Run(protocol, func(t *testing.T) {
			members := make([]testnode.Member, 3)
			for i := range members {
				members[i].Props = map[string]string{"weir.registry.listener": fmt.Sprintf("127.0.0.1:%d", testnode.FreePort(t))}
			}
			c := testnode.NewCluster(t, testnode.ClusterOptions{
				Members: members, Props: map[string]string{"offsets.topic.num.partitions": "1"},
				Security: &testnode.Security{Protocol: protocol, Mechanisms: []string{"SCRAM-SHA-512"}, Users: []string{"alice", "bob"}},
			})
			c.Start(t)
			testRegistryRights(t, c)
			testRegistryLogins(t, c)
			testOwnerControlsSchemas(t, c)
			if protocol == "SSL" {
				testDoctorSeesRegistry(t, c)
			}
		})
	}
}

// testRegistryRights writes through every node, and so through two that do not lead.
func testRegistryRights(t *testing.T, c *testnode.Cluster) {
	admin, alice, bob := newRegistryUser(t, c.Secured, testnode.AdminUser), newRegistryUser(t, c.Secured, "alice"), newRegistryUser(t, c.Secured, "bob")
	const secret = `{"schema":"{\"type\":\"fixed\",\"name\":\"Pay\",\"size\":8}"}`
	admin.want(t, c.Node(1), "POST /subjects/pay-value/versions", secret, `200 {"id":1`)
	admin.want(t, c.Node(1), "POST /subjects/orders-key/versions", `{"schema":"\"long\""}`, `200 {"id":2`)
	for user, op := range map[registryUser]kadm.ACLOperation{alice: kadm.OpWrite, bob: kadm.OpRead} {
		acl := kadm.NewACLs().Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:" + user.name).Operations(op)
		if created, err := kadm.NewClient(c.Client(t)).CreateACLs(t.Context(), acl); err != nil || created[0].Err != nil {
			t.Fatal(created, err)
		}
		for _, n := range c.Nodes {
			testnode.Until(t, testnode.Patience, "the new ACL", func() error {
				if got := user.call(n, "GET /subjects", ""); !strings.HasPrefix(got, `200 ["orders-key"]`) {
					return fmt.Errorf("%s sees %s", user.name, got)
				}
				return nil
			})
		}
	}
	for i, n := range c.Nodes {
		const register = "POST /subjects/orders-value/versions"
		schema := fmt.Sprintf(`{"schema":"{\"type\":\"record\",\"name\":\"O\",\"fields\":[{\"name\":\"f%d\",\"type\":\"int\",\"default\":0}]}"}`, i)
		bob.want(t, n, register, schema, "403")
		alice.want(t, n, register, schema, fmt.Sprintf(`200 {"id":%d`, i+3))
		bob.want(t, c.Nodes[(i+1)%3], fmt.Sprintf("GET /schemas/ids/%d", i+3), "", "200")
		alice.want(t, n, "GET /schemas/ids/1", "", "403")
		alice.want(t, n, "POST /subjects/pay-value/versions", secret, "403")
		alice.want(t, n, "POST /subjects/orders/versions", `{"schema":"\"Pay\"","references":[{"name":"Pay","subject":"pay-value","version":1}]}`, "403")
		alice.want(t, n, "DELETE /subjects/orders-value", "", "403")
		alice.want(t, n, "PUT /config", `{"compatibility":"NONE"}`, "403")
		admin.want(t, n, "PUT /config", `{"compatibility":"FULL"}`, "200")
		if log := n.LogText(t); !strings.Contains(log, "principal=User:bob host=127.0.0.1 operation=WRITE") || strings.Contains(log, "-secret") {
			t.Errorf("the log of node %d must have the denial, and no password", n.ID)
		}
	}
}

func testDoctorSeesRegistry(t *testing.T, c *testnode.Cluster) {
	if err := c.Client(t).ProduceSync(t.Context(), &kgo.Record{Topic: "_schemas", Key: []byte("{"), Value: []byte("{")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	testnode.Until(t, testnode.Patience, "the doctor's finding", func() error {
		out := testnode.Weir(t, "", "doctor", "-b", c.Node(1).Addr, "--command-config", c.Secured.ClientProperties(testnode.AdminUser))
		if !strings.Contains(out.Stdout, "the schema registry has skipped 1 unreadable record") {
			return fmt.Errorf("%+v", out)
		}
		return nil
	})
}

func testRegistryLogins(t *testing.T, c *testnode.Cluster) {
	refusal := "401"
	if c.Secured.Protocol == "SSL" {
		refusal = `Get "https:` // the handshake fails
	}
	user := newRegistryUser(t, c.Secured, "")
	user.want(t, c.Node(1), "GET /subjects", "", refusal)
	user.name, user.password = "alice", "wrong-secret"
	user.want(t, c.Node(1), "GET /subjects", "", refusal)
}

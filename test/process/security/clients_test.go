package security

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/test/harness/testnode"
)

// loginMethod is a mechanism with a kind of credential.
type loginMethod string

const (
	byPlain       loginMethod = "plain"
	byScram256    loginMethod = "scram-sha-256"
	byScram512    loginMethod = "scram-sha-512"
	byToken       loginMethod = "delegation-token"
	byUnsignedJWT loginMethod = "oauthbearer-unsecured"
	bySignedJWT   loginMethod = "oauthbearer-jwks"
	byKerberos    loginMethod = "gssapi"
	byCertificate loginMethod = "mutual-tls"
)

func (m loginMethod) mechanism() string {
	switch m {
	case byToken:
		return "SCRAM-SHA-256"
	case byUnsignedJWT, bySignedJWT:
		return "OAUTHBEARER"
	}
	return strings.ToUpper(string(m))
}

// loginGoal is what a case shows.
type loginGoal string

const (
	// The client produces records and consumes them.
	goalWorks loginGoal = "works"
	// The client reports an authentication error for a wrong credential.
	goalRefused loginGoal = "refused"
	// The client produces and consumes until both connections have re-authenticated twice.
	goalRenews loginGoal = "renews"
)

type loginCase struct {
	method loginMethod
	tls    bool
	goal   loginGoal
}

func (c loginCase) String() string {
	transport := "plaintext"
	if c.tls {
		transport = "tls"
	}
	return fmt.Sprintf("%s.%s.%s", c.method, transport, c.goal)
}

// loginResult is what a client reports of a case: how many records it wrote and read back, or why it could not.
type loginResult struct {
	records int64
	refused bool
	detail  string
}

// loginClient is a client library, which runs its cases at the same time.
type loginClient struct {
	name string
	run  func(t *testing.T, n *loginNode, cases []loginCase) map[loginCase]loginResult
	// lacks names what the library cannot do, by method or goal.
	lacks map[string]string
}

const loginRunTimeout = 5 * time.Minute

var (
	javaLogins  = loginClient{name: "java", run: runJavaLogins}
	toolLogins  = loginClient{name: "tools", run: runToolLogins}
	franzLogins = loginClient{name: "franz-go", run: runFranzLogins}
	kcatLogins  = loginClient{name: "kcat", run: runKcatLogins, lacks: map[string]string{
		string(byToken):     "librdkafka cannot send SCRAM's tokenauth extension",
		string(bySignedJWT): "Debian builds librdkafka without OIDC, and kcat cannot be given a token",
		string(goalRenews):  "librdkafka re-authenticates from 2.2 on, and Debian 12 has 2.0.2",
	}}
	pythonLogins = loginClient{name: "confluent-kafka-python", run: runPythonLogins, lacks: map[string]string{
		string(byToken):    "librdkafka cannot send SCRAM's tokenauth extension",
		string(byKerberos): "the wheels of confluent-kafka are built without GSSAPI",
	}}
)

// TestClientLoginsShort needs only Java and kcat.
func TestClientLoginsShort(t *testing.T) {
	testnode.Oracle(t)
	n := startLoginNode(t, nil)
	n.check(t, javaLogins, goalWorks, goalRefused, goalRenews)
	n.check(t, kcatLogins, goalWorks, goalRefused)
	n.checkLog(t)
}

// TestClientLogins also needs a KDC and Python.
func TestClientLogins(t *testing.T) {
	testnode.Oracle(t)
	n := startLoginNode(t, startLoginRealm(t))
	for _, client := range []loginClient{franzLogins, kcatLogins, pythonLogins, javaLogins} {
		n.check(t, client, goalWorks, goalRefused, goalRenews)
	}
	n.check(t, toolLogins, goalWorks, goalRefused)
	n.checkLog(t)
}

// cases lists the combinations that exist: a certificate needs TLS, and has no session to renew.
func (n *loginNode) cases(goals []loginGoal) (cases []loginCase) {
	methods := []loginMethod{byPlain, byScram256, byScram512, byToken, byUnsignedJWT, bySignedJWT}
	if n.realm != nil {
		methods = append(methods, byKerberos)
	}
	for _, goal := range goals {
		for _, method := range methods {
			cases = append(cases, loginCase{method, false, goal}, loginCase{method, true, goal})
		}
		if goal != goalRenews {
			cases = append(cases, loginCase{byCertificate, true, goal})
		}
	}
	return cases
}

func loginTopic(client string, c loginCase) string {
	return loginTopicPrefix + client + "." + c.String()
}

// check runs a client's cases, and compares what it reports with what the node has stored.
func (n *loginNode) check(t *testing.T, client loginClient, goals ...loginGoal) {
	t.Run(client.name, func(t *testing.T) {
		var topics []string
		cases := slices.DeleteFunc(n.cases(goals), func(c loginCase) bool {
			for _, feature := range []string{string(c.method), string(c.goal)} {
				if why, lacking := client.lacks[feature]; lacking {
					t.Run(c.String(), func(t *testing.T) { t.Skip(why) })
					return true
				}
			}
			topics = append(topics, loginTopic(client.name, c))
			return false
		})
		admin := n.Admin(t)
		if created, err := admin.CreateTopics(t.Context(), 1, 1, nil, topics...); err != nil || created.Error() != nil {
			t.Fatal(err, created.Error())
		}
		endOffsets(t, admin, topics)
		results := client.run(t, n, cases)
		ends := endOffsets(t, admin, topics)
		for _, c := range cases {
			t.Run(c.String(), func(t *testing.T) {
				got, reported := results[c]
				end, _ := ends.Lookup(loginTopic(client.name, c), 0)
				switch wantRefusal := c.goal == goalRefused; {
				case !reported:
					t.Error("the client reported nothing")
				case got.refused != wantRefusal, !wantRefusal && got.records == 0, got.records != end.Offset:
					t.Errorf("%d records are stored, and the client reports %+v", end.Offset, got)
				}
			})
		}
	})
}

// checkLog finds secrets, and failed renewals, which some clients hide by connecting again.
func (n *loginNode) checkLog(t *testing.T) {
	token := n.credential(loginCase{method: byToken}).password
	const jwtStart = "eyJhbGci"
	for line := range strings.Lines(n.LogText(t)) {
		for _, text := range []string{"Re-authentication failed", testnode.Password(loginUser), token, jwtStart} {
			if strings.Contains(line, text) {
				t.Errorf("the node logs: %s", line)
			}
		}
	}
}

func endOffsets(t *testing.T, admin *kadm.Client, topics []string) (ends kadm.ListedOffsets) {
	t.Helper()
	testnode.Until(t, testnode.Patience, "the topics have leaders", func() (err error) {
		if ends, err = admin.ListEndOffsets(t.Context(), topics...); err != nil {
			return err
		}
		return ends.Error()
	})
	return ends
}

func loginCommand(t *testing.T, name string, args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(t.Context(), loginRunTimeout)
	t.Cleanup(cancel)
	return exec.CommandContext(ctx, name, args...)
}

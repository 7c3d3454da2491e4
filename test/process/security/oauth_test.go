package security

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/test/harness/testnode"
)

const oauthClasses = "org.apache.kafka.common.security.oauthbearer.OAuthBearer"

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func acceptTokens(t *testing.T, n *testnode.Node, listeners ...string) {
	n.SetProp(t, "weir.sasl.oauthbearer.groups.claim.name", "groups")
	for _, name := range listeners {
		n.SetProp(t, "listener.name."+name+".sasl.enabled.mechanisms", "PLAIN,OAUTHBEARER")
		n.SetProp(t, "listener.name."+name+".oauthbearer.sasl.jaas.config", oauthClasses+"LoginModule required;")
		n.SetProp(t, "listener.name."+name+".oauthbearer.sasl.server.callback.handler.class", unsecuredValidator)
	}
}

func groupOf(user string) string { return "team-of-" + user }

func unsignedToken(user string, groups ...string) string {
	return tokenWith(user, `,"groups":["`+strings.Join(groups, `","`)+`"]`)
}

func tokenWith(user, moreClaims string) string {
	claims := fmt.Appendf(nil, `{"sub":%q,"exp":%d%s}`, user, time.Now().Add(time.Hour).Unix(), moreClaims)
	encode := base64.RawURLEncoding.EncodeToString
	return encode([]byte(`{"alg":"none"}`)) + "." + encode(claims) + "."
}

// assertGroup adds a tagged field to a principal that has none.
func assertGroup(e *kmsg.EnvelopeRequest, group string) {
	names := fmt.Sprintf("[%q]", group)
	who := e.RequestPrincipal
	who[len(who)-1] = 1
	who = binary.AppendUvarint(who, meaning.GroupsTag)
	e.RequestPrincipal = append(binary.AppendUvarint(who, uint64(len(names))), names...)
}

// wouldEvadeDeny reports whether a user whose group has a DENY asks for their own delegation token.
func (f *fixture) wouldEvadeDeny(r kmsg.Request, name string) bool {
	req, ok := r.(*kmsg.CreateDelegationTokenRequest)
	if !ok || req.OwnerPrincipalName != nil && *req.OwnerPrincipalName != name {
		return false
	}
	isDeny := func(acl string) bool { return strings.HasPrefix(acl, "deny") }
	isDenied := func(u user) bool { return u.name == name && slices.ContainsFunc(u.acls, isDeny) }
	return slices.ContainsFunc(f.users, isDenied)
}

// createTokenByPassword checks that the OAuth login gets no delegation token. Later rows need one all the same.
func createTokenByPassword(c *tableClient, req kmsg.Request) (kmsg.Response, error) {
	if err := c.expect(req, "DELEGATION_TOKEN_REQUEST_NOT_ALLOWED"); err != nil {
		return nil, err
	}
	byPassword := &tableClient{addr: c.addr, user: c.user}
	defer byPassword.close()
	return byPassword.do(req)
}

// expect sends a request, whose response must have the named error, or none if that is empty.
func (c *tableClient) expect(req kmsg.Request, errorName string) error {
	res, err := c.do(req)
	if err != nil {
		return err
	}
	if got := summarize(res, nil); got.failed != (errorName != "") || !strings.Contains(got.text, errorName) {
		return fmt.Errorf("got %s, want the error %q", got.text, errorName)
	}
	return nil
}

func newOAuthCluster(t *testing.T, members ...testnode.Member) *testnode.Cluster {
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: members, Security: &testnode.Security{Protocol: "SASL_PLAINTEXT"},
		Props: map[string]string{"offsets.topic.num.partitions": "1"},
	})
	acceptTokens(t, c.Node(1), "broker")
	return c
}

func runAsAdmin(t *testing.T, n *testnode.Node, command string) testnode.Output {
	config := n.Secured.ClientProperties(testnode.AdminUser)
	return testnode.Weir(t, "", append(strings.Fields(command), "-b", n.Addr, "--command-config", config)...)
}

func administer(t *testing.T, n *testnode.Node, command string) {
	t.Helper()
	if out := runAsAdmin(t, n, command); out.Code != 0 {
		t.Fatalf("%s: %+v", command, out)
	}
}

func wantFinding(t *testing.T, n *testnode.Node, text string, want bool) {
	t.Helper()
	out := runAsAdmin(t, n, "doctor --quick")
	if out.Stdout == "" || strings.Contains(strings.Join(strings.Fields(out.Stdout), " "), text) != want {
		t.Errorf("the doctor's report must have %q: %t; got %+v", text, want, out)
	}
}

func wantRegistration(t *testing.T, n *testnode.Node, token string, status int) string {
	t.Helper()
	address, schema := "http://"+n.RegistryAddr()+"/subjects/t-value/versions", `{"schema":"\"long\""}`
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, address, strings.NewReader(schema))
	mustSucceed(t, err)
	req.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
	return wantStatus(t, req, status)
}

func wantInSync(t *testing.T, address string, status int) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+"/insyncz", nil)
	mustSucceed(t, err)
	wantStatus(t, req, status)
}

func wantStatus(t *testing.T, req *http.Request, status int) string {
	t.Helper()
	resp, err := http.DefaultClient.Do(req)
	mustSucceed(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	mustSucceed(t, err)
	if resp.StatusCode != status {
		t.Errorf("%s: got %s %s, want %d", req.URL, resp.Status, body, status)
	}
	return string(body)
}

func TestRenewedTokenChangesTheGroups(t *testing.T) {
	t.Parallel()
	c := newOAuthCluster(t, testnode.Member{})
	n := c.Node(1)
	n.EnableRegistry(t)
	c.Start(t)
	administer(t, n, "topic create t")
	administer(t, n, "acls --add --allow-principal Group:billing --operation All --topic t")
	wantRegistration(t, n, unsignedToken("alice", "billing"), http.StatusOK)
	wantFinding(t, n, "no OAuth token has had groups", false)
	wantRegistration(t, n, unsignedToken("alice", "shop"), http.StatusForbidden)
	refusal := wantRegistration(t, n, unsignedToken("alice", "billing", ""), http.StatusUnauthorized)
	if !strings.Contains(refusal, "name is empty") {
		t.Errorf("the refusal gives no reason: %s", refusal)
	}
	wantFinding(t, n, "ACLs for groups", false)

	alice := &tableClient{addr: n.Addr, token: unsignedToken("alice", "billing")}
	defer alice.close()
	fetch := kmsg.NewPtrFetchRequest()
	fetch.Version, fetch.SessionEpoch = 12, 0
	partitions := []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()}
	fetch.Topics = []kmsg.FetchRequestTopic{{Topic: "t", Partitions: partitions}}
	res, err := alice.do(fetch)
	mustSucceed(t, err)
	fetch.SessionID, fetch.Topics = res.(*kmsg.FetchResponse).SessionID, nil
	for _, step := range []struct{ group, errorName string }{{"billing", ""}, {"shop", "TOPIC_AUTHORIZATION_FAILED"}} {
		time.Sleep(time.Second) // a connection may re-authenticate once a second
		fetch.SessionEpoch++
		mustSucceed(t, alice.expect(fetch, ""))
		alice.token = unsignedToken("alice", step.group)
		mustSucceed(t, alice.authenticate())
		fetch.SessionEpoch++
		mustSucceed(t, alice.expect(fetch, step.errorName))
	}
	if !strings.Contains(n.LogText(t), "groups=shop") {
		t.Errorf("no denial names the user's groups:\n%s", n.LogTail(10))
	}
}

// The dedicated controller decides these requests, from what the broker tells it about the groups.
func TestTokenWithoutTheClaimEscapesNoDeny(t *testing.T) {
	t.Parallel()
	controller := testnode.Member{Roles: testnode.ControllerOnly}
	c := newOAuthCluster(t, testnode.Member{Roles: testnode.BrokerOnly}, controller)
	c.Start(t)
	n := c.Node(1)
	unknown := &tableClient{addr: n.Addr, token: tokenWith("alice", "")}
	defer unknown.close()
	none := &tableClient{addr: n.Addr, token: tokenWith("alice", `,"groups":[]`)}
	defer none.close()
	create := func(who *tableClient, topic, errorName string) {
		t.Helper()
		req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 30000, ValidateOnly: true}
		req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: 1, ReplicationFactor: 1}}
		mustSucceed(t, who.expect(req, errorName))
	}
	const refused = "TOPIC_AUTHORIZATION_FAILED"
	administer(t, n, "acls --add --allow-principal User:alice --operation All --topic own --topic denied")
	administer(t, n, "acls --add --allow-principal Group:billing --operation All --topic team --topic own")
	create(unknown, "denied", "")
	administer(t, n, "acls --add --deny-principal Group:interns --operation All --topic denied")
	create(unknown, "denied", refused)
	create(none, "denied", "")
	create(unknown, "own", "")
	create(unknown, "team", refused)
	if !strings.Contains(n.LogText(t), "the token lacks the claim") {
		t.Errorf("no denial gives the cause:\n%s", n.LogTail(10))
	}
}

func TestDoctorNoticesAWrongClaimName(t *testing.T) {
	t.Parallel()
	c := newOAuthCluster(t, testnode.Member{})
	n := c.Node(1)
	n.SetProp(t, "weir.sasl.oauthbearer.groups.claim.name", "group")
	c.Start(t)
	administer(t, n, "acls --add --allow-principal Group:billing --operation All --topic t")
	alice := &tableClient{addr: n.Addr, token: unsignedToken("alice", "billing")}
	defer alice.close()
	mustSucceed(t, alice.login())
	wantFinding(t, n, `no OAuth token has had groups in the claim "group"`, true)
}

func TestGroupsWithAControllerThatIgnoresThem(t *testing.T) {
	testnode.NeedsInterop(t)
	controller := testnode.Member{Roles: testnode.ControllerOnly, System: testnode.Apache}
	c := newOAuthCluster(t, testnode.Member{Roles: testnode.BrokerOnly}, controller)
	c.Start(t)
	n := c.Node(1)
	administer(t, n, "acls --add --allow-principal User:alice --operation All --topic own --topic denied")
	administer(t, n, "acls --add --deny-principal Group:billing --operation All --topic denied")
	administer(t, n, "acls --add --allow-principal Group:billing --operation All --topic team")
	alice := &tableClient{addr: n.Addr, token: unsignedToken("alice", "billing")}
	defer alice.close()
	const refused = "TOPIC_AUTHORIZATION_FAILED"
	for topic, errorName := range map[string]string{"own": "", "denied": refused, "team": refused} {
		req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 30000}
		req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: 1, ReplicationFactor: 1}}
		mustSucceed(t, alice.expect(req, errorName))
	}
	wantFinding(t, n, "runs on nodes [2]", true)
}

func TestBrokerWithoutKeysJoinsKafkasController(t *testing.T) {
	testnode.NeedsInterop(t)
	controller := testnode.Member{Roles: testnode.ControllerOnly, System: testnode.Apache}
	c := newOAuthCluster(t, testnode.Member{Roles: testnode.BrokerOnly}, controller)
	useProvider(t, c.Node(1))
	c.Start(t)
	administer(t, c.Node(1), "topic create t")
	wantFinding(t, c.Node(1), "cannot verify OAuth tokens", true)
}

// useProvider makes a node verify tokens with the key of a provider that is down at first.
func useProvider(t *testing.T, n *testnode.Node) (key ed25519.PrivateKey, isUp *atomic.Bool) {
	key = ed25519.NewKeyFromSeed([]byte(strings.Repeat("k", ed25519.SeedSize)))
	isUp = new(atomic.Bool)
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !isUp.Load() {
			http.Error(w, "no backend", http.StatusNotFound)
			return
		}
		keys := jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public()}}}
		if err := json.NewEncoder(w).Encode(keys); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(provider.Close)
	const prefix = "listener.name.broker.oauthbearer.sasl."
	n.SetProp(t, prefix+"server.callback.handler.class", oauthClasses+"ValidatorCallbackHandler")
	n.SetProp(t, "sasl.oauthbearer.jwks.endpoint.url", provider.URL)
	n.SetProp(t, "sasl.oauthbearer.allow.unverified.issuer", "true")
	n.SetProp(t, "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", "100")
	return key, isUp
}

func TestBrokerWithoutKeysFollowsUntilItHasThem(t *testing.T) {
	t.Parallel()
	c := newOAuthCluster(t, testnode.Member{Roles: testnode.BrokerOnly}, testnode.Member{})
	_, isUp := useProvider(t, c.Node(1))
	c.Node(2).SetProp(t, "leader.imbalance.check.interval.seconds", "1")
	c.Start(t)
	administer(t, c.Node(2), "topics --create --topic t --replica-assignment 2:1,1:2")
	admin := c.Node(2).Admin(t)
	awaitLeaders := func(first, second int32) {
		testnode.Until(t, testnode.Patience, "the leaders", func() error {
			topics, err := admin.ListTopics(t.Context(), "t")
			if got := topics["t"].Partitions; err == nil && (got[0].Leader != first || got[1].Leader != second) {
				return fmt.Errorf("got %+v, want the leaders %d and %d", got, first, second)
			}
			return err
		})
	}
	awaitLeaders(2, 2)
	// Broker 1 is the preferred leader of the second partition.
	elected, err := admin.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, kadm.TopicsSet{"t": {1: {}}})
	mustSucceed(t, err)
	if err := elected["t"][1].Err; !errors.Is(err, kerr.PreferredLeaderNotAvailable) {
		t.Errorf("the election of the broker without keys: %v", err)
	}
	moved, err := admin.AlterPartitionAssignments(t.Context(), kadm.AlterPartitionAssignmentsReq{"t": {0: {1}}})
	mustSucceed(t, err)
	mustSucceed(t, moved.Error())
	moving, err := admin.ListPartitionReassignments(t.Context(), kadm.TopicsSet{"t": {0: {}}})
	mustSucceed(t, err)
	if len(moving["t"]) != 1 {
		t.Errorf("the reassignment has not waited for the keys: %+v", moving)
	}
	isUp.Store(true)
	awaitLeaders(1, 1)
	c.Node(1).Stop(t) // before its controller, for which it would wait
}

func TestNodeStartsWhileTheProviderIsDown(t *testing.T) {
	t.Parallel()
	c := newOAuthCluster(t, testnode.Member{})
	n := c.Node(1)
	key, isUp := useProvider(t, n)
	metrics := fmt.Sprint("127.0.0.1:", testnode.FreePort(t))
	n.SetProp(t, "weir.metrics.listener", metrics)
	n.EnableRegistry(t)
	c.Start(t)
	administer(t, n, "topic create t")
	wantFinding(t, n, "status 404", true)
	out := testnode.Weir(t, "", "server", "--check", n.Properties())
	if out.Code != 2 || !strings.Contains(out.Stdout, "would accept no OAuth token") {
		t.Errorf("a check must still find a wrong URL: %+v", out)
	}

	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: key}, nil)
	mustSucceed(t, err)
	now := time.Now().Unix()
	token, err := jwt.Signed(signer).Claims(map[string]any{"sub": "admin", "iat": now, "exp": now + 3600}).Serialize()
	mustSucceed(t, err)
	admin := &tableClient{addr: n.Addr, token: token}
	defer admin.close()
	if err := admin.login(); err == nil || !strings.Contains(err.Error(), errClosed.Error()) {
		t.Fatalf("a client retries only if the connection closes without a refusal; got %v", err)
	}
	wantRegistration(t, n, token, http.StatusServiceUnavailable)
	wantInSync(t, metrics, http.StatusServiceUnavailable)
	isUp.Store(true)
	testnode.Until(t, testnode.Patience, "a login with a token", admin.login)
	wantInSync(t, metrics, http.StatusOK)
	wantRegistration(t, n, token, http.StatusOK)
	wantFinding(t, n, "cannot verify OAuth tokens", false)
}

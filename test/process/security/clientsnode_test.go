package security

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kadm"

	"weir/internal/common/security/testcert"
	"weir/test/harness/testkdc"
	"weir/test/harness/testnode"
)

const (
	// Every method logs in as loginUser, who has the only ACLs. A wrong principal therefore fails the case.
	loginUser        = "alice"
	loginTopicPrefix = "login."
	// shortSessionMs leaves a client that renews at 85 % time to do so.
	shortSessionMs = "3000"
	oauthPackage   = "org.apache.kafka.common.security.oauthbearer."
	oauthModule    = oauthPackage + "OAuthBearerLoginModule"

	unsecuredValidator = oauthPackage + "internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"
)

// loginRealm is a KDC that knows loginUser, the node's service, and a service whose key the node lacks.
type loginRealm struct {
	*testkdc.KDC
	userKeytab string
	nodeKeytab string
}

func startLoginRealm(t *testing.T) *loginRealm {
	r := &loginRealm{KDC: testkdc.Start(t)}
	r.userKeytab, r.nodeKeytab = r.Add(t, loginUser), r.Add(t, "kafka/localhost")
	r.Add(t, "other/localhost")
	r.Kinit(t, loginUser, r.userKeytab)
	return r
}

// loginNode is a node with listeners for every case.
type loginNode struct {
	*testnode.Node
	realm     *loginRealm // nil without Kerberos
	issuer    *tokenIssuer
	addresses map[string]string // by listener
	token     kadm.DelegationToken
	caFile    string
	userCert  *testcert.Cert
	// foreignCert is from another authority of the same name, so that clients offer it.
	foreignCert *testcert.Cert
}

func (c loginCase) protocol() string {
	switch {
	case c.method == byCertificate:
		return "SSL"
	case c.tls:
		return "SASL_SSL"
	}
	return "SASL_PLAINTEXT"
}

// listener is shared by all mechanisms, except that a listener takes either signed or unsigned tokens.
func (c loginCase) listener() string {
	name := c.protocol()
	if c.method == bySignedJWT {
		name += "_JWKS"
	}
	if c.goal == goalRenews {
		name += "_SHORT"
	}
	return "L_" + name
}

func startLoginNode(t *testing.T, realm *loginRealm) *loginNode {
	n := &loginNode{realm: realm, issuer: startTokenIssuer(t), addresses: map[string]string{}}
	options := "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=" + n.issuer.URL + "/keys," + n.issuer.URL + "/token"
	if realm != nil {
		options += " " + realm.KafkaOpts()
	}
	t.Setenv("KAFKA_OPTS", options)
	t.Setenv("KAFKA_JVM", options)
	n.Node = testnode.New(t, testnode.Options{
		Security: &testnode.Security{Mechanisms: []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}, Users: []string{loginUser}},
		Props: map[string]string{
			"delegation.token.secret.key":  "token-key",
			"sasl.kerberos.service.name":   "kafka",
			"offsets.topic.num.partitions": "1",
		},
	})
	n.SetProp(t, "advertised.listeners", testnode.BrokerListener+"://"+n.Addr)
	for _, c := range n.cases([]loginGoal{goalWorks, goalRenews}) {
		if n.addresses[c.listener()] == "" {
			n.addListener(t, c)
		}
	}
	n.Start(t)

	ca := n.Secured.CA
	n.caFile = writeLoginFile(t, ca.ChainPEM())
	n.userCert = ca.Issue(testcert.Spec{Name: loginUser})
	n.foreignCert = testcert.NewCA(t, ca.Leaf.Subject.CommonName).Issue(testcert.Spec{Name: loginUser})
	admin := n.Admin(t)
	var err error
	owner := &kadm.Principal{Type: "User", Name: loginUser}
	if n.token, err = admin.CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{Owner: owner}); err != nil {
		t.Fatal(err)
	}
	acl := kadm.NewACLs().Allow("User:"+loginUser).AllowHosts().Topics(loginTopicPrefix).Groups(loginTopicPrefix).
		ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpRead, kadm.OpWrite)
	if created, err := admin.CreateACLs(t.Context(), acl); err != nil || created[0].Err != nil {
		t.Fatal(created, err)
	}
	return n
}

func (n *loginNode) addListener(t *testing.T, c loginCase) {
	name, port := c.listener(), testnode.FreePort(t)
	n.addresses[name] = fmt.Sprintf("localhost:%d", port) // Kerberos needs a host name
	for key, item := range map[string]string{
		"listeners":                      fmt.Sprintf("%s://127.0.0.1:%d", name, port),
		"advertised.listeners":           name + "://" + n.addresses[name],
		"listener.security.protocol.map": name + ":" + c.protocol(),
	} {
		n.SetProp(t, key, n.Prop(key)+","+item)
	}
	for key, value := range n.listenerSettings(c) {
		n.SetProp(t, "listener.name."+strings.ToLower(name)+"."+key, value)
	}
}

func (n *loginNode) listenerSettings(c loginCase) map[string]string {
	settings := map[string]string{}
	switch c.method {
	case byCertificate:
		return map[string]string{"ssl.client.auth": "required"}
	case bySignedJWT:
		maps.Copy(settings, map[string]string{
			"sasl.enabled.mechanisms":                        "OAUTHBEARER",
			"oauthbearer.sasl.jaas.config":                   oauthModule + " required;",
			"oauthbearer.sasl.server.callback.handler.class": oauthPackage + "OAuthBearerValidatorCallbackHandler",
			"sasl.oauthbearer.jwks.endpoint.url":             n.issuer.URL + "/keys",
			"sasl.oauthbearer.expected.audience":             "kafka",
			"sasl.oauthbearer.expected.issuer":               n.issuer.URL,
		})
	default:
		maps.Copy(settings, map[string]string{
			"sasl.enabled.mechanisms":        "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
			"plain.sasl.jaas.config":         testnode.JAAS("PLAIN", "unused", "unused", loginUser),
			"scram-sha-256.sasl.jaas.config": testnode.JAAS("SCRAM-SHA-256", "unused", "unused"),
			"scram-sha-512.sasl.jaas.config": testnode.JAAS("SCRAM-SHA-512", "unused", "unused"),
			"oauthbearer.sasl.jaas.config": oauthModule + ` required unsecuredValidatorRequiredScope="kafka"` +
				` unsecuredLoginStringClaim_sub="unused";`,
			"oauthbearer.sasl.server.callback.handler.class": unsecuredValidator,
		})
		if n.realm != nil {
			settings["sasl.enabled.mechanisms"] += ",GSSAPI"
			settings["gssapi.sasl.jaas.config"] = testkdc.JAAS("kafka/localhost", n.realm.nodeKeytab)
		}
	}
	if c.goal == goalRenews {
		settings["connections.max.reauth.ms"] = shortSessionMs
	}
	return settings
}

// loginCredential is what a client needs for a case, in no library's terms.
type loginCredential struct {
	user     string
	password string
	scope    string // of an unsigned token
	service  string // of a Kerberos ticket
	cert     *testcert.Cert
}

// credential returns a credential that the client accepts and, for goalRefused, the node must not.
func (n *loginNode) credential(c loginCase) loginCredential {
	cred := loginCredential{user: loginUser, password: testnode.Password(loginUser), scope: "kafka", service: "kafka", cert: n.userCert}
	if c.method == byToken {
		cred.user, cred.password = n.token.TokenID, base64.StdEncoding.EncodeToString(n.token.HMAC)
	}
	if c.goal == goalRefused {
		cred.password, cred.scope, cred.service, cred.cert = "wrong", "other", "other", n.foreignCert
	}
	return cred
}

func writeLoginFile(t *testing.T, content []byte) string {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// tokenIssuer is an OAuth provider with the client credentials grant. For a wrong secret it returns a token that is signed
// by a key outside its key set, so that the refusal has to come from the node.
type tokenIssuer struct {
	*httptest.Server
	key        jose.JSONWebKey
	foreignKey jose.JSONWebKey
}

func startTokenIssuer(t *testing.T) *tokenIssuer {
	newKey := func() jose.JSONWebKey {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		return jose.JSONWebKey{Key: key, KeyID: "key-1", Algorithm: string(jose.ES256), Use: "sig"}
	}
	issuer := &tokenIssuer{key: newKey(), foreignKey: newKey()}
	respond := func(w http.ResponseWriter, body any) {
		w.Header().Set("Content-Type", "application/json")
		if err := json.NewEncoder(w).Encode(body); err != nil {
			t.Log(err) // a client that has finished does not wait for its next token
		}
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /keys", func(w http.ResponseWriter, _ *http.Request) {
		respond(w, jose.JSONWebKeySet{Keys: []jose.JSONWebKey{issuer.key.Public()}})
	})
	mux.HandleFunc("POST /token", func(w http.ResponseWriter, r *http.Request) {
		user, secret, _ := r.BasicAuth()
		token, err := issuer.sign(user, secret)
		if err != nil {
			t.Error(err)
		}
		respond(w, map[string]any{"access_token": token, "token_type": "Bearer", "expires_in": 3600})
	})
	issuer.Server = httptest.NewServer(mux)
	t.Cleanup(issuer.Close)
	return issuer
}

func (i *tokenIssuer) sign(user, secret string) (string, error) {
	key := i.key
	if secret != testnode.Password(user) {
		key = i.foreignKey
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, nil)
	if err != nil {
		return "", err
	}
	now := time.Now()
	return jwt.Signed(signer).Claims(jwt.Claims{
		Issuer: i.URL, Subject: user, Audience: jwt.Audience{"kafka"},
		IssuedAt: jwt.NewNumericDate(now), Expiry: jwt.NewNumericDate(now.Add(time.Hour)),
	}).Serialize()
}

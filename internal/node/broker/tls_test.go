package broker_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/testcert"
	"weir/internal/node/broker"
)

const tlsNodeProperties = `
process.roles=broker,controller
node.id=1
listeners=SSL://127.0.0.1:0,CONTROLLER://127.0.0.1:0
listener.security.protocol.map=SSL:SSL,CONTROLLER:SSL
inter.broker.listener.name=SSL
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:9093
log.dirs=/data/a
connection.failed.authentication.delay.ms=0
`

func tlsProperties(stores map[string]string, more ...string) string {
	text := tlsNodeProperties
	for key, value := range stores {
		text += key + "=" + value + "\n"
	}
	return text + strings.Join(more, "\n")
}

func startTLSNode(t *testing.T, properties string) (*broker.Broker, *logBuffer) {
	t.Helper()
	logs := new(logBuffer)
	b, err := startNode(t, properties, formatted(t, properties), logs)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stopNode(t, b) })
	return b, logs
}

func tlsClient(ca *testcert.CA, own *testcert.Cert) *tls.Config {
	conf := &tls.Config{RootCAs: ca.Pool(), ServerName: "localhost"}
	if own != nil {
		conf.Certificates = []tls.Certificate{own.TLS()}
	}
	return conf
}

func tlsAddress(b *broker.Broker) string { return fmt.Sprint("127.0.0.1:", b.Addresses()[0].Port) }

// apiVersionsOver sends one request and reads its response.
func apiVersionsOver(conn net.Conn) error {
	request := new(kmsg.RequestFormatter).AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), 1)
	if _, err := conn.Write(request); err != nil {
		return err
	}
	var size [4]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return err
	}
	_, err := io.CopyN(io.Discard, conn, int64(size[2])<<8|int64(size[3]))
	return err
}

func connectTLS(t *testing.T, address string, conf *tls.Config) (*tls.Conn, error) {
	t.Helper()
	conn, err := tls.Dial("tcp", address, conf)
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn, errors.Join(conn.SetDeadline(time.Now().Add(time.Minute)), apiVersionsOver(conn))
}

func awaitCertificate(t *testing.T, b *broker.Broker, conf *tls.Config, want *testcert.Cert) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); {
		conn, err := connectTLS(t, tlsAddress(b), conf)
		if err != nil {
			t.Fatal(err)
		}
		if conn.ConnectionState().PeerCertificates[0].Equal(want.Leaf) {
			return
		}
		time.Sleep(100 * time.Millisecond) // the node polls real files
	}
	t.Fatal("the new certificate is not served")
}

func TestMutualTLS(t *testing.T) {
	for format, kind := range map[testcert.Format]testcert.KeyType{
		testcert.PEM: testcert.Ed25519, testcert.PKCS12: testcert.ECDSA, testcert.JKS: testcert.RSA,
	} {
		t.Run(string(format), func(t *testing.T) {
			t.Parallel()
			ca := testcert.NewCA(t, "ca")
			b, logs := startTLSNode(t, tlsProperties(ca.Settings(format, testcert.Spec{Name: "admin", Key: kind}),
				"ssl.client.auth=required", "ssl.principal.mapping.rules=RULE:^CN=(admin|guest)$/$1/U",
				"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ADMIN"))
			if got := b.Addresses()[0].Protocol; got != 1 {
				t.Errorf("registered with protocol %d", got)
			}
			for name, want := range map[string]error{"admin": nil, "guest": kerr.TopicAuthorizationFailed} {
				c := newClient(t, b, kgo.DialTLSConfig(tlsClient(ca, ca.Issue(testcert.Spec{Name: name, Key: kind}))))
				if _, err := kadm.NewClient(c).CreateTopic(t.Context(), 1, 1, nil, name); !errors.Is(err, want) {
					t.Errorf("%s: %v, want %v", name, err, want)
				}
			}
			for name, cert := range map[string]*testcert.Cert{
				"no":       nil,
				"expired":  ca.Issue(testcert.Spec{Name: "admin", NotAfter: time.Now().Add(-time.Hour)}),
				"foreign":  testcert.NewCA(t, "ca").Issue(testcert.Spec{Name: "admin"}),
				"unmapped": ca.Issue(testcert.Spec{Name: "other"}),
			} {
				if _, err := connectTLS(t, tlsAddress(b), tlsClient(ca, cert)); err == nil {
					t.Errorf("a client with %s certificate was served", name)
				}
			}
			if strings.Contains(logs.String(), testcert.Password) {
				t.Error("the password is in the log")
			}
		})
	}
}

func TestRenewedCertificateKeepsConnections(t *testing.T) {
	t.Parallel()
	ca := testcert.NewCA(t, "ca")
	stores, next := ca.Settings(testcert.PKCS12, testcert.Spec{}), ca.Issue(testcert.Spec{})
	b, _ := startTLSNode(t, tlsProperties(stores))
	old, err := connectTLS(t, tlsAddress(b), tlsClient(ca, nil))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(stores["ssl.keystore.location"], next.KeystoreBytes(testcert.PKCS12), 0o600); err != nil {
		t.Fatal(err)
	}
	awaitCertificate(t, b, tlsClient(ca, nil), next)
	if err := apiVersionsOver(old); err != nil {
		t.Errorf("the old connection: %v", err)
	}
}

func alterTLSNode(ctx context.Context, c *kgo.Client, prefix string, values map[string]string) error {
	var changes []kadm.AlterConfig
	for key, value := range values {
		if strings.HasPrefix(key, "ssl.") || strings.Contains(key, "sasl.") {
			key = prefix + key
		}
		changes = append(changes, kadm.AlterConfig{Name: key, Value: &value})
	}
	responses, err := kadm.NewClient(c).AlterBrokerConfigs(ctx, changes, 1)
	if err != nil || responses[0].Err == nil {
		return err
	}
	return fmt.Errorf("%w %s", responses[0].Err, responses[0].ErrMessage)
}

func TestDynamicKeystore(t *testing.T) {
	t.Parallel()
	const prefix = "listener.name.ssl."
	ca := testcert.NewCA(t, "ca")
	properties := tlsProperties(ca.Settings(testcert.JKS, testcert.Spec{}))
	disk, conf := formatted(t, properties), tlsClient(ca, nil)
	b, err := startNode(t, properties, disk, new(logBuffer))
	if err != nil {
		t.Fatal(err)
	}
	c := newClient(t, b, kgo.DialTLSConfig(conf))
	for want, values := range map[string]map[string]string{
		"no such file":                     {"ssl.keystore.location": "/missing"},
		"the password is wrong":            {"ssl.truststore.password": "wrong"},
		"DistinguishedName does not match": ca.Issue(testcert.Spec{Name: "other"}).Keystore(testcert.JKS),
		"SubjectAltNames do not match":     ca.Issue(testcert.Spec{Hosts: []string{"localhost"}}).Keystore(testcert.JKS),
		"could not connect to each other":  testcert.NewCA(t, "other").Settings(testcert.JKS, testcert.Spec{}),
	} {
		err := alterTLSNode(t.Context(), c, prefix, values)
		const kafkaText = "Invalid value org.apache.kafka.common.config.ConfigException: Validation of dynamic config update of SSLFactory failed"
		if !errors.Is(err, kerr.InvalidRequest) || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), kafkaText) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	next := ca.Issue(testcert.Spec{})
	store := next.Keystore(testcert.PKCS12)
	if err := alterTLSNode(t.Context(), c, prefix, store); err != nil {
		t.Error(err)
	}
	awaitCertificate(t, b, conf, next)
	stopNode(t, b)

	if b, err = startNode(t, properties, disk, new(logBuffer)); err != nil {
		t.Fatal(err)
	}
	if conn, err := connectTLS(t, tlsAddress(b), conf); err != nil || !conn.ConnectionState().PeerCertificates[0].Equal(next.Leaf) {
		t.Errorf("after a restart the stored keystore is not served: %v", err)
	}
	stopNode(t, b)

	if err := os.Remove(store["ssl.keystore.location"]); err != nil {
		t.Fatal(err)
	}
	if b, err = startNode(t, properties, disk, new(logBuffer)); err == nil {
		stopNode(t, b)
		t.Error("started without the stored keystore")
	} else if !strings.Contains(err.Error(), "dynamic configuration of listener SSL") {
		t.Error(err)
	}
	if b, err = startNode(t, properties+"weir.dynamic.security.enable=false", disk, new(logBuffer)); err != nil {
		t.Fatalf("with the file's keystore: %v", err)
	}
	stopNode(t, b)
}

func TestAddedListenerAndClientAuthPrefix(t *testing.T) {
	t.Parallel()
	ca := testcert.NewCA(t, "ca")
	b, logs := startTLSNode(t, tlsProperties(ca.Settings(testcert.PEM, testcert.Spec{}), "ssl.client.auth=required"))
	c := newClient(t, b, kgo.DialTLSConfig(tlsClient(ca, ca.Issue(testcert.Spec{}))))
	const prefix = "listener.name.extra."
	values := map[string]string{
		"listeners":                      "SSL://127.0.0.1:0,CONTROLLER://127.0.0.1:0,EXTRA://127.0.0.1:0",
		"listener.security.protocol.map": "SSL:SSL,CONTROLLER:SSL,EXTRA:SASL_SSL",
		"sasl.enabled.mechanisms":        "PLAIN",
		"plain.sasl.jaas.config":         `org.apache.kafka.common.security.plain.PlainLoginModule required user_jo="secret";`,
	}
	bad := maps.Clone(values)
	bad["ssl.keystore.location"] = "/missing"
	if err := alterTLSNode(t.Context(), c, prefix, bad); !errors.Is(err, kerr.InvalidRequest) {
		t.Errorf("a listener without its keystore: %v", err)
	}
	// change requires the log to show the change as soon as the response has arrived.
	change := func(values map[string]string, pattern string) []string {
		t.Helper()
		if err := alterTLSNode(t.Context(), c, prefix, values); err != nil {
			t.Fatal(err)
		}
		match := regexp.MustCompile(pattern).FindStringSubmatch(logs.String())
		if match == nil {
			t.Fatalf("no %s in:\n%s", pattern, logs)
		}
		return match
	}
	address := change(values, `listener opened.* address=(\S+)`)[1]
	if _, err := connectTLS(t, address, tlsClient(ca, nil)); err != nil {
		t.Errorf("ssl.client.auth without the prefix applies to SASL_SSL: %v", err)
	}
	change(map[string]string{"ssl.client.auth": "required"}, `reloaded TLS.* listener=EXTRA`)
	if _, err := connectTLS(t, address, tlsClient(ca, nil)); err == nil {
		t.Error("ssl.client.auth with the prefix does not apply to SASL_SSL")
	}
}

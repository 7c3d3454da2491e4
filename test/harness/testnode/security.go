package testnode

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"weir/internal/common/security/testcert"
)

// The super users of a secured node, and the name of its listener for clients and brokers.
const (
	NodeUser       = "node"
	AdminUser      = "admin"
	BrokerListener = "BROKER"
)

// Password returns the password of a user of a secured node.
func Password(user string) string { return user + "-secret" }

// Security secures a node or cluster of either system. The zero value is SASL_SSL with PLAIN on every listener, and
// StandardAuthorizer. With the protocol SSL, certificates are required and their common name is the user.
type Security struct {
	Protocol           string // of the broker listener; SASL_SSL when empty
	ControllerProtocol string // Protocol when empty
	// Mechanisms are enabled on the broker listener: PLAIN (when empty), SCRAM-SHA-256 or SCRAM-SHA-512.
	// Brokers and the clients made here use the first.
	Mechanisms []string
	// ControllerMechanism is PLAIN when empty. SCRAM works only once a quorum has the credentials.
	ControllerMechanism string
	Users               []string // besides NodeUser and AdminUser; they have no ACLs
	NoAuthorizer        bool
	Format              testcert.Format // of the stores; PKCS12 when empty
}

// Secured is the certificate authority and the users that the nodes of a cluster share.
type Secured struct {
	Security
	CA *testcert.CA

	client  *testcert.Cert // of AdminUser
	trusted atomic.Pointer[x509.CertPool]
	t       testing.TB
}

func newSecured(t testing.TB, o *Security) *Secured {
	t.Helper()
	if o == nil {
		return nil
	}
	s := &Secured{Security: *o, CA: testcert.NewCA(t, "test CA"), t: t}
	s.Protocol = cmp.Or(s.Protocol, "SASL_SSL")
	s.ControllerProtocol = cmp.Or(s.ControllerProtocol, s.Protocol)
	s.ControllerMechanism = cmp.Or(s.ControllerMechanism, "PLAIN")
	s.Format = cmp.Or(s.Format, testcert.PKCS12)
	s.Users = append([]string{NodeUser, AdminUser}, s.Users...)
	if len(s.Mechanisms) == 0 {
		s.Mechanisms = []string{"PLAIN"}
	}
	s.client = s.CA.Issue(testcert.Spec{Name: AdminUser})
	s.trusted.Store(s.CA.Pool())
	return s
}

func usesTLS(protocol string) bool  { return strings.HasSuffix(protocol, "SSL") }
func usesSASL(protocol string) bool { return strings.HasPrefix(protocol, "SASL") }

// secure rewrites the node's plaintext settings, and returns the arguments for `storage format` that add the SCRAM users.
// A dedicated controller gets the settings of the broker listener too.
func (n *Node) secure(t testing.TB, s *Secured) (formatArgs []string) {
	t.Helper()
	if n.Secured = s; s == nil {
		return nil
	}
	for _, key := range []string{"listeners", "advertised.listeners"} {
		if value, ok := n.props[key]; ok {
			n.props[key] = strings.Replace(value, "PLAINTEXT://", BrokerListener+"://", 1)
		}
	}
	n.props["inter.broker.listener.name"] = BrokerListener
	n.props["listener.security.protocol.map"] = fmt.Sprintf("CONTROLLER:%s,%s:%s", s.ControllerProtocol, BrokerListener, s.Protocol)
	if usesTLS(s.Protocol) || usesTLS(s.ControllerProtocol) {
		maps.Copy(n.props, s.CA.Settings(s.Format, n.certificateSpec()))
		for listener, protocol := range map[string]string{BrokerListener: s.Protocol, "CONTROLLER": s.ControllerProtocol} {
			if protocol == "SSL" {
				n.props["listener.name."+strings.ToLower(listener)+".ssl.client.auth"] = "required"
			}
		}
		n.props["ssl.principal.mapping.rules"] = "RULE:^CN=(.*)$/$1/"
	}
	if usesSASL(s.Protocol) {
		n.props["sasl.mechanism.inter.broker.protocol"] = s.Mechanisms[0]
		s.enableSASL(n.props, BrokerListener, s.Mechanisms)
	}
	if usesSASL(s.ControllerProtocol) {
		n.props["sasl.mechanism.controller.protocol"] = s.ControllerMechanism
		s.enableSASL(n.props, "CONTROLLER", []string{s.ControllerMechanism})
	}
	if !s.NoAuthorizer {
		n.props["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
		n.props["super.users"] = "User:" + NodeUser + ";User:" + AdminUser
	}
	for _, mechanism := range slices.Compact(slices.Sorted(slices.Values(append([]string{s.ControllerMechanism}, s.Mechanisms...)))) {
		for _, user := range s.Users {
			if mechanism != "PLAIN" {
				formatArgs = append(formatArgs, "--add-scram", fmt.Sprintf("%s=[name=%s,password=%s]", mechanism, user, Password(user)))
			}
		}
	}
	return formatArgs
}

func (s *Secured) enableSASL(props map[string]string, listener string, mechanisms []string) {
	prefix := "listener.name." + strings.ToLower(listener) + "."
	props[prefix+"sasl.enabled.mechanisms"] = strings.Join(mechanisms, ",")
	if listener == BrokerListener { // Apache Kafka looks for the inter-broker mechanism here
		props["sasl.enabled.mechanisms"] = strings.Join(mechanisms, ",")
	}
	for _, mechanism := range mechanisms {
		var accepted []string
		if mechanism == "PLAIN" {
			accepted = s.Users
		}
		props[prefix+strings.ToLower(mechanism)+".sasl.jaas.config"] = JAAS(mechanism, NodeUser, Password(NodeUser), accepted...)
	}
}

// JAAS returns a value for sasl.jaas.config. accepted are the users that a PLAIN listener lets in.
func JAAS(mechanism, user, password string, accepted ...string) string {
	module := "org.apache.kafka.common.security.scram.ScramLoginModule"
	if mechanism == "PLAIN" {
		module = "org.apache.kafka.common.security.plain.PlainLoginModule"
	}
	text := fmt.Sprintf("%s required username=%q password=%q", module, user, password)
	for _, name := range accepted {
		text += fmt.Sprintf(" user_%s=%q", name, Password(name))
	}
	return text + ";"
}

func (n *Node) certificateSpec() testcert.Spec {
	hosts := []string{"localhost"}
	for _, address := range []string{n.Addr, n.Controller} {
		if host, _, err := net.SplitHostPort(address); err == nil {
			hosts = append(hosts, host)
		}
	}
	return testcert.Spec{Name: NodeUser, Hosts: slices.Compact(hosts)}
}

// ReplaceCertificate renames a keystore with a new certificate from ca over the node's.
func (n *Node) ReplaceCertificate(t testing.TB, ca *testcert.CA) {
	t.Helper()
	replaceFile(t, n.props["ssl.keystore.location"], ca.Issue(n.certificateSpec()).KeystoreBytes(n.Secured.Format))
}

// ReplaceTruststore renames a truststore with these authorities over the node's.
func (n *Node) ReplaceTruststore(t testing.TB, first *testcert.Cert, others ...*testcert.Cert) {
	t.Helper()
	replaceFile(t, n.props["ssl.truststore.location"], first.TruststoreBytes(n.Secured.Format, others...))
}

func replaceFile(t testing.TB, path string, content []byte) {
	t.Helper()
	if err := os.WriteFile(path+".new", content, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		t.Fatal(err)
	}
}

// Trust sets the authorities that the Go clients accept on their next connections.
func (s *Secured) Trust(authorities ...*testcert.Cert) {
	pool := x509.NewCertPool()
	for _, ca := range authorities {
		pool.AddCert(ca.Leaf)
	}
	s.trusted.Store(pool)
}

// ClientOptions returns the options with which a client logs in at the broker listener; none if s is nil.
func (s *Secured) ClientOptions(user string) []kgo.Opt {
	return s.ClientOptionsTimeout(user, dialTimeout)
}

const dialTimeout = 5 * time.Second

// ClientOptionsTimeout is ClientOptions with a timeout for the TLS dialer, which ignores kgo.DialTimeout.
func (s *Secured) ClientOptionsTimeout(user string, dial time.Duration) []kgo.Opt {
	if s == nil {
		return nil
	}
	return s.options(s.Protocol, s.Mechanisms[0], user, dial)
}

// ControllerOptions is ClientOptions for the controller listener.
func (s *Secured) ControllerOptions(user string) []kgo.Opt {
	if s == nil {
		return nil
	}
	return s.options(s.ControllerProtocol, s.ControllerMechanism, user, dialTimeout)
}

func (s *Secured) options(protocol, mechanism, user string, dial time.Duration) (opts []kgo.Opt) {
	if usesTLS(protocol) {
		var own []tls.Certificate
		if !usesSASL(protocol) {
			own = append(own, s.certificate(user).TLS())
		}
		opts = append(opts, kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			d := tls.Dialer{NetDialer: &net.Dialer{Timeout: dial}, Config: &tls.Config{RootCAs: s.trusted.Load(), Certificates: own}}
			return d.DialContext(ctx, network, address)
		}))
	}
	switch secret := (scram.Auth{User: user, Pass: Password(user)}); {
	case !usesSASL(protocol):
		return opts
	case mechanism == "SCRAM-SHA-256":
		return append(opts, kgo.SASL(secret.AsSha256Mechanism()))
	case mechanism == "SCRAM-SHA-512":
		return append(opts, kgo.SASL(secret.AsSha512Mechanism()))
	}
	return append(opts, kgo.SASL(plain.Auth{User: user, Pass: Password(user)}.AsMechanism()))
}

func (s *Secured) certificate(user string) *testcert.Cert {
	if user == AdminUser {
		return s.client
	}
	return s.CA.Issue(testcert.Spec{Name: user})
}

// ClientProperties writes a file for the --command-config of either system's tools at the broker listener, and returns its path.
func (s *Secured) ClientProperties(user string) string {
	s.t.Helper()
	return s.writeProperties(s.Protocol, s.Mechanisms[0], user)
}

// ControllerProperties is ClientProperties for --bootstrap-controller.
func (s *Secured) ControllerProperties(user string) string {
	s.t.Helper()
	return s.writeProperties(s.ControllerProtocol, s.ControllerMechanism, user)
}

func (s *Secured) writeProperties(protocol, mechanism, user string) string {
	s.t.Helper()
	props := map[string]string{"security.protocol": protocol}
	if usesTLS(protocol) {
		maps.Copy(props, s.CA.Truststore(s.Format))
	}
	if protocol == "SSL" {
		maps.Copy(props, s.certificate(user).Keystore(s.Format))
	}
	if usesSASL(protocol) {
		props["sasl.mechanism"], props["sasl.jaas.config"] = mechanism, JAAS(mechanism, user, Password(user))
	}
	path := filepath.Join(s.t.TempDir(), "client.properties")
	writeProperties(s.t, path, props)
	return path
}

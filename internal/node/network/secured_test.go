package network

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/principal"
	"weir/internal/common/security/sasl"
	"weir/internal/common/security/sasl/plain"
	"weir/internal/common/security/testcert"
)

const (
	handshakeOK = "NONE [PLAIN SCRAM-SHA-256]"
	servedOK    = "1 brokers"
)

// fakeMechanism is a mechanism whose every step is one function.
type fakeMechanism struct {
	name string
	step func(message []byte) (sasl.Result, error)
}

func (m fakeMechanism) Name() string         { return m.name }
func (m fakeMechanism) Begin() sasl.Exchange { return m }

func (m fakeMechanism) Step(_ context.Context, message []byte) (sasl.Result, error) {
	return m.step(message)
}

func saslSecurity() Security {
	refuse := func([]byte) (sasl.Result, error) { return sasl.Result{}, errors.New("not a SCRAM message") }
	return Security{Mechanisms: []sasl.Mechanism{
		plain.New(map[string]string{"alice": "alice-secret", "bob": "bob-secret"}),
		fakeMechanism{"SCRAM-SHA-256", refuse},
	}}
}

// pki is an authority with the server side of TLS.
type pki struct {
	*testcert.CA
	server *tls.Config
}

func newPKI(t testing.TB) pki {
	ca := testcert.NewCA(t, "ca")
	return pki{ca, &tls.Config{
		Certificates: []tls.Certificate{ca.Issue(testcert.Spec{Name: "broker"}).TLS()},
		ClientAuth:   tls.VerifyClientCertIfGiven,
		ClientCAs:    ca.Pool(),
	}}
}

func (p pki) secure(s Security) Security {
	s.TLS = func() *tls.Config { return p.server }
	s.CertificatePrincipal = func(c *x509.Certificate) (principal.Principal, error) {
		if c.Subject.CommonName == "unmapped" {
			return principal.Principal{}, errors.New("no rule applies")
		}
		return principal.User(c.Subject.String()), nil
	}
	return s
}

// client wraps nc in TLS, with a certificate unless cert is nil.
func (p pki) client(nc net.Conn, cert *testcert.Cert) *tls.Conn {
	config := &tls.Config{RootCAs: p.Pool(), ServerName: "localhost"}
	if cert != nil {
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return new(cert.TLS()), nil }
	}
	return tls.Client(nc, config)
}

// guardedHandler responds like a broker, and fails the test if anything but ApiVersions reaches it without a principal.
func guardedHandler(t testing.TB) handlerFunc {
	return func(_ context.Context, c *Conn, h wire.Header, _ []byte) wire.Response {
		if h.Key != int16(kmsg.ApiVersions) && c.Principal() == (principal.Principal{}) {
			t.Errorf("%s reached the handler without authentication", wire.Name(h.Key))
		}
		m := ok(h)
		switch r := m.Response.(type) {
		case *kmsg.ApiVersionsResponse:
			if h.Version > 4 || h.Version < 0 {
				r.Version, r.ErrorCode = 0, kerr.UnsupportedVersion.Code
			}
		case *kmsg.MetadataResponse:
			r.Brokers = []kmsg.MetadataResponseBroker{{Host: c.Principal().String()}}
		case *kmsg.SASLHandshakeResponse:
			r.ErrorCode = kerr.IllegalSaslState.Code
		case *kmsg.SASLAuthenticateResponse:
			r.ErrorCode = kerr.IllegalSaslState.Code
			r.ErrorMessage = new("SaslAuthenticate request received after successful authentication")
		}
		return m
	}
}

func securedOptions(t testing.TB, security Security, l *logs) Options {
	o := options(guardedHandler(t), l)
	o.Listeners[0].Security = security
	return o
}

// pipeServer serves pipes instead of sockets, for synctest and fuzzing.
type pipeServer struct {
	*Server
	t        testing.TB
	listener *boundListener
}

func startPipeServer(t testing.TB, o Options) pipeServer {
	s, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stop(t, s) })
	l := bindInMemory(s.ctx, o.Listeners[0].Security)
	l.handshakes = newHandshakeQueue(1)
	return pipeServer{s, t, l}
}

// bindInMemory returns a listener without a socket.
func bindInMemory(life context.Context, security Security) *boundListener {
	l := &boundListener{name: listenerName, life: life}
	l.security.Store(&security)
	return l
}

func (s pipeServer) connect() net.Conn {
	client, server := net.Pipe()
	s.adopt(server)
	return client
}

func (s pipeServer) connectFrom(peer string) net.Conn {
	client, server := net.Pipe()
	s.adopt(addressedConn{server, peer})
	synctest.Wait()
	return client
}

func (s pipeServer) adopt(server net.Conn) {
	if _, err := s.admission.admit(context.Background(), listenerName, addrOf(server.RemoteAddr())); err != nil {
		s.t.Fatal(err)
	}
	s.stats.Accepted.Add(1)
	s.serve(s.listener, server, counted)
}

func expect(t testing.TB, nc net.Conn, step, want string) {
	t.Helper()
	if got := perform(nc, step); !strings.HasPrefix(got, want) {
		t.Fatalf("%s: got %s, want %s", step, got, want)
	}
}

func logIn(t testing.TB, nc net.Conn) {
	t.Helper()
	expect(t, nc, "handshake 1 PLAIN", handshakeOK)
	expect(t, nc, "authenticate 2 alice", "NONE")
}

func TestSASLAsKafka(t *testing.T) {
	for _, transcript := range readTranscripts(t) {
		title, _, _ := strings.Cut(transcript, "\n")
		// Kafka responds to a misplaced request with an empty message of its API before it closes. Weir only closes.
		want := strings.ReplaceAll(transcript, "-> 0 brokers", "-> closed")
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				security := saslSecurity()
				if strings.HasPrefix(title, "SHORT") {
					security.MaxSession = 3 * time.Second
				}
				var l logs
				nc := startPipeServer(t, securedOptions(t, security, &l)).connect()
				defer nc.Close()
				if got := replay(nc, transcript); got != want {
					t.Errorf("got\n%s\nwant\n%s", got, want)
				}
				if l.lines("secret") > 0 {
					t.Errorf("a password is in the log:\n%s", &l)
				}
			})
		})
	}
}

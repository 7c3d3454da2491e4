package peer

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"math/big"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/network/peer/peertest"
)

// saslNode takes the password "right", and closes a connection that it finds expired or not logged in, as Apache Kafka does.
type saslNode struct {
	*node
	lifetime time.Duration
	slow     time.Duration // to respond to a request

	mu          sync.Mutex
	expires     time.Time
	logins      int
	refuseLogin int // the one with this number
}

func newSASLNode(t *testing.T, lifetime time.Duration) *saslNode {
	s := &saslNode{lifetime: lifetime}
	s.node = newNode(t, s.serve)
	return s
}

func (s *saslNode) serve(h wire.Header, req kmsg.Request) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	res := req.ResponseKind()
	switch q := req.(type) {
	case *kmsg.ApiVersionsRequest:
		return peertest.Versions(h, req, map[kmsg.Key]wire.Range{
			kmsg.ApiVersions: {Max: 4}, kmsg.Vote: {Max: 1}, kmsg.SASLHandshake: {Max: 1}, kmsg.SASLAuthenticate: {Max: 2},
		})
	case *kmsg.SASLHandshakeRequest:
	case *kmsg.SASLAuthenticateRequest:
		r := res.(*kmsg.SASLAuthenticateResponse)
		if s.logins++; string(q.SASLAuthBytes) != "\x00node\x00right" || s.logins == s.refuseLogin {
			r.ErrorCode = kerr.SaslAuthenticationFailed.Code
			break
		}
		s.expires, r.SessionLifetimeMillis = time.Now().Add(s.lifetime), s.lifetime.Milliseconds()
	default:
		if s.expires.IsZero() || s.lifetime > 0 && time.Now().After(s.expires) {
			s.HangUpAll()
			return nil
		}
		s.mu.Unlock()
		time.Sleep(s.slow)
		s.mu.Lock()
	}
	return wire.AppendResponse(nil, h, res)
}

func (s *saslNode) loginCount() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.logins
}

func loggingIn(password string) func(*Options) {
	return func(o *Options) { o.Security.SASL = plain.Auth{User: "node", Pass: password}.AsMechanism() }
}

// warnings collects what a Failures logs.
type warnings struct {
	mu    sync.Mutex
	lines []string
}

func (w *warnings) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lines = append(w.lines, string(line))
	return len(line), nil
}

func watchFailures() (*warnings, func(*Options)) {
	w := new(warnings)
	f := NewFailures(clock.System{}, slog.New(slog.NewTextHandler(w, nil)), 5*time.Second)
	return w, func(o *Options) { o.Failures = f }
}

func (w *warnings) wantOne(t *testing.T, part string) {
	t.Helper()
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.lines) != 1 || !strings.Contains(w.lines[0], part) {
		t.Errorf("logged %q, want one line with %q", w.lines, part)
	}
}

func TestSessionsAreRenewedWithoutFailingARequest(t *testing.T) {
	for name, c := range map[string]struct {
		lifetime, slow time.Duration
		callers        int
		refuseLogin    int
		dials          int // 0: more than two
	}{
		"one caller":                  {lifetime: 10 * time.Second, slow: time.Second, callers: 1, dials: 1},
		"a queue longer than it":      {lifetime: 10 * time.Second, slow: 4 * time.Second, callers: 8, dials: 1},
		"a request longer than it":    {lifetime: 10 * time.Second, slow: time.Minute, callers: 2, dials: 1},
		"a renewal is refused":        {lifetime: 10 * time.Second, slow: time.Second, callers: 4, refuseLogin: 2, dials: 2},
		"too short to renew in place": {lifetime: time.Second, slow: 300 * time.Millisecond, callers: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSASLNode(t, c.lifetime)
				s.slow, s.refuseLogin = c.slow, c.refuseLogin
				client := s.client(loggingIn("right"), func(o *Options) { o.Lend = c.callers == 1 })
				defer client.Close()
				var all sync.WaitGroup
				for range c.callers {
					all.Go(func() {
						for range 30 {
							if _, err := client.Do(t.Context(), vote(0)); err != nil {
								t.Error(err)
							}
						}
					})
				}
				all.Wait()
				if dials := len(s.Dials()); s.loginCount() < 3 || dials != c.dials && (c.dials > 0 || dials <= 2) {
					t.Errorf("%d logins, %d dials", s.loginCount(), dials)
				}
			})
		})
	}
}

func TestWrongPasswordBacksOffAndIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSASLNode(t, 0)
		logged, shared := watchFailures()
		for range 6000 { // a minute of new clients, as the watchdog makes them
			c := s.client(loggingIn("hunter2"), shared)
			_, err := c.Do(t.Context(), vote(0))
			if e := wantKind(t, err, Rejected); e.Gone || e.Sent() || strings.Contains(e.Error(), "hunter2") {
				t.Fatalf("%+v", e)
			}
			c.Close()
			time.Sleep(10 * time.Millisecond)
		}
		if n := s.loginCount(); n < 10 || n > 20 {
			t.Errorf("%d logins in a minute", n)
		}
		logged.wantOne(t, "password")

		time.Sleep(5 * time.Second)
		c := s.client(loggingIn("right"), shared)
		defer c.Close()
		if _, err := c.Do(t.Context(), vote(0)); err != nil {
			t.Error(err)
		}
	})
}

func TestBackoffDoesNotHideAnExit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSASLNode(t, 0)
		_, shared := watchFailures()
		c := s.client(loggingIn("wrong"), shared, func(o *Options) {
			address := o.Addresses()[0]
			routes := []Route{{address, o.Security}, {address, Probing(ProtocolSASLPlaintext)}}
			o.Routes = func() []Route { return routes }
		})
		defer c.Close()
		if err := c.Connect(t.Context()); err != nil {
			t.Fatal(err)
		}
		_, err := c.Do(t.Context(), vote(0))
		wantKind(t, err, UnsupportedVersion)
		s.Set("10.0.0.1:9093", peertest.Nobody())
		s.HangUpAll()
		synctest.Wait()
		if err := c.Connect(t.Context()); !IsGone(err) {
			t.Errorf("after the exit: %v", err)
		}
	})
}

func TestRequestsWithoutALoginAreExplained(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logged, shared := watchFailures()
		c := newSASLNode(t, 0).client(shared)
		defer c.Close()
		for range 100 {
			_, err := c.Do(t.Context(), vote(0))
			wantKind(t, err, Disconnected)
			time.Sleep(50 * time.Millisecond)
		}
		logged.wantOne(t, "security protocol")
	})
}

func TestDenialIsAnErrorAndLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logged, shared := watchFailures()
		c := newNode(t, polite).client(shared)
		defer c.Close()
		for range 3 {
			_, err := c.Do(t.Context(), vote(int32(kerr.ClusterAuthorizationFailed.Code)))
			if e := wantKind(t, err, Denied); e.Gone || !c.Connected() {
				t.Errorf("%+v, connected: %v", e, c.Connected())
			}
		}
		logged.wantOne(t, "CLUSTER_ACTION")
	})
}

// tlsNode serves a self-signed certificate for broker.example on loopback, in front of a polite node.
type tlsNode struct {
	port       string
	roots      *x509.CertPool
	serverName atomic.Value
	handshakes chan error
}

func newTLSNode(t *testing.T, auth tls.ClientAuthType) *tlsNode {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"broker.example"}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}},
		ClientAuth:   auth,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	s := &tlsNode{roots: x509.NewCertPool(), handshakes: make(chan error, 8)}
	s.roots.AddCert(leaf)
	_, s.port, _ = net.SplitHostPort(l.Addr().String())
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			err := c.(*tls.Conn).Handshake()
			s.serverName.Store(c.(*tls.Conn).ConnectionState().ServerName)
			if s.handshakes <- err; err == nil {
				peertest.New(t, peertest.Nobody()).Serve(c, polite)
			}
			t.Cleanup(func() { c.Close() }) // an early close could reset the alert away
		}
	}()
	return s
}

func (s *tlsNode) client(t *testing.T, host string, security Security) *Client {
	c := newNode(t, polite).client(func(o *Options) {
		o.Addresses = func() []string { return []string{net.JoinHostPort(host, s.port)} }
		o.Resolve = func(context.Context, string) ([]string, error) { return []string{"127.0.0.1"}, nil }
		o.Dial, o.Security, o.Lend = nil, security, !security.probing()
	})
	t.Cleanup(c.Close)
	return c
}

func trusting(roots *x509.CertPool) Security {
	return Security{TLS: func(host string) *tls.Config { return &tls.Config{ServerName: host, RootCAs: roots} }}
}

func TestTLSChecksTheAdvertisedName(t *testing.T) {
	s := newTLSNode(t, tls.NoClientCert)
	c := s.client(t, "broker.example", trusting(s.roots))
	if _, err := c.Do(t.Context(), vote(0)); err != nil || s.serverName.Load() != "broker.example" {
		t.Errorf("%v, with the server name %q", err, s.serverName.Load())
	}
}

func TestTLSFailuresNameTheirCause(t *testing.T) {
	open, mutual := newTLSNode(t, tls.NoClientCert), newTLSNode(t, tls.RequireAnyClientCert)
	for cause, c := range map[string]*Client{
		"not other.example":               open.client(t, "other.example", trusting(open.roots)),
		"unknown authority":               open.client(t, "broker.example", trusting(x509.NewCertPool())),
		"refused this node's certificate": mutual.client(t, "broker.example", trusting(mutual.roots)),
	} {
		if e := wantKind(t, c.Connect(t.Context()), Rejected); e.Gone || !strings.Contains(e.Error(), cause) {
			t.Errorf("%v, want %q", e, cause)
		}
	}
}

func TestTLSAlertInPlaceOfAResponse(t *testing.T) {
	c := newNode(t, func(wire.Header, kmsg.Request) []byte { return []byte{0x15, 3, 3, 0, 2, 2, 80} }).client()
	defer c.Close()
	if err := c.Connect(t.Context()); KindOf(err) != Rejected || !errors.Is(err, errPlaintextAgainstTLS) {
		t.Error(err)
	}
}

func TestProbesCauseNoFailedHandshake(t *testing.T) {
	for _, auth := range []tls.ClientAuthType{tls.NoClientCert, tls.RequireAnyClientCert} {
		s := newTLSNode(t, auth)
		if err := s.client(t, "broker.example", Probing(ProtocolSSL)).Probe(t.Context()); err != nil {
			t.Fatalf("%v: %v", auth, err)
		}
		if err := <-s.handshakes; (err == nil) != (auth == tls.NoClientCert) || err != nil && err.Error() != "EOF" {
			t.Errorf("%v: the listener's handshake ended with %v", auth, err)
		}
	}
}

package network

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/wake"
)

// slowSigner makes every signature of a listener take time, and counts them.
type slowSigner struct {
	pki
	signatures atomic.Int32
}

func newSlowSigner(t *testing.T, sign func()) *slowSigner {
	p := &slowSigner{pki: newPKI(t)}
	certificate := p.server.Certificates[0]
	p.server.Certificates, p.server.SessionTicketsDisabled = nil, true
	p.server.CurvePreferences = []tls.CurveID{tls.CurveP384}
	p.server.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		p.signatures.Add(1)
		sign()
		return &certificate, nil
	}
	return p
}

func clientAddress(i int) string { return fmt.Sprintf("10.0.%d.%d", i/250, 1+i%250) }

func mustHandshake(t *testing.T, nc net.Conn) {
	t.Helper()
	if secured, ok := nc.(*tls.Conn); ok {
		if err := secured.HandshakeContext(t.Context()); err != nil {
			t.Errorf("a handshake failed: %v", err)
		}
	}
}

// More clients than the limit connect at once, between peers that stay silent, stall or trickle. No client may lose its
// connection, though its turn comes long after stalledAfter.
func TestRushBesideStalledPeers(t *testing.T) {
	const clients, limit = 4 * crowd, 2 * crowd
	for _, protocol := range []Protocol{SSL, SASLPlaintext, SASLSSL} {
		t.Run(protocol.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newSlowSigner(t, func() { <-time.After(100 * time.Millisecond) })
				security := map[Protocol]Security{
					SSL: p.secure(Security{}), SASLPlaintext: saslSecurity(), SASLSSL: p.secure(saslSecurity()),
				}[protocol]
				o := securedOptions(t, security, new(logs))
				o.MaxHalfOpen, o.LoginTimeout, o.IdleTimeout, o.WriteTimeout = limit, time.Hour, 0, time.Hour
				s := startPipeServer(t, o)
				opening, _ := encodeStep("handshake 1 PLAIN")
				if security.TLS != nil {
					opening = clientHello(t)
				}
				began := time.Now()
				var peers sync.WaitGroup
				for i := range clients {
					s.connectFrom(clientAddress(clients + i))
					stalling := s.connectFrom(clientAddress(2*clients + i))
					write(t, stalling, opening[:1])
					peers.Go(func() { stall(stalling, opening[1:], security.TLS == nil && i%2 == 0) })
					nc := s.connectFrom(clientAddress(i))
					if security.TLS != nil {
						nc = p.client(nc, nil)
					}
					peers.Go(func() { logInSlowly(t, nc, len(security.Mechanisms) > 0) })
					synctest.Wait()
					if n := s.HalfOpen(); n > limit {
						t.Fatalf("%d logins are unfinished", n)
					}
				}
				peers.Wait()
				if n := s.stats.Authenticated.Load(); n != clients || time.Since(began) > 5*time.Minute {
					t.Errorf("%d of %d clients logged in within %v", n, clients, time.Since(began))
				}
			})
		})
	}
}

// stall sends the opening of a login and no further message. With trickle it sends some bytes of one.
func stall(nc net.Conn, opening []byte, trickle bool) {
	go io.Copy(io.Discard, nc) // it ends when the server closes the connection
	if _, err := nc.Write(opening); err != nil || !trickle {
		return
	}
	for _, b := range request(36, 1, 1, 100)[:20] {
		<-time.After(stalledAfter / 4)
		if _, err := nc.Write([]byte{b}); err != nil {
			return
		}
	}
}

// logInSlowly logs in like a client with long round trips.
func logInSlowly(t *testing.T, nc net.Conn, withSASL bool) {
	mustHandshake(t, nc)
	steps := []string{"metadata 1"}
	if withSASL {
		steps = []string{"handshake 1 PLAIN", "authenticate 2 alice", "metadata 1"}
	}
	for _, step := range steps {
		if got := perform(nc, step); got == "closed" {
			t.Errorf("a client was closed at %q", step)
			return
		}
		<-time.After(stalledAfter / 4)
	}
}

func TestLoginThatTricklesGivesWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startPipeServer(t, securedOptions(t, saslSecurity(), new(logs)))
		trickling := s.connectFrom("192.0.2.1")
		for range 4 {
			expect(t, trickling, "versions 99", "")
			if s.closeStalled([]string{listenerName}, netip.Addr{}) {
				t.Fatal("a login was closed early")
			}
			<-time.After(stalledAfter / 4)
		}
		prompt := s.connectFrom("192.0.2.2")
		expect(t, prompt, "handshake 1 PLAIN", handshakeOK)
		expect(t, trickling, "versions 99", "")
		if !s.closeStalled([]string{listenerName}, netip.Addr{}) {
			t.Fatal("no login was closed")
		}
		wantClosed(t, trickling)
		expect(t, prompt, "authenticate 2 alice", "NONE")
	})
}

func TestOrderOfHandshakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newHandshakeQueue(0)
		q.countNode(netip.MustParseAddr("192.0.2.9"), 1)
		var order []string
		wait := func(ctx context.Context, name, address string, begun bool) {
			go func() {
				if q.acquire(ctx, &turn{address: netip.MustParseAddr(address)}, begun) == nil {
					order = append(order, name)
					q.release()
				}
			}()
			synctest.Wait()
		}
		wait(t.Context(), "node", "192.0.2.9", false)
		wait(t.Context(), "begun first", "192.0.2.1", true)
		for range crowd {
			wait(t.Context(), "many", "192.0.2.2", false)
		}
		wait(t.Context(), "older", "192.0.2.3", false)
		wait(t.Context(), "newer", "192.0.2.4", false)
		wait(t.Context(), "too many", "192.0.2.2", false)
		wait(t.Context(), "begun second", "192.0.2.2", true)
		impatient, giveUp := context.WithCancel(t.Context())
		wait(impatient, "gone", "192.0.2.5", false)
		giveUp()
		synctest.Wait()
		q.release()
		synctest.Wait()
		want := []string{"begun first", "begun second", "node", "newer", "older", "many", "too many"}
		if got := slices.Compact(order); !slices.Equal(got, want) || q.free != 1 || len(q.waiters) != 0 {
			t.Errorf("order %q, %d free slots, waiters %v", got, q.free, q.waiters)
		}
	})
}

// Each lost slot would be lost permanently, until no TLS login could compute.
func TestSlotGrantedToAClientThatLeftIsPassedOn(t *testing.T) {
	q := newHandshakeQueue(0)
	var next, leaving turn
	q.takeOrEnqueue(&next, false)
	q.takeOrEnqueue(&leaving, false)
	q.release()
	if !wake.IsClosed(leaving.granted) || wake.IsClosed(next.granted) {
		t.Fatal("the slot did not go to the newest handshake alone")
	}
	q.withdraw(&leaving)
	if !wake.IsClosed(next.granted) {
		t.Fatal("the slot was not passed on")
	}
	q.withdraw(&next)
	if q.free != 1 {
		t.Errorf("%d slots are free, want 1", q.free)
	}
}

// Clients arrive four times as fast as they can be served. The node's probe comes in the middle.
func TestProbePassesARush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const signature = time.Second
		p := newSlowSigner(t, func() { <-time.After(signature) })
		s := startPipeServer(t, securedOptions(t, p.secure(Security{}), new(logs)))
		node := p.client(s.connectFrom("192.0.2.9"), nil)
		write(t, node, withClientID(metadata(1), followerClientID))
		wantAnswers(t, node, 1)
		hello := clientHello(t)
		rush := func(first, count int) {
			for i := range count {
				go stall(s.connectFrom(clientAddress(first+i)), hello, false)
				<-time.After(signature / 4)
			}
		}
		rush(0, 10)
		probe, done := p.client(s.connectFrom("192.0.2.9"), nil), make(chan time.Duration, 1)
		go func() {
			began := time.Now()
			mustHandshake(t, probe)
			done <- time.Since(began)
		}()
		rush(10, 20)
		if took := <-done; took > 3*signature {
			t.Errorf("the probe waited for %d signatures", took/signature)
		}
		stop(t, s.Server)
		if left := s.listener.handshakes.nodes; len(left) != 0 {
			t.Errorf("connections of nodes are still counted: %v", left)
		}
	})
}

func TestNothingIsSignedForClientsThatHaveLeft(t *testing.T) {
	t.Parallel()
	p := newSlowSigner(t, func() {})
	s, err := New(securedOptions(t, p.secure(Security{}), new(logs)))
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Listen(); err != nil {
		t.Fatal(err)
	}
	hello := clientHello(t)
	for range crowd {
		nc := dial(t, s)
		write(t, nc, hello)
		if err := nc.Close(); err != nil {
			t.Fatal(err)
		}
	}
	s.Start()
	mustHandshake(t, p.client(dial(t, s), nil))
	stop(t, s)
	if n := p.signatures.Load(); n != 1 {
		t.Errorf("%d signatures for one client", n)
	}
}

func TestUnfinishedLoginsDoNotDisplaceIdleClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := securedOptions(t, saslSecurity(), new(logs))
		o.Limits.MaxConnections = crowd + 1
		s := startPipeServer(t, o)
		established := s.arrive()
		logIn(t, established)
		<-time.After(idleAfter)
		for range crowd {
			expect(t, s.arrive(), "handshake 1 PLAIN", handshakeOK)
		}
		logIn(t, s.arrive())
		expect(t, established, "metadata 1", servedOK)
	})
}

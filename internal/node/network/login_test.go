package network

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/principal"
	"weir/internal/common/security/sasl"
	"weir/internal/node/quota"
)

func TestOnlyApiVersionsPassesBeforeLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startPipeServer(t, securedOptions(t, saslSecurity(), new(logs)))
		for api := range wire.APIs() {
			if key := kmsg.Key(api.Key); key == kmsg.ApiVersions || key == kmsg.SASLHandshake || key == kmsg.SASLAuthenticate {
				continue
			}
			for _, before := range []string{"", "versions 3", "handshake 0 PLAIN", "handshake 1 PLAIN"} {
				nc := s.connect()
				if before != "" {
					expect(t, nc, before, "NONE")
				}
				write(t, nc, request(api.Key, api.Versions.Max, 1, 20))
				wantClosed(t, nc)
			}
		}
	})
}

func TestSessionLifetime(t *testing.T) {
	perMechanism := map[string]time.Duration{"X": time.Minute}
	for _, tc := range []struct {
		name     string
		security Security
		validFor time.Duration
		want     string
	}{
		{"credential only", Security{}, time.Minute, "60000"},
		{"credential ends first", Security{MaxSession: time.Hour}, time.Minute, "60000"},
		{"setting ends first", Security{MaxSession: time.Second}, time.Minute, "1000"},
		{"setting of the mechanism", Security{MaxSession: time.Second, MechanismSessions: perMechanism}, time.Hour, "60000"},
		{"credential has ended", Security{}, -time.Second, "0"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tc.security.Mechanisms = []sasl.Mechanism{fakeMechanism{"X", func([]byte) (sasl.Result, error) {
					return sasl.Result{Done: true, Principal: principal.User("a"), Expires: time.Now().Add(tc.validFor)}, nil
				}}}
				s := startPipeServer(t, securedOptions(t, tc.security, new(logs)))
				nc := s.connect()
				expect(t, nc, "handshake 1 X", "NONE")
				if got := perform(nc, "authenticate 1 a"); got != `NONE "" token "" lifetime `+tc.want {
					t.Fatal(got)
				}
				expect(t, nc, "sleep "+tc.want, "done")
				if tc.validFor > 0 {
					expect(t, nc, "metadata 1", servedOK)
					expect(t, nc, "sleep 1", "done")
				}
				expect(t, nc, "metadata 1", "closed")
				if n := s.stats.ExpiredSessions.Load(); n != 1 {
					t.Errorf("%d expired sessions", n)
				}
			})
		})
	}
}

func TestConnectionEndsWithItsOwnMechanism(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plain, endPlain := context.WithCancel(t.Context())
		other, endOther := context.WithCancel(t.Context())
		security := saslSecurity()
		security.MechanismGrants = map[string]context.Context{"PLAIN": plain, "SCRAM-SHA-256": other}
		nc := startPipeServer(t, securedOptions(t, security, new(logs))).connect()
		logIn(t, nc)
		endOther()
		synctest.Wait()
		expect(t, nc, "metadata 1", servedOK)
		endPlain()
		wantClosed(t, nc)
	})
}

func TestFailedLoginIsDelayedAndHidesItsReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		security := saslSecurity()
		security.FailureDelay = time.Second
		var l logs
		s := startPipeServer(t, securedOptions(t, security, &l))
		const attempts = 3 * logBurst
		begin := time.Now()
		done := make(chan string)
		for range attempts {
			nc := s.connect()
			expect(t, nc, "handshake 1 SCRAM-SHA-256", handshakeOK)
			go func() { done <- perform(nc, "authenticate 2 alice") }()
		}
		const want = `SASL_AUTHENTICATION_FAILED "Authentication failed during authentication due to invalid credentials ` +
			`with SASL mechanism SCRAM-SHA-256" token "" lifetime 0`
		for range attempts {
			if got := <-done; got != want || time.Since(begin) != time.Second {
				t.Errorf("after %v: %s", time.Since(begin), got)
			}
		}
		if n := s.stats.FailedAuthentications.Load(); n != attempts || l.lines("not a SCRAM message") != logBurst {
			t.Errorf("%d failures, and the log is:\n%s", n, &l)
		}
	})
}

func TestReauthenticationWaitsForOwedResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		committed := make(chan struct{})
		o := options(func(_ context.Context, _ *Conn, h wire.Header, _ []byte) wire.Response {
			return wire.Pending{Done: committed, Finish: func() wire.Response { return ok(h) }}
		}, new(logs))
		o.Listeners[0].Security = saslSecurity()
		o.Listeners[0].Security.MaxSession = time.Minute
		s := startPipeServer(t, o)
		nc := s.connect()
		logIn(t, nc)
		handshake, _ := encodeStep("handshake 1 PLAIN")
		write(t, nc, produce(7), produce(8), handshake)
		synctest.Wait()
		close(committed)
		wantAnswers(t, nc, 7, 8, 1)
		expect(t, nc, "authenticate 2 alice", "NONE")
		write(t, nc, produce(9))
		wantAnswers(t, nc, 9)

		expect(t, nc, "sleep 1000", "done")
		expect(t, nc, "handshake 1 PLAIN", handshakeOK)
		expect(t, nc, "authenticate 2 bob", "SASL_AUTHENTICATION_FAILED")
		if st := &s.stats; st.Authenticated.Load() != 1 || st.Reauthenticated.Load() != 1 || st.FailedReauthentications.Load() != 1 {
			t.Error("the logins were not counted")
		}
	})
}

func TestProbesAreNotLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPKI(t)
		var l logs
		for _, security := range []Security{saslSecurity(), p.secure(Security{}), p.secure(saslSecurity())} {
			s := startPipeServer(t, securedOptions(t, security, &l))
			s.connect().Close()
			silent := s.connect()
			nc := s.connect()
			if security.TLS != nil {
				abandoned := s.connect()
				write(t, abandoned, clientHello(t))
				abandoned.Close()
				nc = p.client(nc, nil)
			}
			expect(t, nc, "versions 2", "NONE")
			nc.Close()
			wantClosed(t, silent)
			synctest.Wait()
			if l.String() != "" || s.stats.FailedAuthentications.Load() != 0 {
				t.Fatalf("%s: the log is:\n%s", security.Protocol(), &l)
			}
		}
	})
}

func TestSlowLoginIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l logs
		s := startPipeServer(t, securedOptions(t, saslSecurity(), &l))
		good, slow := s.connect(), s.connect()
		begin := time.Now()
		logIn(t, good)
		expect(t, slow, "handshake 1 PLAIN", handshakeOK)
		if err := slow.SetDeadline(time.Time{}); err != nil {
			t.Fatal(err)
		}
		go func() {
			for _, b := range request(36, 1, 1, 100) {
				if _, err := slow.Write([]byte{b}); err != nil {
					return
				}
				<-time.After(700 * time.Millisecond)
			}
		}()
		wantClosed(t, slow)
		if took := time.Since(begin); took != defaultLoginTimeout {
			t.Errorf("closed after %v", took)
		}
		expect(t, good, "sleep 1000", "done")
		expect(t, good, "metadata 1", servedOK)
		if l.lines("not completed in time") != 1 || s.HalfOpen() != 0 {
			t.Errorf("%d half-open, and the log is:\n%s", s.HalfOpen(), &l)
		}
	})
}

func TestLargeLoginsHaveTheirOwnBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startPipeServer(t, securedOptions(t, saslSecurity(), new(logs)))
		for range 2 * loginBudget / defaultMaxSASLBytes {
			write(t, s.connect(), append(binary.BigEndian.AppendUint32(nil, defaultMaxSASLBytes), make([]byte, inBufferLen-sizePrefix)...))
		}
		synctest.Wait()
		shared, own := s.stats.BudgetUsed.Load(), s.loginPool.stats.BudgetUsed.Load()
		if shared != 0 || own == 0 || own > loginBudget+defaultMaxSASLBytes {
			t.Errorf("%d bytes of the shared budget and %d of the logins' are used", shared, own)
		}
		begin := time.Now()
		logIn(t, s.connect())
		if time.Since(begin) != 0 {
			t.Error("an ordinary login had to wait")
		}
	})
}

// addressedConn is a pipe with a peer address.
type addressedConn struct {
	net.Conn
	peer string
}

func (c addressedConn) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(c.peer), 1))
}

func TestHalfOpenLimitDropsOldestOfCrowdedAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := securedOptions(t, saslSecurity(), new(logs))
		o.MaxHalfOpen = 2 * crowd
		s := startPipeServer(t, o)
		from := s.connectFrom
		bystander := from("192.0.2.1")
		var stalled []net.Conn
		for range 10 * crowd {
			stalled = append(stalled, from("192.0.2.2"))
		}
		if n := s.HalfOpen(); n != o.MaxHalfOpen {
			t.Errorf("%d half-open connections", n)
		}
		expect(t, stalled[0], "versions 2", "closed")
		expect(t, stalled[len(stalled)-1], "versions 2", "NONE")
		logIn(t, bystander)
		logIn(t, from("192.0.2.2"))
		for i := range 2 * o.MaxHalfOpen {
			from(netip.AddrFrom4([4]byte{198, 51, 100, byte(i)}).String())
		}
		if n := s.HalfOpen(); n != o.MaxHalfOpen {
			t.Errorf("%d half-open connections from many addresses", n)
		}
		expect(t, bystander, "metadata 1", servedOK)
	})
}

func TestHalfOpenConnectionsYieldUnderMaxConnections(t *testing.T) {
	for _, scope := range []string{"listener", "server"} {
		o := securedOptions(t, saslSecurity(), new(logs))
		o.LoginTimeout = 10 * time.Minute
		if scope == "listener" {
			o.Listeners[0].MaxConnections = 2 * crowd
		} else {
			o.Limits.MaxConnections = 2 * crowd
		}
		s := start(t, o)
		first := dial(t, s)
		logIn(t, first)
		for range 4 * crowd {
			dial(t, s)
		}
		logIn(t, dial(t, s))
		expect(t, first, "metadata 1", servedOK)
	}
}

// Apache Kafka, at a quota of 2, accepts 20 connections at once, holds the next for half a second and closes it.
func TestIPRateAsKafka(t *testing.T) {
	r := ipRates{window: quota.Window{Samples: 11, SampleMs: 1000}}
	now, ip := time.Unix(1e9, 0), netip.MustParseAddr("192.0.2.1")
	for i := range 20 {
		if _, ok := r.take(ip, 2, now); !ok {
			t.Fatalf("connection %d was refused", i)
		}
	}
	if delay, ok := r.take(ip, 2, now); ok || delay != time.Second/2 {
		t.Errorf("beyond the quota: %v, %v", delay, ok)
	}
	if _, ok := r.take(ip, 2, now.Add(time.Second/2)); !ok {
		t.Error("refused after the throttle time")
	}
	if _, ok := r.take(ip.Next(), 2, now.Add(time.Minute)); !ok || len(r.rates) != 1 {
		t.Errorf("another address: %v, with %d addresses remembered", ok, len(r.rates))
	}
	if delay, ok := r.take(ip, 0, now); ok || delay != time.Second {
		t.Errorf("at a quota of 0: %v, %v", delay, ok)
	}
}

func TestConnectionBeyondIPRateIsClosed(t *testing.T) {
	var l logs
	o := options(echo, &l)
	o.ConnectionRate = func(ip netip.Addr) (float64, bool) { return 0.001, ip.IsLoopback() }
	s := start(t, o)
	first := dial(t, s)
	expect(t, first, "versions 2", "NONE")
	expect(t, dial(t, s), "versions 2", "closed")
	expect(t, first, "versions 2", "NONE")
	if s.stats.RefusedRate.Load() != 1 || l.lines("connection_creation_rate") != 1 {
		t.Errorf("the log is:\n%s", &l)
	}
}

// feed sends bytes on a new connection and checks that it ends and leaves nothing behind.
func (s pipeServer) feed(t *testing.T, sent []byte) {
	client, server := net.Pipe()
	defer client.Close()
	s.adopt(scriptedConn{server, bytes.NewReader(sent)})
	if _, err := io.Copy(io.Discard, client); err != nil && !errors.Is(err, io.ErrClosedPipe) {
		t.Fatal(err)
	}
	s.serving.Wait()
	memory := s.stats.BudgetUsed.Load() + s.loginPool.stats.BudgetUsed.Load()
	if memory != 0 || s.HalfOpen() != 0 || s.listener.handshakes.free != 1 {
		t.Fatal("the connection left memory or a slot taken")
	}
}

// scriptedConn reads fixed bytes, and then the end of the stream.
type scriptedConn struct {
	net.Conn
	script io.Reader
}

func (c scriptedConn) Read(b []byte) (int, error) { return c.script.Read(b) }

func FuzzSASLLogin(f *testing.F) {
	for _, steps := range [][]string{
		{"versions 3", "handshake 1 PLAIN", "authenticate 2 alice", "metadata 1", "handshake 1 PLAIN", "authenticate 1 bob"},
		{"handshake 0 PLAIN", "raw alice", "metadata 1"},
		{"handshake 1 PLAIN", "authenticate 0 wrong", "metadata 1"},
		{"versions 99", "handshake 1 SCRAM-SHA-256", "versions 3"},
		{"oversized"},
	} {
		var sent []byte
		for _, step := range steps {
			b, _ := encodeStep(step)
			sent = append(sent, b...)
		}
		f.Add(sent)
	}
	var served bool
	o := options(func(_ context.Context, _ *Conn, h wire.Header, _ []byte) wire.Response {
		served = served || h.Key != int16(kmsg.ApiVersions)
		return ok(wire.Header{Key: int16(kmsg.ApiVersions)})
	}, new(logs))
	o.Listeners[0].Security = saslSecurity()
	o.Listeners[0].Security.MaxSession = time.Hour
	s := startPipeServer(f, o)
	f.Fuzz(func(t *testing.T, sent []byte) {
		served = false
		s.feed(t, sent)
		if served && !bytes.Contains(sent, plainToken("alice")) && !bytes.Contains(sent, plainToken("bob")) {
			t.Fatal("a request was served without a password")
		}
	})
}

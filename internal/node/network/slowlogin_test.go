package network

import (
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/security/sasl"
)

// startFullListener returns a server whose places are taken by idle connections of one address, and by one login from
// elsewhere that has waited long for its credential.
func startFullListener(t *testing.T, idle int, servesNodes bool) (s pipeServer, slow net.Conn) {
	o := securedOptions(t, saslSecurity(), new(logs))
	o.Limits.MaxConnections, o.ServesNodes = idle+1, func(string) bool { return servesNodes }
	s = startPipeServer(t, o)
	for range idle {
		logIn(t, s.connectFrom("192.0.2.1"))
	}
	slow = s.connectFrom("192.0.2.2")
	expect(t, slow, "handshake 1 PLAIN", handshakeOK)
	<-time.After(2 * stalledAfter)
	return s, slow
}

func TestLeakedConnectionsGiveWayBeforeASlowLogin(t *testing.T) {
	for _, servesNodes := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s, slow := startFullListener(t, 2*crowd, servesNodes)
			for range 10 {
				logIn(t, s.arrive())
			}
			expect(t, slow, "authenticate 2 alice", "NONE")
			if n := s.stats.Evicted.Load(); n != 10 {
				t.Errorf("%d connections were closed for 10 new ones", n)
			}
		})
	}
}

func TestASlowLoginGivesWayBeforeAFewIdleConnections(t *testing.T) {
	for _, servesNodes := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s, slow := startFullListener(t, crowd-1, servesNodes)
			logIn(t, s.arrive())
			wantClosed(t, slow)
			if n := s.stats.Evicted.Load(); n != 0 {
				t.Errorf("%d connections were closed", n)
			}
		})
	}
}

func TestAFloodOfLoginsClosesFewIdleConnectionsAndNoneInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := securedOptions(t, saslSecurity(), new(logs))
		o.Limits.MaxConnections, o.LoginTimeout, o.IdleTimeout = 4*crowd, time.Hour, 0
		s := startPipeServer(t, o)
		var established []net.Conn
		for range o.Limits.MaxConnections {
			nc := s.connectFrom("192.0.2.1")
			logIn(t, nc)
			established = append(established, nc)
		}
		<-time.After(idleAfter)
		for range 4 * crowd {
			for _, working := range established[:4] {
				expect(t, working, "metadata 1", servedOK)
			}
			expect(t, s.arrive(), "handshake 1 PLAIN", handshakeOK)
			<-time.After(unusedAfter / 2)
		}
		if n := s.stats.Evicted.Load(); n > crowd {
			t.Errorf("%d established connections were closed", n)
		}
	})
}

func TestTheNodesOwnWaitDoesNotStallALogin(t *testing.T) {
	for handshake, step := range map[string]string{"1": "authenticate 2 alice", "0": "raw alice"} {
		synctest.Test(t, func(t *testing.T) {
			waitForKeys := func([]byte) (sasl.Result, error) {
				<-time.After(2 * stalledAfter)
				return sasl.Result{Reply: []byte("more")}, nil
			}
			security := Security{Mechanisms: []sasl.Mechanism{fakeMechanism{"PLAIN", waitForKeys}}}
			s := startPipeServer(t, securedOptions(t, security, new(logs)))
			isStalled := func() bool { return s.closeStalled([]string{listenerName}, netip.Addr{}) }
			nc := s.connectFrom("192.0.2.1")
			expect(t, nc, "handshake "+handshake+" PLAIN", "NONE")
			frame, _ := encodeStep(step)
			write(t, nc, frame)
			<-time.After(stalledAfter + time.Second)
			if isStalled() {
				t.Fatal("a login was closed while it waited for the node")
			}
			readAnswer(t, nc)
			<-time.After(stalledAfter / 2)
			if isStalled() {
				t.Fatal("the wait for the node was counted against the peer")
			}
			<-time.After(stalledAfter / 2)
			if !isStalled() {
				t.Error("the peer's own wait was not counted")
			}
		})
	}
}

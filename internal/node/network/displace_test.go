package network

import (
	"context"
	"encoding/binary"
	"log/slog"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/limit"
	"weir/internal/common/protocol/wire"
)

func TestLeakedConnectionsGiveWay(t *testing.T) {
	t.Parallel()
	var l logs
	o := options(echo, &l)
	o.MaxSockets = 2 * crowd
	o.Usage = limit.NewSet(time.Now, slog.New(slog.NewTextHandler(&l, nil))).Register(limit.Spec{Name: "client_connections"})
	s := start(t, o)
	for range o.MaxSockets + 10 {
		dial(t, s)
	}
	bystander := dial(t, s)
	write(t, bystander, metadata(1))
	wantAnswers(t, bystander, 1)
	if l.lines(`limit=client_connections used=64 max=64 times=1 client="127.0.0.1 on PLAINTEXT" holders="127.0.0.1 (64)"`) != 1 {
		t.Errorf("log: %s", &l)
	}
	if used := o.Usage.Status().Used; used > int64(o.MaxSockets) {
		t.Errorf("%d connections are open", used)
	}
}

// The clients are too few to be a crowd, and all of them wait in a long poll.
func TestNodesGetIntoAListenerFullOfBusyClients(t *testing.T) {
	t.Parallel()
	parked := make(chan struct{})
	o := options(func(ctx context.Context, _ *Conn, h wire.Header, _ []byte) wire.Response {
		if h.Key == 1 {
			parked <- struct{}{}
			<-ctx.Done()
		}
		return ok(h)
	}, new(logs))
	o.Limits.MaxConnections, o.ServesNodes = 4, func(string) bool { return true }
	s := start(t, o)
	fromNode := withClientID(metadata(1), followerClientID)
	ask := func(nc net.Conn) {
		t.Helper()
		write(t, nc, fromNode)
		wantAnswers(t, nc, 1)
	}
	idleNode := dial(t, s)
	ask(idleNode)
	for range 3 {
		write(t, dial(t, s), fetch(1))
		<-parked
	}
	// The clients that wait are more than the overflow holds, and none of them may displace another.
	for range 3 * s.overflowPlaces() {
		write(t, dial(t, s), metadata(1))
	}
	probe := dial(t, s)
	write(t, probe, withClientID(request(18, 2, 1, 0), followerClientID))
	wantAnswers(t, probe, 1)
	if n := s.stats.Evicted.Load(); n != 0 {
		t.Errorf("%d connections were closed for clients and a probe", n)
	}
	ask(dial(t, s))
	ask(idleNode)
	if n := s.stats.Evicted.Load(); n != 1 {
		t.Errorf("%d connections were closed for one node", n)
	}
}

// arrive is the accept loop's work for a pipe. It does not wait for the admission.
func (s pipeServer) arrive() net.Conn {
	client, server := net.Pipe()
	go func() {
		if admitted, err := s.awaitPlace(s.ctx, s.listener, addrOf(server.RemoteAddr()), true); err == nil {
			s.stats.Accepted.Add(1)
			s.serve(s.listener, server, admitted)
		}
	}()
	synctest.Wait()
	return client
}

func TestFullListenerClosesOnlyIdleConnections(t *testing.T) {
	for _, servesNodes := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			o := options(echo, new(logs))
			o.Limits.MaxConnections, o.ServesNodes = crowd, func(string) bool { return servesNodes }
			s := startPipeServer(t, o)
			var members []net.Conn
			for range crowd {
				members = append(members, s.arrive())
			}
			heartbeat := func(members []net.Conn) {
				for _, nc := range members {
					write(t, nc, fetch(1))
					wantAnswers(t, nc, 1)
				}
			}
			heartbeat(members)
			newcomer, served := s.arrive(), make(chan struct{})
			go func() {
				heartbeat([]net.Conn{newcomer})
				close(served)
			}()
			for range 12 {
				<-time.After(5 * time.Second)
				heartbeat(members)
			}
			if n := s.stats.API(1).Requests.Load(); n != 13*crowd {
				t.Errorf("%d requests were served, so the new client did not wait", n)
			}
			<-time.After(5 * time.Second)
			heartbeat(members[1:])
			<-served
			wantClosed(t, members[0])
			heartbeat(members[1:])
		})
	}
}

func TestOverflowAdmitsOnlyNodesThatLogIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := securedOptions(t, saslSecurity(), new(logs))
		o.Limits.MaxConnections, o.ServesNodes = 1, func(string) bool { return true }
		s := startPipeServer(t, o)
		established := s.arrive()
		logIn(t, established)
		write(t, established, fetch(1))
		wantAnswers(t, established, 1)
		for range s.overflowPlaces() {
			s.arrive() // silent
		}
		node := s.arrive()
		for _, step := range []string{"handshake 1 PLAIN", "authenticate 2 alice", "metadata 1"} {
			if n := s.stats.Evicted.Load(); n != 0 {
				t.Fatalf("%d connections were closed before %q", n, step)
			}
			frame, _ := encodeStep(step)
			write(t, node, withClientID(frame, followerClientID))
			readAnswer(t, node)
		}
		wantClosed(t, established)
	})
}

func TestLoginThatLeavesTheOverflowCountsAsUnfinished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := securedOptions(t, saslSecurity(), new(logs))
		o.Limits.MaxConnections, o.ServesNodes = 1, func(string) bool { return true }
		s := startPipeServer(t, o)
		established := s.arrive()
		logIn(t, established)
		waiting := s.arrive()
		synctest.Wait()
		if n := s.HalfOpen(); n != 0 {
			t.Fatalf("%d logins count while the only one is in the overflow", n)
		}
		established.Close()
		expect(t, waiting, "handshake 1 PLAIN", handshakeOK)
		if n := s.HalfOpen(); n != 1 {
			t.Errorf("%d unfinished logins count, want 1", n)
		}
	})
}

func TestSocketsBoundTheInterBrokerListener(t *testing.T) {
	a, err := newAdmission(&Options{Listeners: []Listener{{Name: "CLIENTS"}, {Name: "INTERNAL"}}, InterBroker: "INTERNAL", MaxSockets: 1})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := a.admit(t.Context(), "INTERNAL", client); err != nil || len(a.blockers("INTERNAL", client)) == 0 {
		t.Errorf("there is room beyond the sockets; error %v", err)
	}
}

func TestOrderOfDisplacement(t *testing.T) {
	want := []occupant{
		{loggingIn: true, siblings: 1, inUse: true, lastActive: 11},
		{dominant: true, siblings: 300, lastActive: 9},
		{dominant: true, siblings: 300, served: true, lastActive: 1},
		{dominant: true, siblings: 300, served: true, inUse: true, lastActive: 2},
		{dominant: true, siblings: 300, inUse: true, lastActive: 10}, // just accepted
		{siblings: 4, served: true, lastActive: 5},
		{siblings: 1, served: true, lastActive: 1},
		{siblings: 50, served: true, inUse: true},
		{siblings: 60, served: true, inUse: true, writing: true},
		{dominant: true, siblings: 300, served: true, node: true},
	}
	got := slices.Clone(want)
	slices.Reverse(got)
	if slices.SortFunc(got, compareOccupants); !slices.Equal(got, want) {
		t.Errorf("order: %+v", got)
	}
}

func TestNodeClientIDs(t *testing.T) {
	broker, controller := &Server{o: Options{InterBroker: "INTERNAL"}}, &Server{}
	for id, want := range map[string]struct{ atBroker, atController bool }{
		"broker-2-fetcher-0": {true, true}, "raft-client-1": {true, true}, "node-1-detector": {true, true},
		"3": {false, true}, "": {}, "3rd-app": {}, "broker-app": {},
	} {
		if broker.isNodeClientID(id) != want.atBroker || controller.isNodeClientID(id) != want.atController {
			t.Errorf("%q: want %+v", id, want)
		}
	}
}

func TestNumberAsClientIDDisplacesOnlyAtAController(t *testing.T) {
	for interBroker, want := range map[string]int{listenerName: 0, "": 1} {
		synctest.Test(t, func(t *testing.T) {
			o := options(echo, new(logs))
			o.InterBroker = interBroker
			o.Limits.MaxConnections, o.ServesNodes = 1, func(string) bool { return true }
			s := startPipeServer(t, o)
			established := s.arrive()
			write(t, established, fetch(1))
			wantAnswers(t, established, 1)
			newcomer := s.arrive()
			defer newcomer.Close()
			write(t, newcomer, withClientID(metadata(1), "42"))
			synctest.Wait()
			if n := s.stats.Evicted.Load(); int(n) != want {
				t.Errorf("with the inter-broker listener %q, %d connections were closed", interBroker, n)
			}
		})
	}
}

const followerClientID = "broker-2-fetcher-0"

// withClientID returns a request with another client id.
func withClientID(frame []byte, id string) []byte {
	const idStart = 14
	idEnd := idStart + int(binary.BigEndian.Uint16(frame[idStart-2:]))
	out := slices.Concat(frame[:idStart], []byte(id), frame[idEnd:])
	binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	binary.BigEndian.PutUint16(out[idStart-2:], uint16(len(id)))
	return out
}

package network

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"slices"
	"testing"
	"time"

	"weir/internal/base/limit"
	"weir/internal/protocol/wire"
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
	fromNode := bytes.Replace(metadata(1), []byte("test"), []byte("1001"), 1)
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
	ask(dial(t, s))
	ask(idleNode)
}

func TestSocketsBoundTheInterBrokerListener(t *testing.T) {
	a, err := newAdmission(&Options{Listeners: []Listener{{Name: "CLIENTS"}, {Name: "INTERNAL"}}, InterBroker: "INTERNAL", MaxSockets: 1})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := a.admit("INTERNAL", client); err != nil || len(a.blockers("INTERNAL", client)) == 0 {
		t.Errorf("there is room beyond the sockets; error %v", err)
	}
}

func TestOrderOfDisplacement(t *testing.T) {
	want := []occupant{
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
	for id, want := range map[string]bool{
		"3": true, "broker-2-fetcher-0": true, "raft-client-1": true, "node-1-detector": true, "": false, "3rd-app": false, "broker-app": false,
	} {
		if nodeClientID.MatchString(id) != want {
			t.Errorf("%q: want %v", id, want)
		}
	}
}

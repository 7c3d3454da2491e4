package api

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/software"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/measure/capacity"
	"weir/internal/node/measure/traffic"
	"weir/internal/node/measure/traffic/meter"
	"weir/internal/node/metadata/footprint"
	"weir/internal/node/network"
)

func (r *securedRig) newRecorder() *meter.Recorder {
	return meter.New(meter.Options{FS: r.fs, Dir: "/", Clock: r.clock, Logger: slog.New(slog.DiscardHandler)})
}

// newUsedRig has a client that has written to both topics, and users who may all describe only topic t.
func newUsedRig(t *testing.T) (*securedRig, *meter.Recorder) {
	r := newSecuredRig(t)
	r.grants.allow("operator", "DESCRIBE TOPIC t", "DESCRIBE CLUSTER", "DESCRIBE_CONFIGS CLUSTER")
	r.grants.allow("lister", "DESCRIBE TOPIC t", "DESCRIBE CLUSTER")
	r.grants.allow("auditor", "DESCRIBE TOPIC t", "DESCRIBE_CONFIGS CLUSTER")
	recorder := r.newRecorder()
	m := recorder.Open("shop", "till", "192.0.2.1")
	m.Count(int16(kmsg.Produce), traffic.Counts{Requests: 1})
	m.CountTopic(traffic.Access{Topic: rigTopic, Write: true}, traffic.Transfer{Name: "t", Bytes: 1})
	m.CountTopic(traffic.Access{Topic: hiddenTopic, Write: true}, traffic.Transfer{Name: hiddenName, Bytes: 2})
	return r, recorder
}

func (r *securedRig) callForReport(user string) *Call {
	return r.callAs(user, &kmsg.DescribeConfigsRequest{Version: longValuesVersion})
}

func TestClientsAreNamedOnlyWithBothRightsOnTheCluster(t *testing.T) {
	r, recorder := newUsedRig(t)
	topic, _ := r.images.Image().Topic("t")
	for user, seesClients := range map[string]bool{"operator": true, "lister": false, "auditor": false} {
		report, err := r.callForReport(user).DescribeTraffic(recorder)
		isDenied := errors.Is(err, kerr.ClusterAuthorizationFailed)
		if isDenied == seesClients || (len(report.Rows) > 0) != seesClients {
			t.Errorf("%s got %d rows and the error %v", user, len(report.Rows), err)
		}
		writes := r.callForReport(user).DescribeTopicUse(recorder)(topic).(traffic.TopicUse).Writes
		if writes.Last == nil || (len(writes.Users) > 0) != seesClients {
			t.Errorf("%s got the writes %+v", user, writes)
		}
	}
}

func TestTrafficNamesOnlyVisibleTopics(t *testing.T) {
	r, recorder := newUsedRig(t)
	for user, want := range map[string]int{"root": 2, "operator": 1} {
		report, err := r.callForReport(user).DescribeTraffic(recorder)
		if err != nil || len(report.Rows) != 1 {
			t.Fatalf("%s got %+v and the error %v", user, report, err)
		}
		if len(report.Topics) != want || len(report.Rows[0].Topics) != want {
			t.Errorf("%s got the topics %v, and %v for the client", user, report.Topics, report.Rows[0].Topics)
		}
	}
}

func TestForecastNamesOnlyVisibleTopics(t *testing.T) {
	r, _ := newUsedRig(t)
	growing := []capacity.Growth{{Topic: hiddenName}, {Topic: "t"}}
	report := capacity.Report{Dirs: []capacity.Dir{{Forecast: capacity.Forecast{Growing: growing}}}}
	got := r.callForReport("operator").HideTopics(report).Dirs[0].Growing
	if !slices.Equal(got, growing[1:]) {
		t.Errorf("got %+v", got)
	}
}

// connUser is a network handler that passes on the connection and the header of a request.
type connUser func(*network.Conn, wire.Header)

func (use connUser) Handle(_ context.Context, conn *network.Conn, h wire.Header, _ []byte) wire.Response {
	use(conn, h)
	return wire.NoAnswer{}
}

// withMeteredCall sends one request to a server that counts traffic, and returns when use has seen it.
func (r *securedRig) withMeteredCall(user, clientID string, req kmsg.Request, use func(*Call)) {
	done := make(chan struct{})
	handler := connUser(func(conn *network.Conn, h wire.Header) {
		defer close(done)
		c := r.callAs(user, req)
		c.Conn, c.Header = conn, h
		use(c)
	})
	server, err := network.New(network.Options{
		Listeners: []network.Listener{{Name: "PLAINTEXT", Host: "127.0.0.1"}}, Traffic: r.newRecorder(),
		Handler: handler, Logger: slog.New(slog.DiscardHandler), Clock: r.clock, MaxRequestBytes: 1 << 20,
	})
	if err == nil {
		err = server.Listen()
	}
	if err != nil {
		r.Fatal(err)
	}
	server.Start()
	defer server.Shutdown(r.Context())
	conn, err := net.Dial("tcp", server.Addr("PLAINTEXT").String())
	if err != nil {
		r.Fatal(err)
	}
	defer conn.Close()
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID)).AppendRequest(nil, req, 1)
	if _, err := conn.Write(frame); err != nil {
		r.Fatal(err)
	}
	<-done
}

// A topic whose reader counts as passive looks unused, and may be deleted for that.
func TestOnlyNodesAndToolsThatLookReadPassively(t *testing.T) {
	const fetcher = "broker-2-fetcher-0"
	node := network.Software{Name: software.WeirName, Version: software.NodeVersion}
	tool := network.Software{Name: software.WeirName, Version: "0.1"}
	library := network.Software{Name: "kgo", Version: "1"}
	for name, c := range map[string]struct {
		user, clientID string
		software       network.Software
		want           traffic.Kind
		isPassive      bool
	}{
		"a node":                       {"root", fetcher, node, traffic.Node, true},
		"a node without its right":     {"guest", fetcher, node, traffic.Tool, true},
		"a mirror":                     {"root", "weir-mirror-east", node, traffic.Tool, false},
		"a backup":                     {"root", "weir-backup", node, traffic.Tool, true},
		"the console consumer":         {"root", "weir-console-consumer", tool, traffic.Tool, false},
		"a library with a node's id":   {user: "root", clientID: fetcher, software: library},
		"a library with a tool's name": {user: "root", clientID: "weir-backup", software: library},
	} {
		r := newSecuredRig(t)
		r.withMeteredCall(c.user, c.clientID, &kmsg.MetadataRequest{Version: 1}, func(call *Call) {
			call.Conn.SetSoftware(c.software)
			call.markTool()
			call.markNode(nil)
			if kind, isPassive := call.Conn.Kind(), call.readsPassively(); kind != c.want || isPassive != c.isPassive {
				t.Errorf("%s: got the kind %v, and passive: %t", name, kind, isPassive)
			}
		})
	}
}

func TestCreatorsAreNamedOnlyWithBothRightsOnTheCluster(t *testing.T) {
	r, _ := newUsedRig(t)
	report := footprint.Report{Nodes: make([]footprint.Node, 1), Creators: []footprint.Creator{{ClientID: "till"}}}
	for user, want := range map[string]int{"operator": 1, "auditor": 0} {
		if got := r.callForReport(user).HideCreators(report); len(got.Creators) != want || len(got.Nodes) != 1 {
			t.Errorf("%s got %+v", user, got)
		}
	}
}

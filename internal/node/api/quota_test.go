package api

import (
	"context"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/acl"
	"weir/internal/node/network"
	"weir/internal/node/quota"
	"weir/internal/node/quota/clients"
)

// quotaForAll gives every user a limit. A limit of n allows 10 n at once.
func quotaForAll(c clock.Clock, kind quota.Kind, limit float64) *clients.Quotas {
	window := quota.Window{Samples: 11, SampleMs: 1000}
	q, config := clients.New(c, window, window), new(clients.Config)
	config.Limits[kind] = new(quota.Limits)
	config.Limits[kind].Set(quota.Level{User: quota.Default}, quota.Client{}, limit)
	q.Configure(config)
	return q
}

func TestWithheldFetchLosesNoUpdate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 2, 1)
		quotas := quotaForAll(r.clock, quota.Fetch, 100)
		fetch := func(q fetchQuery) *wire.FetchResponse {
			c := r.call()
			c.quotas = quotas
			return r.fetcher().Handle(t.Context(), c, q.request()).(*wire.FetchResponse)
		}
		session := fetch(fetchQuery{inSession: true, order: all(2)}).SessionID
		c := r.call()
		c.quotas = quotas
		c.account(quota.Fetch).RecordBytes(2000)
		r.append(0)
		r.append(1)
		// Partition 1 has no records to return, only a new high watermark.
		res := fetch(fetchQuery{inSession: true, session: session, epoch: 1, order: []int32{1}, at: map[int32]int64{1: 1}})
		if res.ThrottleMillis == 0 || len(res.Topics) > 0 || res.SessionID != session {
			t.Fatalf("over the quota: %+v", res)
		}
		if full := fetch(fetchQuery{inSession: true, order: all(2)}); full.SessionID != 0 || r.sessions.Len() != 1 {
			t.Errorf("a withheld full fetch has opened session %d", full.SessionID)
		}
		time.Sleep(time.Duration(res.ThrottleMillis) * time.Millisecond)
		got := rows(fetch(fetchQuery{inSession: true, session: session, epoch: 2}))
		if first := got[0]; first.Size() == 0 || got[1].HighWatermark != 1 {
			t.Errorf("after the throttle time: %+v", got)
		}
	})
}

func TestWorkEndsAtTheFirstWait(t *testing.T) {
	c := clock.NewManual(time.Unix(1e9, 0))
	account := quotaForAll(c, quota.Request, 1).Account(quota.Request, quota.Client{User: "alice"})
	w := &workCharge{timer: network.StartWorkTimer(t.Context(), c), account: account}
	c.Advance(105 * time.Millisecond) // 1 % of 10.5 s
	_, cancel := context.WithTimeout(w.timer, time.Hour)
	defer cancel()
	c.Advance(time.Minute)
	if first, second := w.charge(), w.charge(); first != 500 || second != 0 {
		t.Errorf("throttled for %d ms, then for %d ms", first, second)
	}
}

// noClusterAction permits everything else.
type noClusterAction struct{ Authorizer }

func (noClusterAction) Permits(_ acl.Subject, op kmsg.ACLOperation, _ kmsg.ACLResourceType, _ string) bool {
	return op != kmsg.ACLOperationClusterAction
}

func TestOnlyAuthorizedNodesAreExempt(t *testing.T) {
	r := newRig(t, 1, 1)
	for name, c := range map[string]struct {
		key     kmsg.Key
		prepare func(*Call)
		exempt  bool
	}{
		"heartbeat":     {kmsg.BrokerHeartbeat, func(*Call) {}, true},
		"follower":      {kmsg.Fetch, func(c *Call) { c.fromFollower = true }, true},
		"consumer":      {kmsg.Fetch, func(*Call) {}, false},
		"verification":  {kmsg.AddPartitionsToTxn, func(c *Call) { c.Header.Version = 4 }, true},
		"producer":      {kmsg.AddPartitionsToTxn, func(c *Call) { c.Header.Version = 3 }, false},
		"node's probe":  {kmsg.ApiVersions, func(c *Call) { c.Conn.SetSoftware(network.Software{Name: "weir", Version: "4.3.1"}) }, true},
		"client's call": {kmsg.ApiVersions, func(*Call) {}, false},
	} {
		call := r.call()
		call.Header.Key = int16(c.key)
		c.prepare(call)
		if got := exemptFromRequestQuota(call, nil, wire.Message{}); got != c.exempt {
			t.Errorf("%s: exempt is %v", name, got)
		}
		if call.authorizer = (noClusterAction{}); exemptFromRequestQuota(call, nil, wire.Message{}) {
			t.Errorf("%s: exempt without ClusterAction", name)
		}
	}
}

// A produce that waits for its commit must hold back those behind it, and still report its throttle time.
func TestPendingProduceIsThrottled(t *testing.T) {
	r := newRig(t, 1, 1, 2)
	logger, frozen := slog.New(slog.DiscardHandler), clock.NewManual(time.Now())
	table := NewTable(logger, &Produce{Images: r.images, Replicas: r.replicas, Clock: frozen})
	table.quotas = quotaForAll(frozen, quota.Produce, 1)
	server, err := network.New(network.Options{
		Listeners: []network.Listener{{Name: "PLAINTEXT", Host: "127.0.0.1"}},
		Handler:   table, Logger: logger, Clock: frozen, MaxRequestBytes: 1 << 20,
	})
	if err == nil {
		err = server.Listen()
	}
	if err != nil {
		t.Fatal(err)
	}
	server.Start()
	defer func() {
		if err := server.Shutdown(context.Background()); err != nil {
			t.Error(err)
		}
	}()
	conn, err := net.Dial("tcp", server.Addr("PLAINTEXT").String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	req := produceRequest(-1, 0)
	frame := kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)
	if _, err := conn.Write(append(frame, frame...)); err != nil {
		t.Fatal(err)
	}
	for server.Stats().Pending.Load() == 0 {
		time.Sleep(time.Millisecond)
	}
	r.follow(0, 1)
	buf := make([]byte, 1024)
	n, err := conn.Read(buf)
	res := req.ResponseKind().(*kmsg.ProduceResponse)
	if err == nil {
		err = res.ReadFrom(buf[9:n]) // after the size and the header
	}
	if err != nil {
		t.Fatal(err)
	}
	if want := int32(len(frame)-5-10) * 1000; res.ThrottleMillis != want {
		t.Errorf("throttled for %d ms, want %d", res.ThrottleMillis, want)
	}
	if end := r.replica(0).Log().LogEnd(); end != 1 {
		t.Errorf("%d records are appended", end)
	}
}

func TestInSyncFollowersUseUpTheLeaderThrottle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, 1, 2)
		r.replica(0).SetThrottled(true, false)
		r.append(0)
		limit, f := &fakeThrottle{exceeded: true}, r.fetcher()
		f.Throttle = limit
		q := fetchQuery{order: all(1), wait: time.Minute, minBytes: int32(len(records1())) + 1}.request()
		q.ReplicaID = 2
		time.AfterFunc(time.Second, func() { r.append(0) }) // makes the fetch read the first batch again
		got := f.Handle(t.Context(), r.call(), q).(*wire.FetchResponse).Size()
		if want := int64(2 * len(records1())); got != want || limit.passed != want+responseHeaderBytes {
			t.Errorf("%d bytes sent and %d counted, want %d and a header", got, limit.passed, want)
		}
	})
}

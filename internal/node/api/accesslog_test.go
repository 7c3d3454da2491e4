package api

import (
	"log/slog"
	"strings"
	"testing"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/network/accesslog"
	"weir/internal/node/quota"
)

// watchAccess turns the access log on for a call. The result checks the line since its last call; "" means none.
func (r *rig) watchAccess(c *Call) (wantLine func(part string)) {
	lines := new(strings.Builder)
	c.accessLog = accesslog.New(slog.New(slog.NewTextHandler(lines, nil)), r.clock)
	c.accessLog.SetEnabled(true)
	return func(part string) {
		r.Helper()
		lines.Reset()
		c.accessLog.Flush(r.Context())
		if got := lines.String(); !strings.Contains(got, part) || strings.Count(got, "\n") != min(len(part), 1) {
			r.Errorf("got %q, want %q", got, part)
		}
	}
}

func TestOnlyPermittedAccessIsRecorded(t *testing.T) {
	r := newSecuredRig(t)
	r.node.Replicas = r.replicas
	table := r.node.BrokerTable()
	c := r.callAs("ana", produceRequest(1, 0))
	wantLine := r.watchAccess(c)
	writeAndRead := func() {
		table.serve(t.Context(), c, produceRequest(0, 0))
		r.fetcher().Handle(t.Context(), c, fetchQuery{order: all(1)}.request())
	}
	writeAndRead()
	wantLine("")
	r.grants.allow("ana", "WRITE TOPIC t")
	writeAndRead()
	wantLine("action=write topic=t principal=User:ana host=192.0.2.1")
	r.grants.allow("ana", "READ TOPIC t")
	writeAndRead()
	wantLine("action=read topic=t principal=User:ana host=192.0.2.1")
	writeAndRead()
	wantLine("")
}

func TestReadInASessionIsRecordedForEachConnection(t *testing.T) {
	r := newRig(t, 2, 1)
	c := r.call()
	wantLine := r.watchAccess(c)
	fetch := func(q fetchQuery) int32 {
		return r.fetcher().Handle(t.Context(), c, q.request()).(*wire.FetchResponse).SessionID
	}
	session := fetch(fetchQuery{inSession: true, order: all(2)})
	wantLine("")
	r.append(0)
	r.append(1)
	fetch(fetchQuery{inSession: true, session: session, epoch: 1})
	wantLine("action=read topic=t ")
	fetch(fetchQuery{inSession: true, session: session, epoch: 2})
	wantLine("")
	c.Conn = r.call().Conn
	fetch(fetchQuery{inSession: true, session: session, epoch: 3})
	wantLine("action=read topic=t ")
}

func TestReplicationAndWithheldRecordsAreNoReads(t *testing.T) {
	r := newRig(t, 1, 1)
	r.append(0)
	c := r.call()
	wantLine := r.watchAccess(c)
	req := fetchQuery{order: all(1)}.request()
	req.ReplicaID = 2
	if r.fetcher().Handle(t.Context(), c, req).(*wire.FetchResponse).Size() == 0 {
		t.Fatal("the follower got no records")
	}
	wantLine("")
	c.quotas = quotaForAll(r.clock, quota.Fetch, 100)
	c.account(quota.Fetch).RecordBytes(1 << 20)
	r.fetcher().Handle(t.Context(), c, fetchQuery{order: all(1)}.request())
	wantLine("")
}

func TestShareConsumersReadIsRecorded(t *testing.T) {
	shareTest(t, 1, 0, func(r *shareRig, a, _ *shareMember) {
		c := r.call()
		wantLine := r.watchAccess(c)
		fetch := func(partitions ...int32) {
			req := a.request(10, partitions...)
			c.Header = wire.Header{Key: req.Key(), Version: req.Version}
			r.table.serve(r.Context(), c, req)
		}
		fetch(0)
		wantLine("")
		r.append(0)
		fetch()
		wantLine("action=read topic=t share_group=g ")
		r.append(0)
		fetch()
		wantLine("")
	})
}

package api

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/network/prompt"
	"weir/internal/node/quota"
)

// failoverRig is broker 1 with one client's connection. Broker 2 runs at first.
type failoverRig struct {
	*rig
	client   *Call
	versions *ApiVersions
	prompts  Prompts
}

func newFailoverRig(t *testing.T) *failoverRig {
	r := &failoverRig{rig: newRig(t, 2, 1), prompts: Prompts{1, brokerConfigs(t, nil)}}
	r.client, r.versions = r.call(), &ApiVersions{Images: r.images, Clock: r.clock, Broker: &BrokerIdentity{"ours", 1}, KRaft: func() int16 { return 0 }}
	(&Node{Images: r.images, Clock: r.clock}).table(r.versions, []Handler{r.versions})
	r.setBroker(1, false, false)
	r.setBroker(2, false, false)
	return r
}

func (r *failoverRig) setBroker(id int32, fenced, shutDown bool) {
	b := records.NewRegisterBrokerRecord()
	b.BrokerID, b.Fenced, b.InControlledShutdown = id, fenced, shutDown
	b.EndPoints = slices.Grow(b.EndPoints, 1)[:1]
	b.EndPoints[0].Host, b.EndPoints[0].Port = fmt.Sprint("node", id), 9092
	r.change(records.Versioned{Record: &b, Version: 3})
}

func (r *failoverRig) connect(name, version, cluster string, node int32) error {
	req := &kmsg.ApiVersionsRequest{Version: 5, ClientSoftwareName: name, ClientSoftwareVersion: version, ClusterID: &cluster, NodeID: node}
	return kerr.ErrorForCode(r.versions.Handle(r.Context(), r.client, req).(wire.Message).Response.(*kmsg.ApiVersionsResponse).ErrorCode)
}

func (r *failoverRig) consume(q fetchQuery) *wire.FetchResponse {
	f, req := r.fetcher(), q.request()
	f.Prompts, req.Version = r.prompts, 16
	return f.Handle(r.Context(), r.client, req).(*wire.FetchResponse)
}

func (r *failoverRig) write() *kmsg.ProduceResponse {
	p := &Produce{Images: r.images, Replicas: r.replicas, Clock: r.clock, Prompts: r.prompts}
	return p.Handle(r.Context(), r.client, produceRequest(1, 0)).(wire.Message).Response.(*kmsg.ProduceResponse)
}

func TestJavaConsumerGetsOneErrorAndThenItsRecords(t *testing.T) {
	for _, idle := range []bool{false, true} {
		r := newFailoverRig(t)
		r.connect("apache-kafka-java", "4.4.0", "ours", 1)
		session := r.consume(fetchQuery{inSession: true, order: all(2)}).SessionID
		r.setBroker(2, true, false)
		if !idle {
			if res := r.write(); res.Topics[0].Partitions[0].ErrorCode != 0 || len(res.Brokers) > 0 {
				t.Errorf("the producer was prompted: %+v", res)
			}
		}
		got := rows(r.consume(fetchQuery{inSession: true, session: session, epoch: 1, wait: time.Hour}))
		if row := got[0]; len(got) != 1 || row.ErrorCode != kerr.NotLeaderForPartition.Code || row.Size() > 0 {
			t.Errorf("idle %v: the prompt is %+v", idle, got)
		}
		if row := rows(r.consume(fetchQuery{inSession: true, session: session, epoch: 2}))[0]; row.ErrorCode != 0 || (row.Size() == 0) != idle {
			t.Errorf("idle %v: after the prompt: %+v", idle, row)
		}
	}
}

func TestLibrdkafkaGetsOneHintForEachDeath(t *testing.T) {
	r := newFailoverRig(t)
	r.connect("librdkafka", "2.16.0", "ours", 1)
	r.setBroker(2, true, false)
	res := r.write()
	if row := res.Topics[0].Partitions[0]; row.ErrorCode != 0 || row.CurrentLeader.LeaderID != 1 || row.CurrentLeader.LeaderEpoch != 4 ||
		len(res.Brokers) != 1 || res.Brokers[0].NodeID != 2 || res.Brokers[0].Host != "node1" {
		t.Errorf("the prompt is %+v", res)
	}
	for _, fenced := range []bool{true, false} {
		if r.setBroker(2, fenced, false); len(r.write().Brokers) > 0 {
			t.Errorf("fenced %v: a second prompt", fenced)
		}
	}
	r.setBroker(2, true, false)
	fetched := r.consume(fetchQuery{order: all(2)})
	if row := rows(fetched)[0]; row.ErrorCode != 0 || row.Size() == 0 || row.CurrentLeader.LeaderID != 1 ||
		!slices.Equal(fetched.Nodes, []wire.NodeEndpoint{{NodeID: 2, Host: "node1", Port: 9092}}) {
		t.Errorf("after the second death: %+v", fetched)
	}
}

func TestWaitingFetchCarriesThePrompt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFailoverRig(t)
		r.connect("librdkafka", "2.16.0", "ours", 1)
		time.AfterFunc(time.Second/2, func() { r.setBroker(2, true, false) })
		for _, want := range []int{1, 0} {
			if res := r.consume(fetchQuery{order: all(2), wait: time.Second}); len(res.Nodes) != want {
				t.Errorf("%+v, want %d addresses", res, want)
			}
		}
	})
}

func TestThrottledFetchDoesNotUseUpThePrompt(t *testing.T) {
	r := newFailoverRig(t)
	r.connect("librdkafka", "2.16.0", "ours", 1)
	r.setBroker(2, true, false)
	r.client.quotas = quotaForAll(r.clock, quota.Fetch, 100)
	r.client.account(quota.Fetch).RecordBytes(1 << 20)
	if res := r.consume(fetchQuery{order: all(2)}); len(res.Topics) > 0 {
		t.Fatalf("over the quota: %+v", res)
	}
	r.client.quotas = nil
	if res := r.consume(fetchQuery{order: all(2)}); len(res.Nodes) != 1 {
		t.Errorf("after the throttle time: %+v", res)
	}
}

func TestConsumerThatReadsFromFollowersGetsNoFalseAddress(t *testing.T) {
	r := newFailoverRig(t)
	r.connect("librdkafka", "2.16.0", "ours", 1)
	r.setBroker(2, true, false)
	for _, nearRacks := range []bool{true, false} {
		f, req := r.fetcher(), fetchQuery{order: all(2)}.request()
		f.Prompts, f.NearRacks, req.Version, req.Rack = r.prompts, nearRacks, 16, "west"
		if res := f.Handle(t.Context(), r.client, req).(*wire.FetchResponse); (len(res.Nodes) == 0) != nearRacks {
			t.Errorf("reading from followers %v: %+v", nearRacks, res)
		}
	}
}

func TestFetchesWaitBrieflyAfterADeath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFailoverRig(t)
		f := r.fetcher()
		expectWait := func(when, enabled string, want time.Duration) {
			f.Prompts.Configs = brokerConfigs(t, map[string]string{prompt.Key: enabled})
			start := time.Now()
			if f.Handle(t.Context(), r.call(), fetchQuery{order: all(2), wait: time.Minute}.request()); time.Since(start) != want {
				t.Errorf("%s: waited %v, want %v", when, time.Since(start), want)
			}
		}
		expectWait("before", "true", time.Minute)
		r.setBroker(2, true, false)
		expectWait("after the death", "true", prompt.ShortWait)
		r.setBroker(3, false, false)
		expectWait("after another change", "true", prompt.ShortWait)
		expectWait("turned off", "false", time.Minute)
		expectWait("a minute later", "true", time.Minute)
	})
}

func TestNoPrompt(t *testing.T) {
	for name, then := range map[string]func(*failoverRig){
		"turned off": func(r *failoverRig) {
			r.prompts.Configs = brokerConfigs(t, map[string]string{"weir.failover.prompts.enable": "false"})
		},
		"an orderly stop":    func(r *failoverRig) { r.setBroker(2, true, true) },
		"a false alarm":      func(r *failoverRig) { r.setBroker(2, false, false) },
		"this one is fenced": func(r *failoverRig) { r.setBroker(1, true, false) },
		"a later connection": func(r *failoverRig) { r.connect("librdkafka", "2.16.0", "ours", 1) },
	} {
		r := newFailoverRig(t)
		r.connect("librdkafka", "2.16.0", "ours", 1)
		r.setBroker(2, true, false)
		if then(r); len(r.write().Brokers) > 0 {
			t.Errorf("%s: the client was prompted", name)
		}
	}
}

func TestSurvivorStandsInUntilTheBrokerReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFailoverRig(t)
		if err := r.connect("app", "1", "ours", 2); err != kerr.RebootstrapRequired {
			t.Errorf("in place of a running broker: %v", err)
		}
		time.AfterFunc(standInWait/2, func() { r.setBroker(2, true, false) })
		if err := r.connect("app", "1", "ours", 2); err != nil {
			t.Errorf("the proxy was quicker than the controller: %v", err)
		}
		for name, err := range map[string]error{
			"another cluster":   r.connect("app", "1", "theirs", 2),
			"an unknown broker": r.connect("app", "1", "ours", 3),
			"a node":            r.connect("weir", "4.3.1", "ours", 2),
		} {
			if err != kerr.RebootstrapRequired {
				t.Errorf("%s: %v", name, err)
			}
		}
		expectServed := func(when string, want bool) {
			_, closed := r.versions.table.Handle(t.Context(), r.client.Conn, wire.Header{Key: int16(kmsg.ApiVersions)}, nil).(wire.Fail)
			start := time.Now()
			if err := r.connect("app", "1", "ours", 2); closed == want || (err == nil) != want || want && time.Since(start) > 0 {
				t.Errorf("%s: the old connection is closed: %v, a new one gets %v after %v", when, closed, err, time.Since(start))
			}
		}
		expectServed("while it is fenced", true)
		r.setBroker(2, false, false)
		expectServed("before the proxy notices its return", true)
		time.Sleep(standInWait)
		expectServed("later", false)
	})
}

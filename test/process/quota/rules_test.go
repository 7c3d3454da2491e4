package quota

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// sample is the length of each of the 11 samples of a window. A quota of n per second therefore allows 10,000 n at once.
const sample = 1000 * time.Second

func longWindows() map[string]string {
	return map[string]string{"quota.window.size.seconds": "1000", "controller.quota.window.size.seconds": "1000"}
}

// The controller is a separate node, so mutations arrive there in an Envelope.
func TestRules(t *testing.T) {
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{{Roles: testnode.ControllerOnly}, {Roles: testnode.BrokerOnly}}, Props: longWindows(),
	})
	c.Start(t)
	checkRules(t, c.Node(2).Addr)
}

func TestRulesOnKafka(t *testing.T) {
	testnode.NeedsInterop(t)
	n := testnode.New(t, testnode.Options{System: testnode.Apache, Props: longWindows()})
	n.Start(t)
	checkRules(t, n.Addr)
}

func checkRules(t *testing.T, addr string) {
	newTopic(t, addr, "in", 1, 1, 10)
	newTopic(t, addr, "out", 2, 3, 600_000)
	for _, rule := range []struct {
		name  string
		check func(*testing.T, string)
	}{
		{"produce", checkProduce}, {"fetch", checkFetch}, {"fetch size", checkFetchSize}, {"request time", checkRequestTime},
		{"long poll", checkLongPoll}, {"strict mutations", checkStrict}, {"permissive mutations", checkPermissive},
		{"automatic creation", checkAutoCreation}, {"sharing", checkSharing},
	} {
		t.Run(rule.name, func(t *testing.T) { rule.check(t, addr) })
	}
}

// expectThrottle allows for the time that the test takes and for the headers of requests.
func expectThrottle(t *testing.T, what string, res kmsg.Response, want time.Duration) {
	t.Helper()
	if got := throttleOf(res); (got - want).Abs() > want/20 {
		t.Errorf("%s: throttled for %v, want %v", what, got, want)
	}
}

func checkProduce(t *testing.T, addr string) {
	for _, acks := range []int16{0, 1, -1} {
		id := fmt.Sprint("acks", acks)
		setQuota(t, addr, clientID(id), "producer_byte_rate", 10)
		c, observer, req := dial(t, addr, id), dial(t, addr, ""), produceRequest("in", acks, 60_000)
		before := observer.endOffset("in")
		for range 3 { // the second exceeds the quota, so the third must wait
			c.send(req)
		}
		if acks != 0 {
			expectThrottle(t, id+", first request", c.receive(req), 0)
			expectThrottle(t, id+", second request", c.receive(req), 2*sample)
		}
		testnode.Until(t, testnode.Patience, "two records are appended", func() error {
			if n := observer.endOffset("in") - before; n < 2 {
				return fmt.Errorf("%d records", n)
			}
			return nil
		})
		if !c.muted() || observer.endOffset("in") != before+2 {
			t.Errorf("%s: the connection is not muted", id)
		}
	}
}

func checkFetch(t *testing.T, addr string) {
	setQuota(t, addr, clientID("fetch"), "consumer_byte_rate", 100)
	fetch := func(req *kmsg.FetchRequest) (*kmsg.FetchResponse, *client) {
		c := dial(t, addr, "fetch")
		res := c.do(req).(*kmsg.FetchResponse)
		c.check(res.ErrorCode)
		return res, c
	}
	opened, _ := fetch(fetchRequest("out", 3, 3))
	next := fetchRequest("out", 0, 0)
	next.SessionID, next.SessionEpoch = opened.SessionID, 1
	first, _ := fetch(next)
	if expectThrottle(t, "first fetch", first, 0); recordBytes(first) < 600_000 || first.SessionID == 0 {
		t.Fatalf("first fetch: %d bytes in session %d", recordBytes(first), first.SessionID)
	}
	next = fetchRequest("out", 1)
	next.SessionID = first.SessionID
	for next.SessionEpoch = 2; next.SessionEpoch <= 4; next.SessionEpoch++ { // withheld responses do not add up
		res, c := fetch(next)
		if expectThrottle(t, "incremental fetch", res, 2*sample); len(res.Topics) > 0 || res.SessionID != first.SessionID || !c.muted() {
			t.Errorf("throttled incremental fetch: %d topics in session %d, or not muted", len(res.Topics), res.SessionID)
		}
	}
	full, _ := fetch(fetchRequest("out", 1))
	if expectThrottle(t, "full fetch", full, 2*sample); len(full.Topics) > 0 || full.SessionID != 0 {
		t.Errorf("throttled full fetch: %d topics in session %d", len(full.Topics), full.SessionID)
	}
	setQuota(t, addr, clientID("fetch"), "consumer_byte_rate", 1000)
	next.Topics = nil
	res, _ := fetch(next)
	var served []int32
	for _, topic := range res.Topics {
		for _, p := range topic.Partitions {
			if len(p.RecordBatches) > 0 {
				served = append(served, p.Partition)
			}
		}
	}
	if expectThrottle(t, "after raising the quota", res, 0); fmt.Sprint(served) != "[1]" {
		t.Errorf("partitions %v are served, but it is still the turn of partition 1", served)
	}
}

func checkFetchSize(t *testing.T, addr string) {
	setQuota(t, addr, clientID("size"), "consumer_byte_rate", 130)
	req := fetchRequest("out", 0)
	req.MaxBytes, req.MinBytes, req.MaxWaitMillis = 50<<20, 50<<20, 600_000
	testnode.Until(t, testnode.Patience, "a fetch is not throttled", func() error { // Kafka needs a moment for the size of the headers
		res := dial(t, addr, "size").do(req).(*kmsg.FetchResponse)
		if n := recordBytes(res); n < 1_200_000 || n > 1_300_000 {
			return fmt.Errorf("%d bytes, throttled for %v", n, throttleOf(res))
		}
		return nil
	})
}

func checkRequestTime(t *testing.T, addr string) {
	setQuota(t, addr, clientID("busy"), "request_percentage", 1e-12)
	for _, req := range []kmsg.Request{
		metadataRequest(), produceRequest("in", 1, 10), fetchRequest("out", 0), createRequest(7, "busy", 1),
		&kmsg.ApiVersionsRequest{Version: 2}, &kmsg.ListGroupsRequest{Version: 4},
	} {
		c := dial(t, addr, "busy")
		res, name := c.do(req), kmsg.NameForKey(req.Key())
		if expectThrottle(t, name, res, sample); !c.muted() {
			t.Errorf("%s: the connection is not muted", name)
		}
		if f, ok := res.(*kmsg.FetchResponse); ok && len(f.Topics) > 0 {
			t.Error("the throttled fetch is not empty")
		}
	}
	old := dial(t, addr, "busy")
	if old.do(&kmsg.ApiVersionsRequest{}); !old.muted() {
		t.Error("a version without a throttle time does not mute the connection")
	}

	setQuota(t, addr, clientID("busy"), "consumer_byte_rate", 1)
	exempt, follower := dial(t, addr, "busy"), fetchRequest("out", 0)
	follower.ReplicaID = 7
	exempt.send(produceRequest("in", 0, 10))
	exempt.do(&kmsg.WriteTxnMarkersRequest{Version: 1})
	expectThrottle(t, "a follower's fetch", exempt.do(follower), 0)
	exempt.do(metadataRequest()) // would time out if one of those had muted the connection
}

func checkLongPoll(t *testing.T, addr string) {
	setQuota(t, addr, clientID("idle"), "request_percentage", 0.005) // half a second
	req := fetchRequest("out", 3)
	req.MinBytes, req.MaxWaitMillis = 1, 600
	expectThrottle(t, "a fetch that waits", dial(t, addr, "idle").do(req), 0)
}

// mutate sends a request on a new connection and checks its outcome.
func mutate(t *testing.T, addr, id string, req kmsg.Request, want *kerr.Error, throttle time.Duration) {
	t.Helper()
	res := dial(t, addr, id).do(req)
	what := fmt.Sprintf("%s v%d", kmsg.NameForKey(req.Key()), req.GetVersion())
	code, message := mutationResult(res)
	if kerr.TypedErrorForCode(code) != want {
		t.Errorf("%s: error %v, want %v", what, kerr.ErrorForCode(code), want)
	}
	if want == kerr.ThrottlingQuotaExceeded && message != nil {
		t.Errorf("%s: message %q, want none", what, *message)
	}
	expectThrottle(t, what, res, throttle)
}

// onePerSample is a mutation rate that allows a burst of 11 partitions.
const onePerSample = 0.001

func checkStrict(t *testing.T, addr string) {
	const id = "strict"
	setQuota(t, addr, clientID(id), "controller_mutation_rate", onePerSample)
	trial := createRequest(7, "trial", 10)
	trial.ValidateOnly = true
	mutate(t, addr, id, trial, nil, 0)
	mutate(t, addr, id, createRequest(7, "in", 10), kerr.TopicAlreadyExists, 0)
	mutate(t, addr, id, createRequest(6, "strict", 3), nil, 0) // goes into debt
	for _, req := range []kmsg.Request{
		createRequest(6, "refused", 1), growRequest(3, "strict", 4), deleteRequest(5, "strict"), deleteRequest(6, "strict"),
	} {
		mutate(t, addr, id, req, kerr.ThrottlingQuotaExceeded, 2*sample)
	}
	mutate(t, addr, "", createRequest(7, "refused", 1), nil, 0)
	mutate(t, addr, "", growRequest(3, "strict", 4), nil, 0)
}

func checkPermissive(t *testing.T, addr string) {
	const id = "permissive"
	setQuota(t, addr, clientID(id), "controller_mutation_rate", onePerSample)
	mutate(t, addr, id, createRequest(5, id, 12), nil, sample)
	mutate(t, addr, id, growRequest(2, id, 14), nil, 3*sample)
	c := dial(t, addr, id)
	if expectThrottle(t, "DeleteTopics v4", c.do(deleteRequest(4, id)), 17*sample); !c.muted() {
		t.Error("the connection is not muted")
	}
}

func checkAutoCreation(t *testing.T, addr string) {
	const id = "auto"
	setQuota(t, addr, clientID(id), "controller_mutation_rate", onePerSample)
	mutate(t, addr, id, createRequest(5, id, 11), nil, 0)
	testnode.Until(t, testnode.Patience, "the topic is created", func() error {
		return kerr.ErrorForCode(dial(t, addr, id).do(metadataRequest("automatic")).(*kmsg.MetadataResponse).Topics[0].ErrorCode)
	})
	mutate(t, addr, id, createRequest(7, "late", 1), kerr.ThrottlingQuotaExceeded, sample)
}

// checkSharing runs last, because its quotas apply to all clients.
func checkSharing(t *testing.T, addr string) {
	produce := func(id string, want time.Duration) {
		t.Helper()
		expectThrottle(t, fmt.Sprintf("client %q", id), dial(t, addr, id).do(produceRequest("in", 1, 120_000)), want)
	}
	const key = "producer_byte_rate"
	setQuota(t, addr, entity{"client-id": nil}, key, 10)
	produce("a", 2*sample)
	produce("b", 2*sample)
	produce("", 0)

	setQuota(t, addr, entity{"user": nil}, key, 5)
	produce("c", 14*sample)
	produce("d", 38*sample)

	user := "ANONYMOUS"
	setQuota(t, addr, entity{"user": &user, "client-id": nil}, key, 8)
	produce("e", 5*sample)
	produce("f", 5*sample)
	produce("", 62*sample)
}

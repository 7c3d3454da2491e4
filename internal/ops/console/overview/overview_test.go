package overview

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/doctor"
	"weir/internal/ops/console/watch"
	"weir/internal/ops/console/web"
	"weir/test/harness/testnode"
	"weir/weirtest"
)

type fakeDemo struct{ done []string }

func (*fakeDemo) Nodes() []web.DemoNode { return []web.DemoNode{{ID: 1, PID: 77}} }

func (d *fakeDemo) Control(node int32, action web.DemoAction) error {
	d.done = append(d.done, fmt.Sprint(action, node))
	return nil
}

func serve(t *testing.T, bootstrap string, o web.Options) func(method, target string) (int, string) {
	t.Helper()
	o.Logger = slog.New(slog.DiscardHandler)
	router := web.NewRouter(o)
	Register(router)
	id := web.NewIdentity(web.Access{Bootstrap: bootstrap}, o.Logger)
	t.Cleanup(id.Close)
	return func(method, target string) (int, string) {
		w := httptest.NewRecorder()
		router.Serve(w, httptest.NewRequest(method, target, nil), id)
		return w.Code, w.Body.String()
	}
}

func eventually(t *testing.T, what string, check func() (bool, string)) {
	t.Helper()
	for end := time.Now().Add(time.Minute); ; <-time.After(50 * time.Millisecond) {
		if ok, seen := check(); ok {
			return
		} else if time.Now().After(end) {
			t.Fatalf("timeout waiting for %s:\n%s", what, seen)
		}
	}
}

func TestFailoverOfTheBootstrapBrokerThenIdle(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Nodes(3), weirtest.Topic("orders", 3))
	request := serve(t, cluster.Node(1).Addr(), web.Options{})
	await := func(text string) {
		t.Helper()
		eventually(t, text, func() (bool, string) {
			_, html := request(http.MethodGet, "/")
			return strings.Contains(html, text), html
		})
	}
	await("All replicas in sync")
	cluster.Node(1).Kill()
	eventually(t, "the change of leader", func() (bool, string) {
		_, html := request(http.MethodGet, "/")
		inTwoSteps := strings.Contains(html, "Leader 1 was lost") && strings.Contains(html, "was elected leader") // after a slow election
		return inTwoSteps || strings.Contains(html, "Leader moved from 1 to"), html
	})
	await("<strong>broker 1 ")

	eventually(t, "the collection to end", func() (bool, string) {
		stacks := make([]byte, 1<<22)
		stacks = stacks[:runtime.Stack(stacks, true)]
		return !strings.Contains(string(stacks), "console/watch.") && !strings.Contains(string(stacks), "admin/doctor."), string(stacks)
	})
	time.Sleep(watch.Linger)      // a briefer pause is not shown
	await("No page was open for") // and it starts again, although the bootstrap server is down
	await("2 of 3")
}

func TestAddressThatLeadsToAnotherCluster(t *testing.T) {
	other := weirtest.Start(t, weirtest.Topic("foreign", 1))
	n := testnode.New(t, testnode.Options{Props: map[string]string{"advertised.listeners": "PLAINTEXT://" + other.Bootstrap()}})
	n.Start(t)
	request := serve(t, n.Addr, web.Options{})
	eventually(t, "the map and the findings to name the address", func() (bool, string) {
		_, html := request(http.MethodGet, "/")
		if strings.Contains(html, "map-foreign") {
			t.Fatalf("the other cluster is shown: %s", html)
		}
		return strings.Contains(html, "wrong address") && strings.Contains(html, "the address of broker 1 leads to another node"), html
	})
}

func TestChartsCrossAPauseAtItsAverage(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	s := &watch.Snapshot{Samples: []watch.Sample{
		{At: at(0), Rates: watch.Rates{Records: 2, Bytes: -1}},
		{At: at(100), Rates: watch.Rates{Records: 4, Bytes: -1}, Pause: &watch.Rates{Records: 8, Bytes: -1}},
	}}
	var b strings.Builder
	err := throughputCards(s).Render(&b)
	if html := b.String(); err != nil || !strings.Contains(html, `d="M0 75V0H1000V50"`) || !strings.Contains(html, "average while not watched") {
		t.Error(html, err)
	}
}

func TestLongNamesKeepBothEnds(t *testing.T) {
	p := client.Partition{Topic: "production.europe-west.payments.settlement.events.retries.v2", Partition: 11}
	var b strings.Builder
	err := examples(watch.Event{Count: 1, Examples: []client.Partition{p}}).Render(&b)
	if html := b.String(); err != nil || !strings.Contains(html, ">production.europe…ents.retries.v2-11<") || !strings.Contains(html, `title="`+p.String()) {
		t.Error(html, err)
	}
}

func TestASlowBrokerIsDescribedOnce(t *testing.T) {
	slow := []admin.SlowBroker{{ID: 2}}
	found := doctor.Check(&doctor.Cluster{Slow: slow})
	found = slices.DeleteFunc(found, func(f doctor.Finding) bool { return !strings.Contains(f.Title, "slow") })
	for hasNotice, s := range map[bool]*watch.Snapshot{true: {Slow: slow}, false: {}} {
		var html strings.Builder
		if err := findingsCard(report{findings: found, at: time.Now()}, s).Render(&html); err != nil {
			t.Fatal(err)
		}
		if len(found) != 1 || strings.Contains(html.String(), " open") == hasNotice {
			t.Errorf("with a notice: %t: %s", hasNotice, &html)
		}
	}
}

func TestDemoActions(t *testing.T) {
	cluster := weirtest.Start(t)
	for _, c := range []struct {
		query    string
		noDemo   bool
		readOnly bool
		status   int
	}{
		{query: "node=1&do=freeze", status: http.StatusSeeOther},
		{query: "node=1&do=freeze", readOnly: true, status: http.StatusForbidden},
		{query: "node=1&do=freeze", noDemo: true, status: http.StatusNotFound},
		{query: "node=2&do=freeze", status: http.StatusNotFound},
		{query: "node=4294967297&do=freeze", status: http.StatusBadRequest},
		{query: "node=1&do=wipe", status: http.StatusBadRequest},
	} {
		demo := &fakeDemo{}
		o := web.Options{Demo: demo, ReadOnly: c.readOnly}
		if c.noDemo {
			o.Demo = nil
		}
		status, _ := serve(t, cluster.Bootstrap(), o)(http.MethodPost, demoPath+"?"+c.query)
		if status != c.status || (len(demo.done) == 1) != (status == http.StatusSeeOther) {
			t.Errorf("%+v: status %d, actions %v", c, status, demo.done)
		}
	}
}

func TestMapOfALargeClusterIsSmallAndBeginsWithTheWorst(t *testing.T) {
	s := &watch.Snapshot{}
	s.Brokers, s.Topics = []admin.Broker{{ID: 1, State: admin.Up}, {ID: 2, State: admin.Up}}, []admin.Topic{{Name: "t"}}
	for i := range int32(10_000) {
		s.Partitions = append(s.Partitions, admin.Partition{Topic: "t", ID: i, Leader: 1, Replicas: []int32{1, 2}, InSync: []int32{1, 2}})
	}
	s.Partitions[5000].InSync, s.Partitions[9000].Leader = []int32{1}, -1
	var b strings.Builder
	if err := newCluster(s).replicaMap(&web.Request{URL: &url.URL{Path: "/"}}).Render(&b); err != nil {
		t.Fatal(err)
	}
	html := b.String()
	offline, lagging, healthy := strings.Index(html, `"map-t-9000"`), strings.Index(html, `"map-t-5000"`), strings.Index(html, `"map-t-0"`)
	if offline < 0 || offline > lagging || lagging > healthy || len(html) > 100_000 {
		t.Errorf("rows at %d, %d and %d of %d bytes", offline, lagging, healthy, len(html))
	}
}

func TestEvenLeadersOutdateTheFindings(t *testing.T) {
	findSymptoms := func(areEven bool) symptoms {
		s := &watch.Snapshot{}
		s.Brokers = []admin.Broker{{ID: 1, State: admin.Up}, {ID: 2, State: admin.Up}}
		for i := range int32(8) {
			replicas := []int32{1 + i%2, 2 - i%2}
			p := admin.Partition{Topic: "t", ID: i, Leader: 1, Replicas: replicas, InSync: replicas}
			if areEven {
				p.Leader = replicas[0]
			}
			s.Partitions = append(s.Partitions, p)
		}
		s.Topics = []admin.Topic{{Name: "t", Partitions: s.Partitions}}
		return newCluster(s).findSymptoms()
	}
	if findSymptoms(false) == findSymptoms(true) {
		t.Error("an election leaves the symptoms as they were")
	}
}

package connect

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/console/pagetest"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
	"weir/weirtest"
)

const (
	sinkStatus = statusPath + "?name=sink"
	pauseSink  = changePath + "?name=sink&action=pause"

	oddName = `<b>a/b. '?#`
	oddPath = "/connectors/%3Cb%3Ea%2Fb.%20%27%3F%23"
)

func (m *mock) register(rt *web.Router) { Register(rt, m.client) }

// join makes the worker a member of a cluster, and returns a console for both.
func (m *mock) join(bootstrap string) *pagetest.Console {
	c := pagetest.New(m.t, bootstrap, m.register)
	cluster, err := c.Client.Cluster(m.t.Context(), "describeCluster", false)
	check(m.t, err)
	m.respond(rootRequest, http.StatusOK, `{"kafka_cluster_id":"`+cluster.ClusterID+`"}`)
	return c
}

func expectAbsent(t *testing.T, body string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(body, text) {
			t.Errorf("%q is in: %s", text, body)
		}
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestChanges(t *testing.T) {
	t.Parallel()
	w := startMock(t)
	c := w.join(weirtest.Start(t).Bootstrap())
	for action, want := range map[string]string{
		"pause":          "PUT " + oddPath + "/pause",
		"resume":         "PUT " + oddPath + "/resume",
		"restart":        "POST " + oddPath + "/restart?includeTasks=true",
		"restart-failed": "POST " + oddPath + "/restart?includeTasks=true&onlyFailed=true",
		"restart-task":   "POST " + oddPath + "/tasks/1/restart",
	} {
		preview := c.Post(changePath, "name", oddName, "action", action, "task", "1")
		c.Expect(preview, "--user USER", w.client.address+strings.Fields(want)[1], `href="/connect" aria-current`)
		expectAbsent(t, preview, "<b>", secret)
		w.expectRequests()
		c.Expect(c.Confirm(preview, ""), "Connect has accepted")
		w.expectRequests(want)
	}
	for _, ambiguous := range []string{"", ".", "..", "a/../b", "a/"} {
		c.Expect(c.Post(changePath, "name", ambiguous, "action", "pause"), "cannot manage")
	}
	for _, restart := range []string{"restart", "restart-failed", "restart-task"} {
		c.Expect(c.Post(changePath, "name", "a;b", "action", restart, "task", "1"), "cannot restart")
	}
	c.Expect(c.Post(changePath, "name", "a;b", "action", "pause"), "/connectors/a%3Bb/pause")
	c.Expect(c.Post(changePath, "name", oddName, "action", "restart-task"), "Choose a task")
	c.Expect(c.Post(changePath, "name", oddName, "action", "config"), "can be paused")
	w.respond("PUT /connectors/sink/pause", http.StatusInternalServerError, `{"message":"timed out"}`)
	c.Expect(c.Confirm(c.Post(pauseSink), ""), "timed out", "may have been made")
	w.expectRequests("PUT /connectors/sink/pause")
}

func TestOnlyWorkersOfThisClusterAreUsed(t *testing.T) {
	t.Parallel()
	w := startMock(t)
	w.setSink("sink", secret)
	c := w.join(weirtest.Start(t).Bootstrap())
	own := w.responses[rootRequest]
	for root, want := range map[response]string{
		{http.StatusOK, `{"kafka_cluster_id":"other"}`}: "belong to another Kafka cluster",

		{http.StatusOK, "{}"}:       "does not lead to a worker",
		{http.StatusOK, "<html>"}:   "does not lead to a worker",
		{http.StatusBadRequest, ""}: "wrong scheme, port or path",
		{http.StatusBadGateway, ""}: "HTTP status 502",
	} {
		w.respond(rootRequest, own.status, own.body)
		c.Expect(c.Get(tablePath), "1 failed")
		preview := c.Post(pauseSink)
		w.forgetRequests()

		w.respond(rootRequest, root.status, root.body)
		result := c.Confirm(preview, "")
		c.Expect(result, want, "Nothing was changed")
		expectAbsent(t, result, "may have been made")
		c.Expect(c.Get(tablePath), want)
		c.Expect(c.Get(sinkStatus), want)
		w.expectRequests()
	}
}

func TestResponsesStayText(t *testing.T) {
	t.Parallel()
	w := startMock(t)
	c := w.join(weirtest.Start(t).Bootstrap())
	w.setSink(oddName, "<b>top"+strings.Repeat("\tat frame\n", maxTraceBytes)+"root cause")
	w.respond("GET "+oddPath+"/topics", http.StatusForbidden, `{"message":"<b>tracking is off"}`)
	list, status := c.Get(tablePath+"?q=failed"), c.Get(ui.URL(statusPath, "name", oddName))
	c.Expect(list, connectorURL(oddName), "1 of 2 running", "1 failed")
	c.Expect(status, "Trace of task 1", "<b>top", "(shortened)", "root cause", "tracking is off", "Restart failed")
	expectAbsent(t, list+status, "<b>")
	w.expectRequests(listRequest, listRequest, "GET "+oddPath+"/topics")
	c.Expect(c.Get(statusPath+"?name=.."), "no connector with this name")
}

func TestNoPageWithoutAnAddress(t *testing.T) {
	t.Parallel()
	c := pagetest.New(t, weirtest.Start(t).Bootstrap(), func(rt *web.Router) { Register(rt, nil) })
	page := c.Get(listPath)
	c.Expect(page, "no page at this address")
	expectAbsent(t, page, `href="/connect"`)
}

// startAuthorizing starts a cluster on which viewers have all rights at first, and the sink lags by 7 records.
func startAuthorizing(t *testing.T, w *mock) (*pagetest.Console, *kadm.Client) {
	cluster := weirtest.Start(t, weirtest.Topic("orders", 1), weirtest.Topic("salaries", 1),
		weirtest.Setting("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		weirtest.Setting("allow.everyone.if.no.acl.found", "true"))
	producer, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()))
	check(t, err)
	t.Cleanup(producer.Close)
	for range 8 {
		check(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	}
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 1, -1)
	admin := kadm.NewClient(producer)
	check(t, admin.CommitAllOffsets(t.Context(), "connect-sink", offsets))
	w.setSink("sink", "password="+secret)
	w.respond("GET /connectors/sink/topics", http.StatusOK, `{"sink":{"topics":["salaries","orders"]}}`)
	return w.join(cluster.Bootstrap()), admin
}

// restrict leaves the viewer one operation on the cluster, besides the one that the node itself needs.
func restrict(t *testing.T, admin *kadm.Client, operation kadm.ACLOperation) {
	t.Helper()
	_, err := admin.CreateACLs(t.Context(),
		kadm.NewACLs().Allow("User:ANONYMOUS").Clusters().Operations(operation, kadm.OpClusterAction))
	check(t, err)
}

func TestViewerWhoIsNoLongerAnAdministrator(t *testing.T) {
	t.Parallel()
	w := startMock(t)
	c, admin := startAuthorizing(t, w)
	restricted := []string{secret, "salaries", "connect-sink", ">7<", changePath}
	c.Expect(c.Get(sinkStatus), restricted...)
	c.Expect(c.Get(tablePath), ">7<")
	preview := c.Post(pauseSink)

	_, err := admin.CreateACLs(t.Context(),
		kadm.NewACLs().Deny("User:ANONYMOUS").Topics("salaries").Groups("connect-sink").Operations(kadm.OpAll))
	check(t, err)
	restrict(t, admin, kadm.OpDescribe)
	c.Await(sinkStatus, "An administrator can see why")
	w.forgetRequests()
	// This also empties the viewer's cache of topics and groups.
	c.Expect(c.Confirm(preview, ""), "Not authorized", "ALTER on the cluster")
	c.Expect(c.Post(pauseSink), "Not authorized")
	w.expectRequests()

	status := c.Get(sinkStatus)
	c.Expect(status, "Failed", "orders")
	expectAbsent(t, status+c.Get(tablePath), restricted...)
	for _, request := range []string{"GET /connectors/sink/topics", "GET /connectors/sink/status"} {
		w.respond(request, http.StatusInternalServerError, `{"message":"`+secret+`"}`)
		status = c.Get(sinkStatus)
		c.Expect(status, "HTTP status 500")
		expectAbsent(t, status, secret)
	}
}

func TestViewerWhoMayNotDescribeTheCluster(t *testing.T) {
	t.Parallel()
	w := startMock(t)
	c, admin := startAuthorizing(t, w)
	restrict(t, admin, kadm.OpIdempotentWrite)
	c.Await(tablePath, "Not authorized")
	w.forgetRequests()
	for _, address := range []string{tablePath, sinkStatus, listPath, connectorURL("sink")} {
		page := c.Get(address)
		c.Expect(page, "DESCRIBE on the cluster")
		expectAbsent(t, page, `href="/connect"`)
	}
	w.expectRequests()
}

func TestUnknownRightsAllowNothing(t *testing.T) {
	silentBroker := httptest.NewUnstartedServer(nil)
	defer silentBroker.Close()
	w := startMock(t)
	c := pagetest.New(t, silentBroker.Listener.Addr().String(), w.register)
	for address, method := range map[string]string{
		tablePath: http.MethodGet, sinkStatus: http.MethodGet, pauseSink: http.MethodPost,
	} {
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // instead of waiting for the timeout
		page := httptest.NewRecorder()
		c.ServeHTTP(page, httptest.NewRequestWithContext(ctx, method, address, nil))
		if page.Code != http.StatusServiceUnavailable {
			t.Errorf("%s has the status %d: %s", address, page.Code, page.Body)
		}
	}
	w.expectRequests()
}

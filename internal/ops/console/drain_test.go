package console

import (
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"weir/internal/ops/console/brokers"
	"weir/internal/ops/console/pagetest"
	"weir/weirtest"
)

func TestDrainAndReturn(t *testing.T) {
	o := newOperator(t, weirtest.Nodes(3))
	const broker, topic = "/brokers/broker?id=2", "/topics/topic?name=orders"
	o.await("/", "All replicas in sync")
	o.await(broker, ">Drain<")
	o.send(o.plan("/brokers/return?id=2", url.Values{}), nil).want(http.StatusOK, "is not drained")
	if body := o.send("/brokers/drain?id=9", url.Values{}).body; !strings.Contains(body, "there is no broker 9") {
		t.Errorf("draining an unknown broker shows %s", body)
	}

	preview := o.plan("/brokers/drain?id=2", url.Values{})
	o.send(preview, nil).want(http.StatusOK, "one copy fewer", "weir drain")
	o.confirm(preview, "2", "Broker 2 is drained")
	o.await(broker, "because it is drained")
	o.await("/", "spared mark")
	o.await("/", "1 drained broker")
	o.await("/brokers", ">Drained<")
	o.await(topic, ">drained<")
	o.await(topic, ">Healthy<")
	o.await("/topics?show=unhealthy", "No unhealthy topics")

	s, _ := startServer(t, Options{ReadOnly: true}, o.bootstrap, "")
	reader := newVisitor(t, s)
	reader.await(broker, "Broker 2 is drained")
	wantTexts(t, broker, reader.send(broker, nil).body, false, ">Return to service<")
	reader.send("/brokers/return?id=2", url.Values{}).want(http.StatusForbidden, "read-only")

	o.send(broker, nil).want(http.StatusOK, ">Return to service<")
	o.confirm(o.plan("/brokers/return?id=2", url.Values{}), "", "Broker 2 is no longer drained")
	o.await("/", "All replicas in sync")
}

func TestDrainAvoidsFrozenBootstrapServer(t *testing.T) {
	t.Parallel()
	cluster := weirtest.Start(t, weirtest.Nodes(3), weirtest.Topic("orders", 3))
	var frozen atomic.Bool
	c := pagetest.New(t, startFreezingProxy(t, cluster.Node(1).Addr(), &frozen), brokers.Register)
	c.Await("/brokers/broker?id=1", ">Drain<")
	frozen.Store(true)
	c.Expect(c.Confirm(c.Post("/brokers/drain", "id", "1"), "1"), "Broker 1 is drained")
	c.Await("/brokers", ">Drained<")
}

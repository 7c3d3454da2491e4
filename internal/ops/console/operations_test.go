package console

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/escape"
	"weir/internal/ops/console/ui"
	"weir/weirtest"
)

// awkwardID needs escaping in HTML, in URLs and in a shell.
const awkwardID = "-<b>'a/../\"\n\u202e"

// operator makes changes through a console of its own cluster.
type operator struct {
	*visitor
	bootstrap string
	client    *kgo.Client
	admin     *kadm.Client
	login     kgo.Opt // nil without security
}

func newOperator(t *testing.T, options ...weirtest.Option) *operator {
	t.Parallel()
	return newOperatorOf(t, weirtest.Start(t, append(options, weirtest.Topic("orders", 2, "retention.ms=-1"))...))
}

func newOperatorOf(t *testing.T, cluster *weirtest.Cluster) *operator {
	o := &operator{bootstrap: cluster.Bootstrap()}
	s, _ := startServer(t, Options{}, o.bootstrap, "")
	o.visitor = newVisitor(t, s)
	o.client = o.connect()
	o.admin = kadm.NewClient(o.client)
	return o
}

func (o *operator) connect(more ...kgo.Opt) *kgo.Client {
	if o.login != nil {
		more = append(more, o.login)
	}
	c, err := kgo.NewClient(append(more, kgo.SeedBrokers(strings.Split(o.bootstrap, ",")...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(10*time.Millisecond))...)
	check(o.t, err)
	o.t.Cleanup(c.Close)
	return c
}

// fillOrders appends records, one second apart from 2020-01-01T00:00:00, to partition 0.
func (o *operator) fillOrders(c *kgo.Client, n int) {
	var records []*kgo.Record
	for i := range n {
		records = append(records, &kgo.Record{Topic: "orders", Timestamp: time.Date(2020, 1, 1, 0, 0, i, 0, time.UTC)})
	}
	check(o.t, c.ProduceSync(o.t.Context(), records...).FirstErr())
}

func (o *operator) commit(offset int64) {
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, offset, -1)
	check(o.t, o.admin.CommitAllOffsets(o.t.Context(), awkwardID, offsets))
}

func (o *operator) wantCommitted(want int64) {
	o.t.Helper()
	offsets, err := o.admin.FetchOffsets(o.t.Context(), awkwardID)
	if got, _ := offsets.Lookup("orders", 0); err != nil || got.At != want {
		o.t.Fatalf("committed %d, want %d (%v)", got.At, want, err)
	}
}

// plan returns the address of a preview.
func (o *operator) plan(path string, form url.Values) string {
	o.t.Helper()
	return o.send(path, form).want(http.StatusSeeOther).header.Get("Location")
}

func (o *operator) confirm(preview, name, result string) {
	o.t.Helper()
	o.send(preview, url.Values{"confirm": {escape.Text(name)}}).want(http.StatusSeeOther)
	o.send(preview, nil).want(http.StatusOK, result)
}

func (v *visitor) await(path, text string) {
	v.t.Helper()
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) { // pages of real nodes can only be polled
		if strings.Contains(v.send(path, nil).body, text) {
			return
		}
	}
	v.send(path, nil).want(http.StatusOK, text)
}

func TestResetStoresWhatWasPreviewed(t *testing.T) {
	o := newOperator(t)
	o.fillOrders(o.client, 10)
	o.commit(4)
	page, reset := ui.URL("/groups/group", "id", awkwardID), ui.URL("/groups/reset", "id", awkwardID)
	o.send("/groups/table?sort=-lag", nil).want(http.StatusOK, "&lt;b&gt;", `data-label="Lag">6<`)
	o.send(page, nil).want(http.StatusOK, "Lag over time")
	form := func(to, field, value string) url.Values {
		return url.Values{"topic": {"orders"}, "to": {to}, field: {value}}
	}
	for _, c := range []struct {
		form url.Values
		want int64
	}{
		{form("shift-by", "shift", "-3"), 1},
		{form("to-datetime", "time", "2020-01-01 02:00:07+02:00"), 7},
		{form("to-datetime", "time", "2020-01-01 00:00"), 0},
		{form("to-offset", "offset", "99"), 10},
		{form("to-earliest", "partitions-orders", "1"), 10},
		{form("to-earliest", "partitions-orders", "0, 1"), 0},
	} {
		o.confirm(o.plan(reset, c.form), awkwardID, "reset.")
		o.wantCommitted(c.want)
	}
	for text, bad := range map[string]url.Values{
		"in the future":       form("to-datetime", "time", "20260124200000"),
		"after 1970":          form("to-datetime", "time", "1969-12-31T23:59:59.999"),
		"Enter the offset":    form("to-offset", "offset", ""),
		"whole number":        form("shift-by", "shift", "9223372036854775807"),
		"cannot be reset":     form("from-file", "file", "x"),
		"numbers with commas": form("to-latest", "partitions-orders", "0 1"),
		"there is no topic":   form("to-latest", "other", "missing"),
	} {
		o.send(reset, bad).want(http.StatusBadRequest, text)
	}

	latest := o.plan(reset, form("to-latest", "", ""))
	o.fillOrders(o.client, 5)
	o.confirm(latest, awkwardID, "reset.")
	o.wantCommitted(10)

	stale := o.plan(reset, form("to-earliest", "", ""))
	o.commit(12)
	o.confirm(stale, awkwardID, "has changed since the preview")
	o.wantCommitted(12)

	o.confirm(o.plan(ui.URL("/groups/delete", "id", awkwardID), url.Values{}), awkwardID, "was deleted")
	o.send(page, nil).want(http.StatusNotFound)
}

func TestAbortEndsOnlyThePreviewedTransaction(t *testing.T) {
	o := newOperator(t)
	producer := o.connect(kgo.TransactionalID(awkwardID))
	begin := func() {
		check(t, producer.BeginTransaction())
		o.fillOrders(producer, 1)
	}
	begin()
	o.send("/transactions/open", nil).want(http.StatusOK, "&lt;b&gt;", "orders-0")
	// Its record is old, but its coordinator knows it.
	o.send("/transactions/hanging", nil).want(http.StatusOK, "No hanging transactions")
	o.send("/transactions/abort-hanging?topic=orders&partition=0&offset=0", url.Values{}).want(http.StatusNotFound, "No transaction hangs")

	abort := ui.URL("/transactions/abort", "id", awkwardID)
	stale := o.plan(abort, url.Values{})
	check(t, producer.EndTransaction(t.Context(), kgo.TryCommit))
	begin()
	o.confirm(stale, awkwardID, "another has begun")
	o.confirm(o.plan(abort, url.Values{}), awkwardID, "was aborted and")
	if producer.EndTransaction(t.Context(), kgo.TryCommit) == nil {
		t.Error("the fenced producer has committed")
	}
}

func TestStoppingTheConsoleRemovesTheThrottlesOfItsRun(t *testing.T) {
	o := newOperator(t, weirtest.Nodes(2), weirtest.Setting("default.replication.factor", "1"))
	other, _ := startServer(t, Options{}, o.bootstrap, "")
	driver := &operator{visitor: newVisitor(t, other)}
	// The throttle lets the first fetches pass.
	plain := o.connect(kgo.ProducerBatchCompression(kgo.NoCompression()))
	for i := range int32(24) {
		check(t, plain.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: i % 2, Value: make([]byte, 600_000)}).FirstErr())
	}
	o.await("/brokers/broker?id=2", "Online")
	o.send("/brokers/safe-to-stop?id=2", nil).want(http.StatusOK, "should not be stopped", "1 partition would be offline")
	o.send("/brokers/broker?id=7", nil).want(http.StatusNotFound)
	o.send("/brokers/decommission", url.Values{"broker": {"2"}, "throttle": {"fast"}}).want(http.StatusBadRequest, "such as 50MB/s")
	o.send("/brokers/decommission", url.Values{"broker": {"1", "2"}}).want(http.StatusBadRequest, "among them</p><p>")

	slow := url.Values{"broker": {"2"}, "throttle": {"1kB/s"}}
	stale := o.plan("/brokers/decommission", slow)
	driver.confirm(driver.plan("/brokers/decommission", slow), "2", "has started")
	o.confirm(stale, "2", "another run has begun")
	driver.await("/brokers/moves", "copied")
	o.await("/brokers/moves", ">weir decommission<")
	check(t, other.Close())

	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker}, {ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders"},
	}
	configs, err := req.RequestWith(t.Context(), o.client.Broker(1)) // the run has read its changes back from this broker
	check(t, err)
	for _, resource := range configs.Resources {
		for _, c := range resource.Configs {
			if strings.Contains(c.Name, "throttled") && *c.Value != "" || strings.HasPrefix(c.Name, "weir.balancing.") {
				t.Errorf("%s remains", c.Name)
			}
		}
	}
	moves, err := o.admin.ListPartitionReassignments(t.Context(), kadm.TopicsSet{"orders": {0: {}, 1: {}}})
	if err != nil || len(moves.Sorted()) > 0 {
		t.Errorf("moves remain: %v (%v)", moves, err)
	}
}

func TestPreviewsShowTheTimeAndTheGroups(t *testing.T) {
	o := newOperator(t)
	o.fillOrders(o.client, 10)
	o.commit(4)
	tomorrow := time.Now().Add(24 * time.Hour)
	typed := tomorrow.In(time.FixedZone("", 7200)).Format(time.RFC3339)
	fields := url.Values{"topic": {"orders"}, "to": {"to-datetime"}, "time": {typed}}
	reset := o.plan(ui.URL("/groups/reset", "id", awkwardID), fields)
	o.send(reset, nil).want(http.StatusOK, tomorrow.UTC().Format(time.DateTime)+" UTC", "in the future")
	grow := o.plan("/topics/add-partitions", url.Values{"name": {"orders"}, "partitions": {"20"}})
	o.send(grow, nil).want(http.StatusOK, "get offset 0", "&lt;b&gt;")
}

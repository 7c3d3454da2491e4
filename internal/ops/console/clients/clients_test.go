package clients

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/base/clock"
	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/admin/waste"
	"weir/internal/ops/console/pagetest"
	"weir/test/harness/fakecluster"
	"weir/weirtest"
)

func TestClientIDsStayText(t *testing.T) {
	const id = `a"><script>`
	cluster := weirtest.Start(t)
	app, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()), kgo.ClientID(id), kgo.AllowAutoTopicCreation())
	if err != nil {
		t.Fatal(err)
	}
	defer app.Close()
	if err := app.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	c := pagetest.New(t, cluster.Bootstrap(), Register)
	for view, want := range map[string]string{
		"client": "/security/quota?client-id=a%22%3E%3Cscript%3E&key=", "user": "ANONYMOUS",
		"address": "127.0.0.1", "topic": "orders",
	} {
		body := c.Get(tablePath + "?view=" + view)
		c.Expect(body, want)
		if strings.Contains(body, "<script>") {
			t.Errorf("the id is markup: %s", body)
		}
	}
	c.Expect(c.Get(pagePath+"?view=other"), "The view must be")
}

func TestLimitedClientShowsItsQuota(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Topic("orders", 1))
	c := pagetest.New(t, cluster.Bootstrap(), Register)
	entry := admin.NewQuotaEntry(admin.QuotaEntity{"client-id": new("till")})
	entry.Ops = []admin.QuotaEdit{{Key: "producer_byte_rate", Value: 1_500_000}}
	if err := admin.AlterQuotas(t.Context(), c.Client, entry, false); err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{"till", "shop"} {
		app, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()), kgo.ClientID(id))
		if err != nil {
			t.Fatal(err)
		}
		defer app.Close()
		if err := app.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	c.Await(tablePath+"?q=till", "client-id=till&key=producer_byte_rate&user=ANONYMOUS&value=1500000")
	c.Expect(c.Get(tablePath+"?q=till"), ">1.5 MB/s<")
	other := c.Get(tablePath + "?q=shop")
	c.Expect(other, "client-id=shop")
	c.ExpectNone(other, ">1.5 MB/s<", "value=1500000")
}

func TestNoQuotaIsProposedForSomeoneElse(t *testing.T) {
	node := &load.Row{Source: traffic.Source{Client: traffic.Client{Kind: traffic.Node}, Address: "10.0.0.1"}}
	for by, clients := range map[load.By][]traffic.Client{
		load.ByClient: {
			{User: "shop"}, {User: "shop", ManyIDs: true}, {User: "shop", ID: traffic.SanitizeName("a\n")},
			{User: traffic.SanitizeName("a\n"), ID: "till"}, {User: "broker", ID: "fetcher", Kind: traffic.Node},
		},
		load.ByUser:    {{User: "ANONYMOUS"}},
		load.ByAddress: {{}},
	} {
		for _, c := range clients {
			row := &load.Row{Source: traffic.Source{Client: c, Address: node.Address}}
			if q, canLimit := proposeQuota(row, by, []*load.Row{row, node}); canLimit {
				t.Errorf("%+v gets %+v", c, q)
			}
		}
	}
}

func TestNoQuotaIsProposedForLoopback(t *testing.T) {
	for address, want := range map[string]bool{"127.0.0.1": false, "::1": false, "": false, "10.0.0.7": true} {
		row := &load.Row{Source: traffic.Source{Address: address}}
		q, canLimit := proposeQuota(row, load.ByAddress, []*load.Row{row})
		if canLimit != want || canLimit && (q.IP != address || q.Key != waste.ConnectionKey) {
			t.Errorf("%q: got %+v and %t", address, q, canLimit)
		}
	}
}

func TestTableAppearsWithoutTheQuotas(t *testing.T) {
	fakecluster.Run(t, func(c *fakecluster.Cluster) {
		c.Cleanup(func() { clock.Sleep(context.Background(), clock.System{}, time.Minute) }) // for its clients to end
		console := pagetest.New(c.T, c.Address(), Register)
		c.ReportLoop()
		const unread = "The quotas could not be read"
		if body := console.Get(tablePath); !strings.Contains(body, "in a loop") || strings.Contains(body, unread) {
			c.Errorf("with the quotas: %s", body)
		}
		c.Do((*fakecluster.State).FailQuotas)
		c.Sleep(refresh)
		console.Expect(console.Get(tablePath), "asks for metadata in a loop", unread, "<table", "Req/s")
	})
}

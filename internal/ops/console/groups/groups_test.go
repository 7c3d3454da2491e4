package groups

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/console/pagetest"
	"weir/weirtest"
)

func TestLagOfAGroupThatSkipsAPartition(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Topic("orders", 2), weirtest.Topic("other", 1), weirtest.Setting("offsets.topic.num.partitions", "1"))
	c := pagetest.New(t, cluster.Bootstrap(), Register)
	producer, err := client.Connect(client.Options{Bootstrap: cluster.Bootstrap()}, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	for _, r := range []*kgo.Record{{Topic: "orders"}, {Topic: "orders"}, {Topic: "orders", Partition: 1}, {Topic: "other"}} {
		if err := producer.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	for id, offsets := range map[string]group.Offsets{
		"<billing>": {{Topic: "orders", Partition: 1}: 0, {Topic: "other"}: 0},
		"elsewhere": {{Topic: "other"}: 0},
	} {
		if err := group.Store(t.Context(), c.Client, id, offsets); err != nil {
			t.Fatal(err)
		}
	}
	c.Await(tablePath, "≥ 2")
	c.Expect(c.Get(link(groupPath, "<billing>")), "≥ 2", "leaves out 2 records in 1 partition", "up to 2", `id="row-orders-0"`)
	c.Expect(c.Post(link(deletePath, "<billing>")), "its offsets for 2 partitions")

	c.Await("/topics/groups?name=orders", "≥ 1")
	if page := c.Get(readersPath + "?name=orders"); !strings.Contains(page, "&lt;billing&gt;") || strings.Contains(page, "elsewhere") {
		t.Error(page)
	}
}

func TestLagInTime(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Topic("orders", 1), weirtest.Setting("offsets.topic.num.partitions", "1"))
	c := pagetest.New(t, cluster.Bootstrap(), Register)
	for _, at := range []time.Time{time.Now().Add(-1830 * time.Minute), time.UnixMilli(5)} {
		r := &kgo.Record{Topic: "orders", Timestamp: at}
		if err := c.Client.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	for offset, id := range []string{"behind", "undated", "current"} {
		if err := group.Store(t.Context(), c.Client, id, group.Offsets{{Topic: "orders"}: int64(offset)}); err != nil {
			t.Fatal(err)
		}
	}
	c.Await(tablePath, "1 d 6 h")
	list := c.Get(tablePath + "?sort=behind")
	if !regexp.MustCompile(`(?s)undated.*not measured.*current.*0 s.*behind.*1 d 6 h.*5 d 17 h`).MatchString(list) {
		t.Error(list)
	}
	c.Expect(c.Get(link(groupPath, "behind")), "1 d 6 h", "5 d 17 h", "by retention.ms")
	c.ExpectNone(c.Get(link(groupPath, "undated")), ">0 s<", "lost")

	if err := admin.DeleteRecords(t.Context(), c.Client, group.Offsets{{Topic: "orders"}: 1})[0].Err; err != nil {
		t.Fatal(err)
	}
	c.Await(tablePath, "2 (1 lost)")
	c.Await(link(groupPath, "behind"), "The group has lost 1 unread record")
	c.Expect(c.Get(link(groupPath, "behind")), "already lost")
}

func TestFilterFindsTheGroupsOfATopic(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Topic("orders", 1), weirtest.Topic("other", 1),
		weirtest.Setting("offsets.topic.num.partitions", "1"))
	c := pagetest.New(t, cluster.Bootstrap(), Register)
	for id, topic := range map[string]string{"billing": "orders", "audit": "other"} {
		if err := group.Store(t.Context(), c.Client, id, group.Offsets{{Topic: topic}: 0}); err != nil {
			t.Fatal(err)
		}
	}
	page := c.Get(tablePath + "?q=orders")
	c.Expect(page, "billing")
	c.ExpectNone(page, "audit")
}

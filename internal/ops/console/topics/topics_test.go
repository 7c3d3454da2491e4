package topics

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
	"weir/internal/ops/console/pagetest"
	"weir/weirtest"
)

const typeName = `name="confirm"`

func TestBothTiersAreShown(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Setting("weir.remote.storage.url", "file://"+t.TempDir()),
		weirtest.Topic("cold", 1, "remote.storage.enable=true"), weirtest.Topic("plain", 1))
	c := pagetest.New(t, cluster.Bootstrap(), Register)
	c.Await("/topics/topic?name=cold", "Remote size")
	c.Await("/topics/partition?name=cold&partition=0", "Last uploaded")
	c.Await("/topics/topic?name=__remote_log_metadata", "Internal")
	if page := c.Get("/topics/topic?name=plain"); strings.Contains(page, "Remote size") || strings.Contains(page, "Local size") {
		t.Error("a topic that is not tiered shows tiers")
	}
}

func TestChanges(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Nodes(3))
	c := pagetest.New(t, cluster.Bootstrap(), Register)
	create := func() {
		preview := c.Post("/topics/create", "name", "a.b", "partitions", "2", "replicas", "2", "config", "retention.ms = 1m\r\n")
		c.Expect(preview, "--create --topic a.b --partitions 2 --replication-factor 2 --config retention.ms=60000")
		c.Expect(c.Get("/topics/topic?name=a.b"), "There is no topic a.b.")
		c.Expect(preview, "While one of two replicas is down")
		c.Expect(c.Confirm(preview, "a.b"), "Topic a.b was created.")
		c.Await("/topics/topic?name=a.b", "Healthy")
	}
	create()
	c.Expect(c.Post("/topics/create", "name", "a.b"), "Check your input", "already exists")
	c.Expect(c.Post("/topics/create", "name", "c", "replicas", "4"), "Check your input", "eplication factor")
	c.Expect(c.Post("/topics/create", "name", "c", "config", "retention.ms"), "not of the form KEY=VALUE")
	c.Expect(c.Post("/topics/create", "name", "c", "config", "retention.ms=30"), "after only 30 ms")
	c.Expect(c.Post("/topics/create", "name", "__transaction_state"), "brokers create __transaction_state themselves")
	c.Expect(c.Post("/topics/configure", "name", "a.b", "key", "min.insync.replicas", "value", "2"), "No replica to spare")
	c.Expect(c.Post("/topics/add-partitions", "name", "a.b", "partitions", "99999999"),
		"refuses to add 99999997 partitions")

	raise := c.Post("/topics/configure", "name", "a.b", "key", "retention.ms", "value", "70000")
	stale := c.Post("/topics/configure", "name", "a.b", "key", "retention.ms", "value", "65000")
	c.Expect(c.Confirm(raise, ""), "retention.ms was set.")
	c.Await("/topics/config?name=a.b", "70000")
	c.Expect(c.Confirm(stale, ""), `has become "70000" since the preview`)
	c.Expect(c.Post("/topics/configure", "name", "a.b", "key", "retention.ms", "value", "soon"), "Check your input")

	c.Expect(c.Post("/topics/add-partitions", "name", "a.b", "partitions", "2"), "must be more than 2")
	c.Expect(c.Confirm(c.Post("/topics/add-partitions", "name", "a.b", "partitions", "3"), "a.b"),
		"has 3 partitions now")
	c.Await("/topics/partition?name=a.b&partition=2", "2 of 2")

	c.Expect(c.Post("/topics/replication", "name", "a.b", "replicas", "4"), "too few live")
	shrink := c.Post("/topics/replication", "name", "a.b", "replicas", "1")
	c.Expect(shrink, "replicas will be deleted", typeName)
	c.Expect(c.Confirm(c.Post("/topics/replication", "name", "a.b", "replicas", "3"), ""), "The reassignment has started.")
	c.Await("/topics/partition?name=a.b&partition=2", "3 of 3")
	c.Expect(c.Confirm(shrink, "a.b"), "has changed since the plan was made")

	lower := c.Post("/topics/configure", "name", "a.b", "key", "retention.ms", "value", "1000")
	c.Expect(lower, "This can delete records", typeName)
	first, second := c.Post("/topics/delete", "name", "a.b"), c.Post("/topics/delete", "name", "a.b")
	c.Expect(first, `--delete --topic 'a\.b'`)
	c.Expect(c.Confirm(first, "a.b"), "Topic a.b was deleted.")
	c.Await("/topics/topic?name=a.b", "There is no topic")
	create()
	c.Expect(c.Confirm(second, "a.b"), "was left alone")
	c.Expect(c.Confirm(lower, "a.b"), admin.ErrRecreated.Error())
	c.Await("/topics", "/records?topic=a.b")
}

func produce(t *testing.T, c *pagetest.Console, topic string, n int) {
	t.Helper()
	for range n {
		if err := c.Client.ProduceSync(t.Context(), &kgo.Record{Topic: topic}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestEmptyDeletesOnlyThePreviewedRecords(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Topic("t", 1), weirtest.Topic("compacted", 1, "cleanup.policy=compact"))
	c := pagetest.New(t, cluster.Bootstrap(), Register)
	c.Expect(c.Post("/topics/empty?name=t"), "is empty already")
	c.Expect(c.Post("/topics/empty?name=compacted"), "set it to compact,delete first")
	produce(t, c, "t", 3)
	preview, stale := c.Post("/topics/empty?name=t"), c.Post("/topics/empty?name=t")
	c.Expect(preview, "Up to 3 records in 1 partition", `{"topic": "t", "partition": 0, "offset": 3}`)
	produce(t, c, "t", 2)
	c.Expect(c.Confirm(preview, "x"), "nothing was changed")
	c.Expect(c.Confirm(preview, "t"), "were deleted")
	c.Expect(c.Post("/topics/empty?name=t"), "Up to 2 records", `"offset": 5}`)

	c.Expect(c.Confirm(c.Post("/topics/delete", "name", "t"), "t"), "was deleted")
	c.Await("/topics/topic?name=t", "There is no topic")
	c.Expect(c.Confirm(c.Post("/topics/create", "name", "t"), ""), "was created")
	c.Await("/topics/topic?name=t", "Healthy")
	c.Expect(c.Confirm(stale, "t"), admin.ErrRecreated.Error())
}

func TestListAndSettings(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Topic("a", 2, "retention.bytes=1073741824"), weirtest.Topic("b", 1, "cleanup.policy=compact"))
	c := pagetest.New(t, cluster.Bootstrap(), Register)
	produce(t, c, "a", 3)
	for _, text := range []string{`"Records">3<`, "7d or 1GiB", `"Retention">unlimited<`, `"Cleanup">compact<`, `"Rate">0/s<`} {
		c.Await("/topics?sort=-records&refresh=1", text)
	}

	c.Await("/topics/config?name=a&q=preallocate", `Weir ignores this key.</strong></div></td>`)
	c.Await("/topics/config?name=a&q=preallocate", `<td class="actions"><div class="row"></div></td>`)
	c.Expect(c.Get("/topics/config?name=a&q=retention.ms"), `class="description"`, "key=retention.ms")
	c.Expect(c.Get("/topics/configure?name=a&key=retention.ms"), `value="7d"`, "such as 7d")
	c.Expect(c.Post("/topics/configure", "name", "a", "key", "retention.bytes", "value", "10GiB"), "retention.bytes=10737418240", "(10GiB)")
	c.Expect(c.Post("/topics/configure", "name", "a", "key", "retention.ms", "value", "1h"), "This can delete records", typeName)
	c.Expect(c.Post("/topics/configure", "name", "a", "key", "retention.ms", "value", "7"), "(milliseconds)")
	c.Expect(c.Post("/topics/configure", "name", "a", "key", "retention.ms", "value", "1M"), "takes a number of milliseconds")
}

func TestRateMeter(t *testing.T) {
	m := rateMeter{readings: map[string]reading{}}
	for _, step := range []struct {
		ms   int64
		id   byte
		ends int64
		want float64
	}{{0, 1, 100, -1}, {2000, 1, 120, 10}, {2100, 1, 130, 10}, {4000, 1, 160, 20}, {6000, 2, 500, -1}, {60_000, 2, 900, -1}} {
		if got := m.add(time.UnixMilli(step.ms), map[string]reading{"t": {id: [16]byte{step.id}, ends: step.ends}})["t"]; got != step.want {
			t.Errorf("%+v: %v", step, got)
		}
	}
}

func TestProtectedTopicOffersNoDeletion(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Topic("kept", 1), weirtest.Topic("free", 1))
	c := pagetest.New(t, cluster.Bootstrap(), Register)
	if err := admin.AddProtections(t.Context(), c.Client, []policy.Protection{{Name: "kept"}}, nil); err != nil {
		t.Fatal(err)
	}
	c.Await("/topics/topic?name=kept", "This topic cannot be deleted")
	c.ExpectNone(c.Get("/topics/topic?name=kept&refresh=1"), "/topics/empty", "/topics/delete")
	c.Expect(c.Get("/topics/topic?name=free"), "/topics/empty", "/topics/delete")
}

func TestSchemasAreNoOrdinaryTopic(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Topic("_schemas", 1), weirtest.Topic("_own", 1))
	c := pagetest.New(t, cluster.Bootstrap(), Register)
	c.Expect(c.Get("/topics"), "_own")
	c.ExpectNone(c.Get("/topics"), "_schemas")
	c.Expect(c.Get("/topics?show=all"), "_schemas", "Internal")
	c.ExpectNone(c.Get("/topics/topic?name=_schemas"), "/topics/add-partitions")
}

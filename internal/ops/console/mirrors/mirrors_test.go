package mirrors

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/console/groups"
	"weir/internal/ops/console/pagetest"
	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/web"
	"weir/weirtest"
)

func TestPagesShowAMirrorAndAConflict(t *testing.T) {
	source := weirtest.Start(t, weirtest.Topic("orders", 2), weirtest.Topic("both", 1),
		weirtest.Setting("transaction.state.log.num.partitions", "1"))
	target := weirtest.Start(t, weirtest.Topic("both", 1), weirtest.Setting("offsets.topic.num.partitions", "1"))
	c := pagetest.New(t, target.Bootstrap(), func(r *web.Router) {
		Register(r)
		topics.Register(r)
		groups.Register(r)
	})
	c.Await(linksPath, "No links")

	link, reader := mirror.Link{Name: "dr", Counter: 1, Topics: ".*"}, admin.MirrorReader(c.Client, 0)
	_, err := reader.Read(t.Context())
	if err == nil {
		link.Source, err = mirror.NewSource([]string{source.Bootstrap()}, nil)
	}
	if err == nil {
		err = reader.Write(t.Context(), link.Edits())
	}
	if err != nil {
		t.Fatal(err)
	}
	c.Await(linksPath, "of 2 partitions")
	c.Await(linksPath, "exist here already are not mirrored: both")
	c.Await(web.TopicURL("orders")+"&refresh=1", "This topic is a mirror")

	producer, err := kgo.NewClient(kgo.SeedBrokers(source.Addrs()...), kgo.TransactionalID("shop"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(err)
	defer producer.Close()
	check(producer.BeginTransaction())
	record := &kgo.Record{Topic: "orders", Timestamp: time.Now().Add(-time.Minute)}
	check(producer.ProduceSync(t.Context(), record).FirstErr())
	check(group.Store(t.Context(), c.Client, "billing", group.Offsets{{Topic: "orders"}: 0}))
	c.Await(linksPath,
		"are open in orders-0. Consumers that read only committed records wait until they end there, at "+
			source.Bootstrap())
	c.Await(web.GroupURL("billing"), "must end on the source of link dr")
	c.Await(linksPath, `"Lag">0<`)

	v, err := reader.Read(t.Context())
	check(err)
	paused := *v.State.Link("dr")
	paused.Counter, paused.Paused = paused.Counter+1, true
	check(reader.Write(t.Context(), paused.Edits()))
	c.Await(linksPath, "the source may have more records")
	c.ExpectNone(c.Get(linksPath), `"Lag">0<`, `"Behind by">0`)
}

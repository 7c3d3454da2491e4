package doctor_test

import (
	"crypto/tls"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

func TestFaultsOfApplicationsAreNamed(t *testing.T) {
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(1, testnode.Member{}),
		Props:   map[string]string{"transaction.state.log.num.partitions": "1", "auto.create.topics.enable": "false"},
	})
	c.Start(t)
	n, ctx := c.Node(1), t.Context()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	app := n.Client(t, kgo.ClientID("app"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	admin := kadm.NewClient(app)
	fence := func(id string) {
		producer, epoch, err := n.Client(t, kgo.TransactionalID(id)).ProducerID(ctx)
		must(nil, err)
		_, _, err = n.Client(t, kgo.TransactionalID(id)).ProducerID(ctx)
		must(nil, err)
		add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: id, ProducerID: producer, ProducerEpoch: epoch, Group: "g"}
		must(app.Request(ctx, add))
	}
	lookUp := func(topic string, create bool) {
		topics := []kmsg.MetadataRequestTopic{{Topic: &topic}}
		must(app.Request(ctx, &kmsg.MetadataRequest{Topics: topics, AllowAutoTopicCreation: create}))
	}
	for range 20 {
		lookUp("awaited", false)
	}
	fence("healthy-restart")
	for range 5 {
		fence("shared")
		lookUp("oders", true)
		lookUp("healthy-topic", true)
		lookUp("healthy-probe", false)
		if _, err := new(tls.Dialer).DialContext(ctx, "tcp", n.Addr); err == nil {
			t.Fatal("the listener has accepted TLS")
		}
		must(admin.CreateTopics(ctx, 1, 3, nil, "three-replicas"))
	}
	for range 7 {
		tool := kadm.NewClient(n.Client(t, kgo.ClientID("healthy-app")))
		must(tool.CreateTopics(ctx, 3, 1, nil, "healthy-topic"))
		must(tool.UpdatePartitions(ctx, 3, "healthy-topic"))
	}
	must(admin.CreateTopic(ctx, 3, 1, map[string]*string{"retention.ms": new("1200000")}, "hot"))
	must(admin.CreateTopic(ctx, 3, 1, nil, "healthy-burst"))
	records := []*kgo.Record{oldRecord("hot"), {Topic: "hot", Timestamp: time.Now().Add(-2 * time.Minute)}}
	for i := range int32(18_000) {
		records = append(records, &kgo.Record{Topic: "hot"}, &kgo.Record{Topic: "healthy-topic", Partition: i % 3})
		records = append(records, &kgo.Record{Topic: "healthy-burst"})
	}
	must(app.ProduceSync(ctx, records...).First())

	out := testnode.Weir(t, "", "doctor", "--bootstrap-server", n.Addr).IgnoreHostDisk()
	for _, want := range []string{
		"the topic oders, which does not exist", "transactional id shared gets errors", "its own transactional.id",
		"client app@", "INVALID_REPLICATION_FACTOR", "hot-0 got 100 %", "hot keeps records much longer",
		"the topic awaited", "looks like TLS",
	} {
		if out.Code != 0 || !strings.Contains(out.Stdout, want) || strings.Contains(out.Stdout, "healthy-") {
			t.Fatalf("want %q and nothing healthy in %+v", want, out)
		}
	}
}

func TestProducerThatOnlyAbortsIsNamedUntilItCommits(t *testing.T) {
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(1, testnode.Member{}),
		Props:   map[string]string{"transaction.state.log.num.partitions": "1"},
	})
	c.Start(t)
	p := c.Node(1).Client(t, kgo.TransactionalID("job"), kgo.AllowAutoTopicCreation())
	for i, step := range []struct {
		end   kgo.TransactionEndTry
		times int
		named bool
	}{
		{kgo.TryAbort, 9, false},
		{kgo.TryCommit, 1, false},
		{kgo.TryAbort, 11, false},
		{kgo.TryAbort, 1, true},
		{kgo.TryCommit, 1, false},
	} {
		for range step.times {
			err := errors.Join(
				p.BeginTransaction(),
				p.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(),
				p.EndTransaction(t.Context(), step.end),
			)
			if err != nil {
				t.Fatal(err)
			}
		}
		out := testnode.Weir(t, "", "doctor", "-b", c.Node(1).Addr).IgnoreHostDisk()
		if out.Code != 0 || strings.Contains(out.Stdout, "aborts every transaction") != step.named {
			t.Fatalf("step %d: %+v", i, out)
		}
	}
}

package topic

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"weir/internal/ops/admin/group"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

func describeUse(name string) shorttest.Command {
	return func(ctx context.Context, s *Session) error { return Describe(ctx, s, []string{name}, true) }
}

func listUnused(period time.Duration) shorttest.Command {
	return func(ctx context.Context, s *Session) error { return ListUnused(ctx, s, false, period) }
}

func TestUse(t *testing.T) {
	t.Parallel()
	cluster := weirtest.Start(t, weirtest.Setting("offsets.topic.num.partitions", "1"),
		weirtest.Topic("busy", 1), weirtest.Topic("idle", 1), weirtest.Topic("kept", 1),
		weirtest.Topic("dlq.a", 1, "errors.deadletterqueue.group.enable=true"))
	c := shorttest.Connect(t, cluster.Bootstrap())
	writer := c.NewClient(kgo.ClientID("shop\x1b[2J"))
	c.Check(writer.ProduceSync(t.Context(), &kgo.Record{Topic: "busy"}).FirstErr())
	c.Check(group.Store(t.Context(), c.Client, "audit", group.Offsets{{Topic: "kept"}: 0}))
	cluster.Node(1).Restart() // the broker then watches all topics at once
	c.NewClient(kgo.ClientID("till"), kgo.ConsumerGroup("ledger"), kgo.ConsumeTopics("busy"))

	c.Await(plain, describeUse("busy"), 0, `Newest record: 2.* writer "shop\S+ \S+ - .* reader till \S+ ledger `)
	c.Expect(plain, describeUse("kept"), 0, `Last write: none .* Newest record: none .* reader - - audit - -`)
	c.Expect(asJSON, describeUse("busy"), 0, `"readers": ?\[\{"clientId": ?"till",.*"group": ?"ledger", ?"members": ?1`)
	c.Expect(asJSON, describe("busy"), 0, `"use": ?null`)
	if output, _ := c.Output(plain, describe("busy")); strings.Contains(output, "Last write") {
		t.Errorf("the output for scripts has changed: %s", output)
	}
	c.Expect(shorttest.Answer("no", nil), remove("busy"), 1, `Clients: "shop[^\x1b]*Clients: till .*ledger.*Type yes`)

	c.Await(plain, listUnused(time.Millisecond), 0,
		`LAST READ idle 1 [^:]*judge kept: groups .*: audit. Cannot judge dlq.a: it takes the dead letters[^:]*$`)
	c.Expect(asJSON, listUnused(time.Hour), 0, `^\[ ?\] .*Cannot judge idle: the brokers have watched it for only`)
	c.Expect(yes, remove("idle"), 0, ` 1 Deleted topic idle. Last write to idle: none`)
}

func TestJobThatPollsEmptyTopicsReadsEach(t *testing.T) {
	t.Parallel()
	cluster := weirtest.Start(t, weirtest.Topic("first", 1), weirtest.Topic("second", 1))
	c := shorttest.Connect(t, cluster.Bootstrap())
	byName := kgo.MaxVersions(kversion.V2_8_0())
	job, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()), kgo.ClientID("job"), byName)
	c.Check(err)
	defer job.Close()
	for _, topic := range []string{"first", "second"} {
		req := kmsg.NewPtrFetchRequest()
		partitions := []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()}
		req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: partitions}}
		_, err := req.RequestWith(t.Context(), job.SeedBrokers()[0])
		c.Check(err)
	}
	c.Await(plain, describeUse("second"), 0, `reader job `)
}

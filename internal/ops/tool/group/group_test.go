package group

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

var plain, yes, asJSON = short.Session{}, short.Session{Yes: true}, short.Session{Output: "json"}

func start(t *testing.T) *shorttest.Cluster {
	t.Parallel()
	c := shorttest.Connect(t, weirtest.Start(t, weirtest.Topic("t", 2), weirtest.Topic("other", 1),
		weirtest.Setting("offsets.topic.num.partitions", "1"),
		weirtest.Setting("share.coordinator.state.topic.num.partitions", "1"), weirtest.Setting("group.initial.rebalance.delay.ms", "0")).Bootstrap())
	c.Write("t", 0, 5)
	c.Write("t", 1, 3)
	return c
}

func commit(t *testing.T, c *shorttest.Cluster, id string, offset int64) {
	c.Check(group.Store(t.Context(), c.Client, id, group.Offsets{{Topic: "t"}: offset}))
}

func describe(id string) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error { return Options{}.Describe(ctx, s, []string{id}) }
}

func seek(id string, m Move) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error { return Seek(ctx, s, id, m) }
}

func remove(ids ...string) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error { return Delete(ctx, s, ids) }
}

func TestLagAndSeek(t *testing.T) {
	c := start(t)
	commit(t, c, "billing", 4)
	c.Expect(plain, describe("billing"), 0, `lag ≥1 The lag leaves out 3 records in 1 partition.* t 0 4 5 1 t 1 - 3 -`)
	c.Expect(asJSON, Options{}.List, 0, `"topics": \["t"\], "lag": 1, "lagComplete": false`)
	c.Expect(asJSON, describe("billing"), 0, `"lag":1,"lost":0,.*"lag":null,"lost":null`)

	c.Expect(plain, seek("billing", Move{To: "start"}), 1, `t 0 4 0 -4 t 1 - 0 - The group will read up to 4 records again. Nothing was changed`)
	c.Expect(yes, seek("biling", Move{To: "start"}), 1, `did you mean billing\?`)
	c.Expect(yes, seek("billing", Move{To: "3"}), 1, `needs --offset`)
	c.Expect(yes, seek("billing", Move{To: "end", Topics: []string{"t:2"}}), 1, `no partition 2`)
	c.Expect(yes, seek("billing", Move{Shift: new(int64(-1)), Topics: []string{"t"}}), 1, `no offset in t-1`)
	c.Expect(yes, seek("billing", Move{Shift: new(int64(-1))}), 0, `CHANGE t 0 4 3 -1 Moved`)
	c.Expect(shorttest.Answer("yes", func() { commit(t, c, "billing", 2) }), seek("billing", Move{To: "end"}), 1, `changed since the preview`)
	c.Expect(yes, seek("billing", Move{Offset: new(int64(4))}), 0,
		`t 0 2 4 2 t 1 - 3 -.*outside the log.*skip up to 5 unread`)
	c.Expect(yes, seek("billing", Move{To: "1d", Topics: []string{"t:1"}}), 0,
		`CHANGE t 1 3 0 -3 Moved.* UTC.*, 1 d ago`)
	c.Expect(plain, Options{}.List, 0, `LAG billing classic Empty 0 t 4$`)

	c.Expect(plain, remove("billing"), 1, `--yes`)
	c.Expect(yes, remove("billing", "bill.*"), 1, `there is no group`)
	c.Expect(shorttest.Answer("yes", func() { commit(t, c, "billing", 1) }), remove("billing"), 1, `have moved since`)
	c.Expect(yes, remove("billing"), 0, `Deleted group billing`)
	c.Expect(asJSON, Options{}.List, 0, `^\[\]$`)
}

func TestEveryKindOfConsumer(t *testing.T) {
	c := start(t)
	for kind, options := range map[string][]kgo.Opt{
		"classic":  {kgo.ConsumerGroup("classic")},
		"consumer": {kgo.ConsumerGroup("consumer"), kgo.ServerSideBalancer(), kgo.Balancers(kgo.RangeBalancer())},
		"share":    {kgo.ShareGroup("share")},
	} {
		member := c.NewClient(append(options, kgo.ConsumeTopics("t"))...)
		c.Await(plain, describe(kind), 0, `\(`+kind+`\): Stable, 1 member.* t 1 `)
		c.Expect(yes, remove(kind), 1, `has members`)
		if kind == "share" {
			c.Expect(yes, seek(kind, Move{To: "start"}), 1, `has members`)
		} else {
			c.Expect(plain, seek(kind, Move{To: "start"}), 1, `running, with 1 member.*Nothing was changed`)
			c.Expect(yes, seek(kind, Move{To: "start"}), 0, `Moved`)
		}
		member.Close()
		c.Await(yes, seek(kind, Move{Offset: new(int64(2)), Topics: []string{"t"}}), 0, `Moved`)
		c.Await(plain, describe(kind), 0, `lag 4 .* t 0 2 5 3 t 1 2 3 1`)
		c.Expect(yes, remove(kind), 0, `Deleted`)
	}
}

func TestStreamsGroup(t *testing.T) {
	c := start(t)
	commit(t, c, "app", 4)
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.ProcessID, req.RebalanceTimeoutMillis = "app", "member", new("process"), 60000
	req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"t"}}},
	}
	heartbeat := func() {
		resp, err := req.RequestWith(t.Context(), client.Library(c.Client).Broker(1))
		c.Check(err)
		c.Check(client.Refused(resp.ErrorCode, resp.ErrorMessage))
	}
	heartbeat()
	c.Expect(plain, describe("app"), 0, `\(streams\): \w+, 1 member.* t 0 4 5 1`)
	req.MemberEpoch, req.Topology = -1, nil
	heartbeat()
	c.Expect(yes, seek("app", Move{To: "start", Topics: []string{"other"}}), 1, `not an input topic`)
	c.Expect(yes, seek("app", Move{To: "start"}), 0, `t 0 4 0 -4.*Moved.*state stores`)
	c.Expect(yes, remove("app"), 0, `Deleted`)
}

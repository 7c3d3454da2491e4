package topic

import (
	"context"
	"maps"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

func TestPreviewsNameTheGroups(t *testing.T) {
	t.Parallel()
	c := shorttest.Connect(t, weirtest.Start(t, weirtest.Topic("t", 1), weirtest.Topic("other", 1), weirtest.Setting("offsets.topic.num.partitions", "1")).Bootstrap())
	c.Write("t", 0, 5)
	c.Check(group.Store(t.Context(), c.Client, "billing", group.Offsets{{Topic: "t"}: 2}))
	c.Check(group.Store(t.Context(), c.Client, "audit", group.Offsets{{Topic: "other"}: 0}))

	c.Expect(dryRun, trim("t", 2), 0, `0 0 2 5 Last write to t: .* Groups of t: billing. Dry run`)
	c.Expect(dryRun, trim("t", 4), 0, `Group billing loses up to 3 unread records: 2 by the deletion, .* `+
		`auto.offset.reset is earliest. .* weir group seek billing start --topic t:0 Dry run`)
	c.Expect(dryRun, remove("t"), 0,
		`1 Last write to t: .* Last read of t: none .* Group billing, with 0 members, .* 3 unread records. Dry run`)
	c.Expect(dryRun, func(ctx context.Context, s *Session) error {
		return Trim(ctx, s, "t", nil, reader.Position{Time: new(time.Now().Add(7 * time.Hour))})
	}, 0, `UTC.* 7 h in the future. .* Group billing loses up to 3`)
	c.Await(dryRun, func(ctx context.Context, s *Session) error { return Set(ctx, s, "t", []string{"retention.ms=7"}) },
		0, `0 s ago. .* Group billing loses up to 3`)
	c.Expect(plain, func(ctx context.Context, s *Session) error { return Unset(ctx, s, "t", []string{"retention.ms"}) }, 0, `is not set for topic t`)

	grow := func(leaveGroups bool) shorttest.Command {
		return func(ctx context.Context, s *Session) error { return AddPartitions(ctx, s, "t", 1, leaveGroups) }
	}
	c.Expect(yes, grow(true), 0, `from its first record .*: billing.`)
	c.Expect(yes, grow(false), 0, `get offset 0 .*: billing. Warning: [^:]*$`)
	got, err := group.Committed(t.Context(), c.Client, "billing")
	want := map[client.Partition]group.Commit{
		{Topic: "t"}:               {Offset: 2, LeaderEpoch: -1},
		{Topic: "t", Partition: 1}: {LeaderEpoch: -1}, // from the coordinator
		{Topic: "t", Partition: 2}: {LeaderEpoch: -1},
	}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("the offsets are %v (%v), want %v", got, err, want)
	}
	c.NewClient(kgo.ConsumerGroup("live"), kgo.ConsumeTopics("t"))
	c.Await(dryRun, grow(false), 0, `from its first record .*: live`)
}

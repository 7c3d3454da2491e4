package topic

import (
	"context"
	"testing"

	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

func TestSetReplicas(t *testing.T) {
	t.Parallel()
	const offsets = "__consumer_offsets"
	nodes := weirtest.Start(t, weirtest.Nodes(3), weirtest.Topic(offsets, 1),
		weirtest.Setting("min.insync.replicas", "2"))
	c := shorttest.Connect(t, nodes.Bootstrap())
	set := func(factor int) shorttest.Command {
		return func(ctx context.Context, s *Session) error { return SetReplicas(ctx, s, "t", factor) }
	}
	c.Expect(plain, create(New{Partitions: 1, Replicas: 1}, "t"), 0, `Created`)
	c.Write("t", 0, 3)
	c.Expect(yes, set(4), 1, `cannot change`)
	c.Expect(Session{DryRun: true}, set(3), 0, `without a throttle`)
	c.Expect(yes, set(1), 0, `1 replica already`)
	c.Expect(plain, set(3), 0, `has started`)
	c.Await(asJSON, describe("t"), 0, `"isr": ?\[\d, ?\d, ?\d\]`)
	c.Await(plain, set(1), 1, `fewer failures.*add --yes`)
	c.Await(yes, set(1), 0, `fewer failures`)
	c.Await(plain, describe("t"), 0, `1 partition, 1 replica`)

	dryRun := Session{DryRun: true}
	c.Await(dryRun, set(2), 0, `With min.insync.replicas=2, .* while any one replica is down`)
	c.Await(yes, set(2), 0, `has started`)
	c.Await(dryRun, set(3), 0, `without a throttle\. Dry run`)

	shrink := func(ctx context.Context, s *Session) error { return SetReplicas(ctx, s, offsets, 1) }
	c.Await(yes, shrink, 1, `cannot fall except with weir reassign-partitions`)
}

package topic

import (
	"context"
	"testing"

	"weir/internal/tool/internal/short/shorttest"
	"weir/weirtest"
)

func TestEnsure(t *testing.T) {
	t.Parallel()
	c := shorttest.Connect(t, weirtest.Start(t).Bootstrap())
	ensure := func(partitions int32, replicas int16, settings ...string) shorttest.Command {
		return func(ctx context.Context, s *Session) error {
			return Ensure(ctx, s, "t", New{Partitions: partitions, Replicas: replicas, Settings: settings})
		}
	}
	show := func(ctx context.Context, s *Session) error {
		return Config(ctx, s, "t", []string{"retention.ms"}, false)
	}
	first := ensure(2, -1, "retention.ms=2d", "retention.bytes=1GiB", "cleanup.policy=compact,delete")
	c.Expect(plain, first, 0, `Created topic t with 2 partitions`)
	c.Expect(plain, first, 0, `retention.ms 172800000 172800000`)
	c.Expect(plain, ensure(1, -1), 1, `cannot be removed`)
	c.Expect(plain, ensure(-1, 2), 1, `it has 1 replica;`)
	c.Expect(plain, ensure(9, 1, "retention.ms=1d"), 1, `weir topic set t retention.ms=86400000`)
	c.Expect(plain, ensure(9, 1, "retention.m=1"), 1, `did you mean`)
	c.Expect(plain, show, 0, ` 2d topic`)
	c.Expect(plain, ensure(3, 1, "retention.ms=3d"), 0, `has 3 partitions now`)
	c.Await(plain, show, 0, ` 3d topic`)
}

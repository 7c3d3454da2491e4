package topic

import (
	"context"
	"strings"
	"testing"

	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

func TestCommandsSayWhenRecordsAreDeleted(t *testing.T) {
	t.Parallel()
	c := shorttest.Connect(t, weirtest.Start(t).Bootstrap())
	set := func(args ...string) shorttest.Command {
		return func(ctx context.Context, s *Session) error { return Set(ctx, s, "t", args) }
	}
	const truth = `up to 7d \(segment.ms\) beyond the retention of 1d. Set segment.ms=6h`
	c.Expect(plain, create(New{Partitions: 1, Replicas: 1, Settings: []string{"retention.ms=1d"}}, "t"), 0, truth)
	c.Expect(plain, describe("t"), 0, truth)
	c.Expect(yes, set("retention.ms=0"), 0, `segment.ms=1s`)
	for i, quiet := range []shorttest.Command{
		set("max.message.bytes=1000"),
		set("retention.ms=-1"),
		set("retention.ms=1d", "segment.ms=6h"),
		describe("t"),
		set("cleanup.policy=compact", "segment.ms=7d"),
		set("cleanup.policy=compact,delete", "max.compaction.lag.ms=1h"),
		create(New{Partitions: 1, Replicas: 1}, "defaults"),
		describe("defaults"),
	} {
		if out, code := c.Output(yes, quiet); code != 0 || strings.Contains(out, "whole segments") {
			t.Errorf("command %d exits with %d: %s", i, code, out)
		}
	}
}

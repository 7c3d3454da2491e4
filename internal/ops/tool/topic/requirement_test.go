package topic

import (
	"context"
	"testing"

	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

func TestEnforcementNeedsConsent(t *testing.T) {
	t.Parallel()
	c := shorttest.Connect(t, weirtest.Start(t, weirtest.Registry()).Bootstrap())
	set := func(args ...string) shorttest.Command {
		return func(ctx context.Context, s *Session) error { return Set(ctx, s, "t", args) }
	}
	const on, mode = "confluent.value.schema.validation=true", "weir.schema.validation.mode="
	c.Expect(plain, create(New{Partitions: 1, Replicas: 1, Settings: []string{on}}, "t"), 1, `t-value has no schema`)
	c.Expect(plain, create(New{Partitions: 1, Replicas: 1}, "t"), 0, `Created`)
	c.Expect(plain, set(mode+"enforce"), 1, `no effect.*--yes`)
	c.Expect(plain, set(on), 1, `t-value has no schema.*--yes`)
	c.Expect(plain, set(on, mode+"trial"), 0, `Changed 2 settings`)
	c.Expect(yes, set(mode+"enforce"), 0, `Changed 1 setting.*found no offending record`)
	c.Expect(plain, set(mode+"trial"), 1, `will accept values.*--yes`)
}

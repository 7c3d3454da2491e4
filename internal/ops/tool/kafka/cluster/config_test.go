package cluster

import (
	"context"
	"testing"

	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

func TestConfigKnowsOwnKeysThatAreNotSet(t *testing.T) {
	nodes := weirtest.Start(t, weirtest.Setting("weir.auto.drain.enable", "true"))
	c := shorttest.Connect(t, nodes.Bootstrap())
	show := func(all bool, keys ...string) shorttest.Command {
		return func(ctx context.Context, s *short.Session) error { return Config(ctx, s, AllBrokers, keys, all) }
	}
	var plain short.Session
	c.Expect(plain, show(false, "weir.min.insync.racks"), 0, `weir.min.insync.racks 1 - default`)
	c.Expect(plain, show(false, "weir.auto.drain.enable"), 0, `SOURCE weir.auto.drain.enable true - file( hint|$)`)
	c.Expect(plain, show(true), 0, `weir.min.insync.racks 1 - default`)
	c.Expect(plain, show(false, "weir.min.insync.rack"), 1, `weir.min.insync.racks`)
}

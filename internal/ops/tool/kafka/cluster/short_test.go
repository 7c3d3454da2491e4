package cluster

import (
	"context"
	"testing"

	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

func TestShortCommands(t *testing.T) {
	nodes := weirtest.Start(t, weirtest.Nodes(3), weirtest.Topic("t", 3))
	c := shorttest.Connect(t, nodes.Node(1).Addr())
	plain, asJSON := short.Session{}, short.Session{Output: "json"}
	set := func(broker int32, args ...string) shorttest.Command {
		return func(ctx context.Context, s *short.Session) error { return Set(ctx, s, broker, args) }
	}
	show := func(ctx context.Context, s *short.Session) error {
		return Config(ctx, s, 2, []string{"message.max.bytes"}, false)
	}
	c.Expect(plain, Info, 0, `3 brokers, 1 topic, 3 partitions`)
	c.Await(asJSON, Health, 0, `"healthy": true.*"brokersUp": \[1,2,3\], "brokersDown": \[\]`)

	c.Expect(plain, set(AllBrokers, "log.retention.ms=1h"), 1, `will be deleted.*--yes`)
	c.Expect(plain, set(AllBrokers, "log.retention.hours=200"), 1, `use log.retention.ms=720000000`)
	c.Expect(plain, set(AllBrokers, "auto.create.topics.enable=false"), 1, `edit each node's file`)
	c.Expect(plain, set(AllBrokers, "mesage.max.bytes=1"), 1, `did you mean message.max.bytes\?`)
	c.Expect(plain, set(7, "message.max.bytes=2MiB"), 1, `broker 7 is not`)
	c.Expect(short.Session{DryRun: true}, set(2, "listener.name.x.ssl.key.password=hunter2"), 0,
		`NEW \S+ \(hidden\) \(hidden\) Warning: \S+password decides who can connect[^=]* Dry run`)
	c.Expect(plain, set(AllBrokers, "message.max.bytes=2MiB"), 0, `all brokers`)
	c.Await(plain, show, 0, `2097152 2MiB cluster`)
	c.Expect(plain, set(2, "message.max.bytes=3MB"), 0, `broker 2`)
	c.Await(plain, show, 0, `3000000 3MB broker`)
	c.Expect(plain, set(2, "weir.remote.storage.keep.objects=false"), 1, `Set it for all brokers.*--yes`)

	nodes.Node(3).Stop()
	c.Await(asJSON, Health, 1, `"healthy": false.*"brokersDown": \[3\].*broker 3 is down.*weir doctor`)
	c.Await(plain, Brokers, 0, ` down 0 3 -$`)
}

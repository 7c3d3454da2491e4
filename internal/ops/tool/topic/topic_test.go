package topic

import (
	"context"
	"math"
	"testing"

	"weir/internal/ops/admin/reader"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

var plain, yes, dryRun, asJSON = Session{}, Session{Yes: true}, Session{Yes: true, DryRun: true}, Session{Output: "json"}

func create(n New, names ...string) shorttest.Command {
	return func(ctx context.Context, s *Session) error { return Create(ctx, s, names, n) }
}

func describe(names ...string) shorttest.Command {
	return func(ctx context.Context, s *Session) error { return Describe(ctx, s, names, false) }
}

func remove(names ...string) shorttest.Command {
	return func(ctx context.Context, s *Session) error { return Delete(ctx, s, names) }
}

func trim(name string, offset int64, ids ...int32) shorttest.Command {
	return func(ctx context.Context, s *Session) error {
		return Trim(ctx, s, name, ids, reader.Position{Offset: offset})
	}
}

func list(ctx context.Context, s *Session) error { return List(ctx, s, false) }

func TestListLeavesOutTheSchemas(t *testing.T) {
	t.Parallel()
	c := shorttest.Connect(t, weirtest.Start(t, weirtest.Topic("_schemas", 1), weirtest.Topic("_own", 1)).Bootstrap())
	c.Expect(plain, list, 0, `REPLICAS _own 1 1$`)
	c.Expect(plain, func(ctx context.Context, s *Session) error { return List(ctx, s, true) }, 0, `_schemas`)
}

func TestSettings(t *testing.T) {
	t.Parallel()
	c := shorttest.Connect(t, weirtest.Start(t).Bootstrap())
	set := func(args ...string) shorttest.Command {
		return func(ctx context.Context, s *Session) error { return Set(ctx, s, "t", args) }
	}
	show := func(ctx context.Context, s *Session) error {
		return Config(ctx, s, "t", []string{"retention.ms", "retention.bytes"}, false)
	}
	n := New{Partitions: 2, Replicas: -1, Settings: []string{"retention.ms=2d", "retention.bytes=10GiB"}}
	c.Expect(asJSON, create(n, "t"), 0, `^\[ \{"topic": "t", "partitions": 2, "replicas": 1, "created": true\} \]`)
	c.Expect(plain, create(n, "t"), 1, `already exists`)
	n.IfNotExists = true
	c.Expect(plain, create(n, "t"), 0, `left as it is`)
	c.Expect(plain, create(n, "__consumer_offsets"), 1, `themselves`)

	c.Expect(plain, set("retention.ms=1d"), 1, `will be deleted.*--yes`)
	c.Expect(dryRun, set("retention.ms=1d"), 0, `nothing was changed`)
	c.Expect(yes, set("retention.ms=1d", "retention.byte=1"), 1, `did you mean retention.bytes\?`)
	c.Expect(plain, show, 0, `retention.bytes 10737418240 10GiB topic retention.ms 172800000 2d topic`)
	c.Expect(plain, set("retention.ms=3d"), 0, `Changed 1 setting`)
	c.Expect(yes, func(ctx context.Context, s *Session) error { return Unset(ctx, s, "t", []string{"retention.bytes"}) }, 0, `Changed`)
	c.Await(plain, show, 0, `retention.bytes -1 unlimited default retention.ms 259200000 3d topic`)
}

func TestDestructiveChangesNeedAnExactNameAndConsent(t *testing.T) {
	t.Parallel()
	c := shorttest.Connect(t, weirtest.Start(t, weirtest.Topic("a.b", 2), weirtest.Topic("axb", 1), weirtest.Topic("kv", 1, "cleanup.policy=compact")).Bootstrap())
	c.Write("a.b", 0, 3)
	c.Write("a.b", 1, 2)
	c.Write("kv", 0, 1)
	for _, command := range []shorttest.Command{
		remove("a.b"), trim("a.b", math.MaxInt64), func(ctx context.Context, s *Session) error { return AddPartitions(ctx, s, "a.b", 1, false) },
	} {
		c.Expect(plain, command, 1, `Nothing was changed.*--yes`)
		c.Expect(shorttest.Answer("", nil), command, 1, `Type yes.*Nothing was changed`)
		c.Expect(dryRun, command, 0, `nothing was changed`)
	}
	c.Expect(yes, remove("a.*"), 1, `there is no topic`)
	c.Expect(yes, remove("a.b", "missing"), 1, `there is no topic "missing"`)
	c.Expect(yes, trim("a.b", 1), 1, `needs --partitions`)
	c.Expect(yes, trim("a.b", 3, 0, 1), 1, `a.b-1 ends at offset 2`)
	c.Expect(yes, trim("kv", math.MaxInt64), 1, `cleanup.policy`)
	c.Expect(plain, describe("a.b"), 0, `2 partitions.* 0 1 1 1 0 3 healthy 1 1 1 1 0 2 healthy`)

	c.Expect(yes, trim("a.b", 1, 1), 0, `Deleted records from 1 partition.* whole segments only`)
	c.Expect(shorttest.Answer("yes", func() { c.Write("a.b", 0, 1) }), trim("a.b", math.MaxInt64, 0), 0, `Deleted records`)
	c.Expect(asJSON, describe("a.b"), 0, `"end":4,[^}]*"start":3\},\{"end":2,[^}]*"start":1\}`) // only what the preview showed

	recreate := func() {
		c.Expect(yes, remove("a.b"), 0, `Deleted topic a.b`)
		c.Expect(plain, create(New{Partitions: 2, Replicas: 1}, "a.b"), 0, `Created`)
		c.Await(plain, describe("a.b"), 0, `healthy`)
	}
	c.Expect(shorttest.Answer("yes", recreate), trim("a.b", math.MaxInt64), 1, `deleted and created again`)
	c.Expect(shorttest.Answer("yes", recreate), remove("a.b"), 1, `deleting topic a.b`)
	c.Await(plain, list, 0, `a.b 2 1 axb 1 1 kv 1 1$`)
}

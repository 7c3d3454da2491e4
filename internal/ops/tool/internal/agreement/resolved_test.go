package agreement

import (
	"context"
	"testing"

	"weir/internal/ops/tool/apply"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/internal/ops/tool/topic"
	"weir/weirtest"
)

func applyText(text string) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error {
		spec, err := apply.LoadText("f", []byte(text))
		if err != nil {
			return err
		}
		return apply.Run(ctx, s, spec, apply.Options{})
	}
}

func setTopic(name string, pairs ...string) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error { return topic.Set(ctx, s, name, pairs) }
}

func unsetTopic(name, key string) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error { return topic.Unset(ctx, s, name, []string{key}) }
}

func TestEveryWayToTheSameStateNeedsConsent(t *testing.T) {
	nodes := weirtest.Start(t, weirtest.Nodes(2), weirtest.Setting("min.insync.replicas", "2"))
	c := shorttest.Connect(t, nodes.Bootstrap())
	var plain short.Session
	c.Expect(plain, applyText("topics: {t: {replicas: 2, config: {min.insync.replicas: 1, retention.ms: 1d}}}"), 0, ``)
	create := func(n topic.New) shorttest.Command {
		return func(ctx context.Context, s *short.Session) error { return topic.Create(ctx, s, []string{"u"}, n) }
	}
	for _, command := range []shorttest.Command{
		setTopic("t", "min.insync.replicas = 2"),
		unsetTopic("t", "min.insync.replicas"),
		create(topic.New{Partitions: 1, Replicas: 2}),
		create(topic.New{Partitions: 1, Replicas: -1, Settings: []string{"min.insync.replicas = 2"}}),
		applyText("topics: {t: {config: {min.insync.replicas: 2}}}"),
		applyText("topics: {t: {config: {min.insync.replicas: default}}}"),
		applyText("topics: {u: {replicas: 2}}"),
		applyText("topics: {u: {config: {min.insync.replicas: 2}}}"),
	} {
		c.Await(plain, command, 1, `No replica to spare.*--yes`)
	}
	c.Expect(plain, applyText("topics: {t: {config: {retention.ms: default}}}"), 0, `Made 1 change`)
}

func TestTheBuiltInMinimumNeedsNoConsent(t *testing.T) {
	c := shorttest.Connect(t, weirtest.Start(t, weirtest.Nodes(2)).Bootstrap())
	var plain short.Session
	c.Expect(plain, applyText("topics: {t: {replicas: 2, config: {min.insync.replicas: 1}}, u: {replicas: 2}}"), 0, ``)
	c.Expect(plain, unsetTopic("t", "min.insync.replicas"), 0, `Changed`)
	c.Expect(plain, func(ctx context.Context, s *short.Session) error {
		return topic.Create(ctx, s, []string{"v"}, topic.New{Partitions: 1, Replicas: 2})
	}, 0, `Created`)
}

func TestASettingIsJudgedAgainAfterTheQuestion(t *testing.T) {
	c := shorttest.Connect(t, weirtest.Start(t, weirtest.Topic("t", 1)).Bootstrap())
	lengthen := func() { c.Expect(short.Session{}, applyText("topics: {t: {config: {retention.ms: 90d}}}"), 0, ``) }
	shorten := setTopic("t", "retention.ms=1d")
	c.Expect(shorttest.Answer("yes", lengthen), shorten, 1, `retention.ms has become "7776000000" since the preview`)
	c.Expect(shorttest.Answer("yes", nil), shorten, 0, `Changed`)
}

package agreement

import (
	"context"

	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/kafka/cluster"
	"weir/internal/ops/tool/topic"
	"weir/weirtest"
)

// setTopic changes a key of topic t, or resets it for "".
func (r row) setTopic(key, value string) row {
	r.path, r.form = "/topics/configure", []string{"name", "t", "key", key, "value", value}
	r.command = func(ctx context.Context, s *short.Session) error {
		return topic.Set(ctx, s, "t", []string{key + "=" + value})
	}
	if value == "" {
		r.form = append(r.form, "reset", "1")
		r.command = func(ctx context.Context, s *short.Session) error { return topic.Unset(ctx, s, "t", []string{key}) }
	}
	return r
}

// setBrokers changes a key of broker 1, or of all brokers.
func (r row) setBrokers(broker int32, key, value string) row {
	r.path, r.form = "/brokers/configure", []string{"id", "1", "key", key, "value", value}
	if broker == cluster.AllBrokers {
		r.form = append(r.form, "scope", "all")
	}
	r.command = func(ctx context.Context, s *short.Session) error {
		return cluster.Set(ctx, s, broker, []string{key + "=" + value})
	}
	return r
}

func listSettingRows() []row {
	const all, retention, keep = cluster.AllBrokers, "log.retention.ms", "weir.remote.storage.keep.objects"
	deletion, one := []string{"will be deleted"}, withTopic("t", 1)
	daily, unknown := withTopic("t", 1, "retention.ms=86400000"), []string{"unknown, so"}
	three := append(withTopic("t", 1), weirtest.Nodes(3))
	stopThird := func(s *scene) { s.nodes.Node(3).Stop() }
	lengthenThird := func(s *scene) {
		s.Expect(short.Session{}, row{}.setBrokers(3, retention, "90d").command, 0, "Changed")
		s.console.Await("/brokers/config?id=3&q="+retention, "90d")
	}
	listKey := func(s *scene) { // brokers describe the key once it is set
		s.Expect(short.Session{}, row{}.setBrokers(all, keep, "true").command, 0, "Changed")
		s.console.Await("/brokers/config?id=1&q="+keep, "key="+keep)
	}
	return []row{
		row{name: "longer", cluster: one, want: proceeds, omits: deletion}.setTopic("retention.ms", "30d"),
		row{
			name: "without a unit", cluster: one, prepare: useTopic, want: asks,
			says: []string{"after only 7 ms", "billing loses up to 291"},
		}.setTopic("retention.ms", "7"),
		row{name: "reset to longer", cluster: daily, want: proceeds, omits: deletion}.
			setTopic("retention.ms", ""),
		row{
			name: "reset to shorter", cluster: withTopic("t", 1, "retention.ms=-1"), want: asks,
			says: []string{"will be deleted", "7 d(ays)? ago"},
		}.setTopic("retention.ms", ""),
		row{
			name: "reset beside a stopped broker", prepare: stopThird, want: asks, says: deletion,
			cluster: append(withTopic("t", 1, "retention.ms=86400000"), weirtest.Nodes(3)),
		}.setTopic("retention.ms", ""),
		row{name: "no spare replica", cluster: three, want: asks, says: []string{"No replica to spare"}}.
			setTopic("min.insync.replicas", "3"),
		row{name: "invalid", cluster: one, want: refuses, says: []string{"1M"}}.setTopic("retention.ms", "1M"),

		row{name: "longer on one", want: proceeds, omits: deletion}.setBrokers(1, retention, "30d"),
		row{name: "longer on all", cluster: three, want: proceeds, omits: deletion}.setBrokers(all, retention, "30d"),
		row{name: "shorter on all", want: asks, says: deletion, omits: unknown}.
			setBrokers(all, retention, "1d"),
		row{name: "shorter than one broker's", cluster: three, prepare: lengthenThird, want: asks, says: deletion}.
			setBrokers(all, retention, "30d"),
		row{name: "beside a stopped broker", cluster: three, prepare: stopThird, want: asks, says: unknown}.
			setBrokers(all, retention, "30d"),
		row{name: "a tight minimum", cluster: three, want: asks, says: []string{"one replica is down: t"}}.
			setBrokers(all, "min.insync.replicas", "3"),
		row{name: "a cluster's key on one", prepare: listKey, want: asks, says: []string{"only for the whole"}}.
			setBrokers(1, keep, "true"),
	}
}

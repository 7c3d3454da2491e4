package agreement

import (
	"context"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/tool/apply"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/topic"
	"weir/weirtest"
)

func withTopic(name string, partitions int32, settings ...string) []weirtest.Option {
	return []weirtest.Option{weirtest.Topic(name, partitions, settings...)}
}

// useTopic gives topic t a writer, a group that has read all 300 records, and an idle one that has read 9.
func useTopic(s *scene) {
	s.writeTo(s.NewClient(kgo.ClientID("shop")), 0, 300)
	s.commit("billing", group.Offsets{{Topic: "t"}: 9})
	s.commit("live", group.Offsets{{Topic: "t"}: 300})
	s.NewClient(kgo.ClientID("till"), kgo.ConsumerGroup("live"), kgo.ConsumeTopics("t"))
	s.console.Await("/topics/usage?name=t", "till")
}

func protectTopic(s *scene) {
	s.Check(admin.AddProtections(s.t.Context(), s.Client, []policy.Protection{{Name: "t"}}, nil))
	s.console.Await("/topics/topic?name=t", "This topic cannot be deleted")
}

func createOffsetsTopic(s *scene) { s.commit("g", group.Offsets{{Topic: "t"}: 0}) }

func (r row) create(name string, replicas int16, settings ...string) row {
	r.path, r.form = "/topics/create", []string{"name", name, "replicas", strconv.Itoa(int(replicas))}
	r.form = append(r.form, "config", strings.Join(settings, "\n"))
	r.command = func(ctx context.Context, s *short.Session) error {
		return topic.Create(ctx, s, []string{name}, topic.New{Partitions: -1, Replicas: replicas, Settings: settings})
	}
	return r
}

// grow adds a second partition.
func (r row) grow(name string) row {
	r.path, r.form = "/topics/add-partitions", []string{"name", name, "partitions", "2"}
	r.command = func(ctx context.Context, s *short.Session) error { return topic.AddPartitions(ctx, s, name, 1, false) }
	return r
}

func (r row) empty(name string) row {
	r.path, r.form = "/topics/empty", []string{"name", name}
	r.command = func(ctx context.Context, s *short.Session) error {
		return topic.Trim(ctx, s, name, nil, reader.Position{Offset: math.MaxInt64})
	}
	return r
}

func (r row) deleteTopic(name string) row {
	r.path, r.form = "/topics/delete", []string{"name", name}
	r.command = func(ctx context.Context, s *short.Session) error { return topic.Delete(ctx, s, []string{name}) }
	return r
}

func TestApplyAddsNoPartitionsToTheSchemas(t *testing.T) {
	t.Parallel()
	s := startScene(t, weirtest.Topic("_schemas", 1))
	spec, err := apply.LoadText("f", []byte("topics: {_schemas: {partitions: 2}}"))
	s.Check(err)
	s.Expect(short.Session{Yes: true}, func(ctx context.Context, session *short.Session) error {
		return apply.Run(ctx, session, spec, apply.Options{})
	}, 1, "single partition")
}

func listTopicRows() []row {
	one, registry := withTopic("t", 1), withTopic("_schemas", 1)
	return []row{
		row{name: "harmless", want: proceeds}.create("t", 1, "retention.ms=30d"),
		row{name: "loose", want: proceeds, says: []string{"segment.ms=6h"}}.create("t", 1, "retention.ms=1d"),
		row{name: "tiny", want: asks, says: []string{"after only 30 ms"}}.create("t", 1, "retention.ms=30"),
		row{name: "tiny but compacted", want: proceeds}.create("t", 1, "retention.ms=30", "cleanup.policy=compact"),
		row{name: "few brokers", want: refuses, says: []string{"replication factor"}}.create("t", 2),
		row{name: "internal", want: refuses, says: []string{"themselves"}}.create("__transaction_state", 1),
		row{name: "misspelled", want: refuses, says: []string{"did you mean retention.ms"}}.
			create("t", 1, "retension.ms=1"),

		row{
			name: "with groups", cluster: one, prepare: useTopic, want: asks,
			says: []string{"map to other partitions", "get offset 0 [^.]*billing"},
		}.grow("t"),
		row{name: "schemas", cluster: registry, want: refuses, says: []string{"single partition"}}.grow("_schemas"),
		row{name: "internal", cluster: one, prepare: createOffsetsTopic, want: refuses, says: []string{"state of the"}}.
			grow("__consumer_offsets"),

		row{
			name: "in use", cluster: one, prepare: useTopic, want: asks, omits: []string{"live loses"},
			says: []string{"up to 300 records", "Clients: shop", "Clients: till", "billing loses up to 291 unread"},
		}.empty("t"),
		row{
			name: "compacted", cluster: withTopic("t", 1, "cleanup.policy=compact"), want: refuses,
			prepare: func(s *scene) { s.Write("t", 0, 1) }, says: []string{"compact,delete first"},
		}.empty("t"),
		row{name: "protected", cluster: one, prepare: protectTopic, want: refuses, says: []string{"unprotect"}}.
			empty("t"),
		row{
			name: "schemas", cluster: registry, want: asks, says: []string{"cannot be decoded"},
			prepare: func(s *scene) { s.Write("_schemas", 0, 1) },
		}.empty("_schemas"),

		row{
			name: "in use", cluster: one, prepare: useTopic, want: asks,
			says: []string{"Clients: shop", "billing, with 0 members, [^.]* 291 unread"},
		}.deleteTopic("t"),
		row{name: "protected", cluster: one, prepare: protectTopic, want: refuses, says: []string{"unprotect"}}.
			deleteTopic("t"),
		row{name: "schemas", cluster: registry, want: asks,
			says: []string{"cannot be decoded"}}.deleteTopic("_schemas"),
		row{name: "internal", cluster: one, prepare: createOffsetsTopic, want: refuses, says: []string{"state of the"}}.
			deleteTopic("__consumer_offsets"),
	}
}

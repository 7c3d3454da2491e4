package streamsreset

import (
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

func TestWhoseATopicIs(t *testing.T) {
	const own, foreign, doubtful = "own", "foreign", "doubtful"
	const generated = "KSTREAM-AGGREGATE-STATE-STORE-0000000003-changelog"
	const join = "KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic"
	const counts, shuffled = "a-word-counts-changelog", "a-word-counts-repartition"
	for _, x := range []struct {
		id, topic, groups, declared, used, want string
	}{
		{id: "a", topic: "a-totals-changelog", groups: "a a-v2", want: own},
		{id: "a", topic: "a-totals-changelog", groups: "a-totals", want: own},
		{id: "a", topic: "a-" + generated, want: own},
		{id: "a", topic: "a-" + join, want: own},
		{id: "a", topic: "a-v2-totals-changelog", groups: "a a-v2", want: foreign},
		{id: "a", topic: "a-v2-" + join, groups: "a-v2", want: foreign},
		{id: "a", topic: "a-v2-totals-changelog", groups: "a", want: doubtful},
		{id: "a", topic: "a-v2-" + generated, want: doubtful},
		{id: "a", topic: "a-v2-" + join, want: doubtful},
		{id: "a", topic: "a-changelog", want: doubtful},
		{id: "a", topic: counts, groups: "a", used: shuffled, want: own},
		{id: "a", topic: counts, groups: "a a-word", used: shuffled, want: doubtful},
		{id: "a", topic: counts, groups: "a a-word", declared: counts, want: own},
		{id: "a-word", topic: counts, groups: "a a-word", want: own},
		{id: "a-word", topic: counts, groups: "a", want: doubtful},
	} {
		e := evidence{x.id, strings.Fields(x.groups), strings.Fields(x.declared), strings.Fields(x.used)}
		o := e.sort([]string{x.topic})
		counted := map[string]int{own: len(o.own), foreign: len(o.foreign), doubtful: len(o.doubtful)}
		if counted[x.want] != 1 {
			t.Errorf("%+v: %+v", x, o)
		}
	}
}

func TestResetLeavesTheTopicsOfOtherApplications(t *testing.T) {
	const own, other = "billing-totals-changelog", "billing-v2-totals-changelog"
	nodes := weirtest.Start(t, weirtest.Topic("orders", 1), weirtest.Topic(own, 1), weirtest.Topic(other, 1))
	c := shorttest.Connect(t, nodes.Bootstrap())
	reset := func(more ...string) shorttest.Command {
		return func(ctx context.Context, s *short.Session) error {
			args := []string{"--bootstrap-server", nodes.Bootstrap(), "--application-id", "billing"}
			return Command().Run(ctx, s.Env, append(args, more...))
		}
	}
	var plain short.Session
	c.Expect(plain, reset("--force"), 1, `nothing was reset, because \[`+other+`\] may belong .* --internal-topics`)
	c.Expect(shorttest.Answer("no", nil), reset(), 1, `Nothing was changed`)
	c.Expect(plain, reset("--dry-run"), 0, `\[`+own+`, `+other+`\].*A reset will ask`)

	admin := kadm.NewClient(client.Library(c.Client))
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 0, -1)
	c.Check(admin.CommitAllOffsets(t.Context(), "billing-v2", offsets))
	c.Expect(plain, reset(), 0, `internal topics \[`+own+`\] .*Keeping `+other)
	c.Expect(plain, reset("--dry-run", "--internal-topics", other), 0, `internal topics \[`+other+`\]`)

	_, err := admin.DeleteGroup(t.Context(), "billing-v2")
	c.Check(err)
	c.Expect(shorttest.Answer("yes", nil), reset(), 0, `internal topics \[`+other+`\]`)
}

package group

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/base/clock"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

// markTime returns a time that lies strictly between the earlier commits and the later ones.
func markTime(t *testing.T) time.Time {
	clock.Sleep(t.Context(), clock.System{}, 2*time.Millisecond)
	mark := time.Now()
	clock.Sleep(t.Context(), clock.System{}, 2*time.Millisecond)
	return mark
}

func prune(match string, since time.Time) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error {
		return Abandoned{Match: match, batchSize: 2}.deleteAt(ctx, s, since)
	}
}

func expectGroups(t *testing.T, c *shorttest.Cluster, want ...string) {
	t.Helper()
	listed, err := group.ListAvailable(t.Context(), c.Client)
	c.Check(err)
	if ids := group.ListIDs(listed); !slices.Equal(ids, want) {
		t.Errorf("the groups are %q, want %q", ids, want)
	}
}

func TestOnlyMatchingUnusedGroupsAreDeleted(t *testing.T) {
	c := start(t)
	for _, id := range []string{"r-1", "r-2", "r-3", "r-4", "r-5", "r-6", "order-1", "r-1-kept"} {
		commit(t, c, id, 1)
	}
	c.NewClient(kgo.ConsumerGroup("r-7"), kgo.ConsumeTopics("other"), kgo.DisableAutoCommit())
	c.Await(plain, describe("r-7"), 0, `Stable, 1 member`)
	since := markTime(t)
	commit(t, c, "r-2", 1) // the same offset, as from a consumer that waits for records

	const match = `r-\d`
	c.Expect(yes, Abandoned{Match: match, Unused: time.Hour}.Delete, 0, `Keeping 6 groups with a commit.*No unused`)
	c.Expect(yes, prune("r-*", since), 0, `stands for any text`)
	c.Expect(yes, prune("(", since), 1, `regular expression`)
	c.Expect(plain, prune(match, since), 1, `r-\* 5 r-1 Keeping 1 group with members. Keeping 1 group with a.*--yes`)
	c.Expect(short.Session{DryRun: true, Output: "json"}, prune(match, since), 0, `"r-1".*"r-6".*Dry run`)

	meanwhile := func() {
		commit(t, c, "r-5", 1)
		commit(t, c, "r-8", 1)
	}
	c.Expect(shorttest.Answer("yes", meanwhile), prune(match, since), 0, `Deleted 4 groups.*Kept 1 group that came`)
	c.Expect(yes, prune(match, since), 0, `No unused group`)
	expectGroups(t, c, "order-1", "r-1-kept", "r-2", "r-5", "r-7", "r-8")
}

func TestClockThatIsAheadDeletesNothingInUse(t *testing.T) {
	t.Parallel()
	c := shorttest.Connect(t, weirtest.Start(t, weirtest.Topic("t", 1),
		weirtest.Setting("offsets.topic.num.partitions", "1"),
		weirtest.Setting("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		weirtest.Setting("allow.everyone.if.no.acl.found", "true")).Bootstrap())
	admin := kadm.NewClient(client.Library(c.Client))
	create := func(acls *kadm.ACLBuilder) {
		_, err := admin.CreateACLs(t.Context(), acls.ResourcePatternType(kadm.ACLPatternLiteral))
		c.Check(err)
	}
	ahead := func(unused time.Duration) shorttest.Command {
		return func(ctx context.Context, s *short.Session) error {
			return Abandoned{Match: "r-.*", Unused: unused}.deleteAt(ctx, s, time.Now().Add(48*time.Hour))
		}
	}
	commit(t, c, "r-1", 1)
	markTime(t)
	commit(t, c, "r-2", 1)
	markTime(t)
	preview := short.Session{DryRun: true}
	c.Expect(yes, ahead(time.Hour), 0, `Keeping 2 groups with a commit.*No unused`)
	c.Expect(preview, ahead(time.Millisecond), 0, `r-\* 2 r-1`)

	// Without the controller's time, the latest commit stands for the present.
	create(kadm.NewACLs().Clusters().Allow("User:*").Operations(kadm.OpAll))
	create(kadm.NewACLs().Clusters().Deny("User:*").Operations(kadm.OpDescribe))
	c.Await(preview, ahead(time.Millisecond), 0, `r-\* 1 r-1|r-1 1 r-1`)
	c.Expect(yes, ahead(time.Hour), 0, `Keeping 2 groups with a commit.*No unused`)

	create(kadm.NewACLs().Topics("__consumer_offsets").Allow("User:other").Operations(kadm.OpRead))
	c.Await(preview, ahead(time.Millisecond), 1, `nothing was deleted.*(?i:authoriz)`)
	expectGroups(t, c, "r-1", "r-2")
}

func TestGroupsWhoseMembersHaveJustLeftAreKept(t *testing.T) {
	c := start(t)
	members := []*client.Client{
		c.NewClient(kgo.ConsumerGroup("r-classic"), kgo.ConsumeTopics("other"), kgo.DisableAutoCommit()),
		c.NewClient(kgo.ShareGroup("r-share"), kgo.ConsumeTopics("other")),
	}
	c.Await(plain, describe("r-classic"), 0, `Stable, 1 member`)
	c.Await(plain, describe("r-share"), 0, `Stable, 1 member`)
	running, err := group.ListRunning(t.Context(), c.Client)
	if err != nil || len(running) != len(members) {
		t.Errorf("the running groups are %v, %v", running, err)
	}
	since := markTime(t)
	for _, m := range members {
		m.Close()
	}
	c.Await(yes, prune("r-.*", since), 0, `Keeping 2 groups with a commit`)
	expectGroups(t, c, "r-classic", "r-share")
}

func TestInterruptedDeletionCanBeRepeated(t *testing.T) {
	c := start(t)
	for _, id := range []string{"r-1", "r-2", "r-3"} {
		commit(t, c, id, 1)
	}
	since := markTime(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	c.Output(shorttest.Answer("yes", interrupt), func(_ context.Context, s *short.Session) error {
		return prune("r-.*", since)(ctx, s)
	})
	c.Expect(yes, prune("r-.*", since), 0, `Deleted 3 groups`)
	expectGroups(t, c)
}

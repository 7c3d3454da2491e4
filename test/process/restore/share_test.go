package restore

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/addon/backup"
	"weir/test/harness/testnode"
)

func TestShareGroupsContinueAfterARebuild(t *testing.T) {
	t.Parallel()
	expectShareGroupsAfterRebuild(t, testnode.Options{})
}

func TestShareGroupsContinueOnApacheKafkaAfterARebuild(t *testing.T) {
	testnode.NeedsInterop(t)
	expectShareGroupsAfterRebuild(t, testnode.Options{System: testnode.Apache, Formatter: testnode.Ours})
}

func expectShareGroupsAfterRebuild(t *testing.T, o testnode.Options) {
	o.Props = map[string]string{
		"offsets.topic.num.partitions": "3", "share.coordinator.state.topic.num.partitions": "5",
	}
	n := testnode.New(t, o)
	f := newLiveFixture(t, n)
	jobs, mail := f.newTopic("jobs", 0, 0), f.newTopic("mail", 0)
	f.addRecords(jobs, 0, 0, 1, 2)
	f.addRecords(jobs, 1, 0, 1)
	f.addRecords(mail, 0, 0, 1)
	workers := backup.Group{ID: "workers", Share: true, Offsets: []backup.Offset{
		{Topic: "jobs", Partition: 1}, {Topic: "jobs", Offset: 2}, {Topic: "mail", Offset: 1},
	}}
	senders := groupAt("senders", "mail", 1)
	senders.Share = true
	groups := []backup.Group{workers, senders, groupAt("app", "jobs", 1)}
	f.commit(backup.Point{Topics: []backup.Topic{jobs, mail}, Groups: groups})
	restore(t, n, 0, "is ready", "--from", f.dir, "--execute")
	n.Start(t)

	f.expectShared("workers", []string{"jobs", "mail"}, "jobs-0@2", "jobs-1@0", "jobs-1@1", "mail-0@1")
	f.expectPosition("app", "jobs", 1, "old")
	f.run(0, "share-groups --reset-offsets --group senders --topic mail --to-earliest --execute")
	f.expectShared("senders", []string{"mail"}, "mail-0@0", "mail-0@1")
	f.finish(0, "--execute --yes", "of 2 topics")
}

// expectShared joins a share group, and expects its first records, in sorted order.
func (f *liveFixture) expectShared(group string, topics []string, want ...string) {
	f.t.Helper()
	member := f.node.Client(f.t, kgo.ShareGroup(group), kgo.ConsumeTopics(topics...))
	defer member.Close()
	ctx, cancel := context.WithTimeout(f.t.Context(), 4*testnode.Patience)
	defer cancel()
	var got []string
	for len(got) < len(want) && ctx.Err() == nil {
		for _, r := range member.PollFetches(ctx).Records() {
			got = append(got, fmt.Sprintf("%s-%d@%d", r.Topic, r.Partition, r.Offset))
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		f.t.Fatalf("group %s got %v, want %v", group, got, want)
	}
}

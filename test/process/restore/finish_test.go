package restore

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/addon/backup"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/hold"
	"weir/test/harness/advice"
	"weir/test/harness/testnode"
)

const noRetention = "retention.bytes=-1 retention.ms=-1"

func (f *liveFixture) finish(code int, flags string, wants ...string) string {
	f.t.Helper()
	return f.run(code, "restore --finish "+flags, wants...)
}

func TestFinishAfterOfflineRestore(t *testing.T) {
	t.Parallel()
	n := testnode.New(t, testnode.Options{Props: liveProps()})
	f := newLiveFixture(t, n)
	var topics []backup.Topic
	for _, name := range []string{"held", "changed", "recreated", "unrelated", "later"} {
		topics = append(topics, f.newTopic(name, 0))
	}
	f.addRecords(topics[0], 0, 0, 1, 2)
	f.commit(backup.Point{Topics: topics})
	for _, flag := range []string{"--at", "--topic", "--exclude"} {
		restore(t, n, 1, flag+" is empty", "--from", f.dir, flag, "", "--execute")
	}
	restore(t, n, 0, "is ready", "--from", f.dir, "--exclude", "unrelated", "--execute")
	check(t, os.RemoveAll(f.dir))
	n.Start(t)

	f.finish(1, "--point 1", "needs only the cluster")
	f.holdShareStart("held", hold.Start{Group: "queue", Offset: 2})
	f.finishWithShareMember("queue")
	f.finish(0, "--execute", "retention stays off", `"queue"`)
	f.expectOverrides("held", noRetention)
	f.run(0, "topic set --yes changed retention.ms=9000000")
	f.run(0, "topic delete recreated --yes")
	f.run(0, "topic create recreated unrelated -c retention.ms=-1 -c retention.bytes=-1")
	f.finish(1, "--exclude later --execute", "add --yes")
	f.expectOverrides("held", noRetention)
	f.finish(0, "--exclude later --execute --yes", "of 2 topics", `"queue" could lose up to 1 unread record`)
	f.expectOverrides("held", "")
	f.expectOverrides("changed", "retention.bytes=-1 retention.ms=9000000")
	f.expectOverrides("later", noRetention)

	f.run(0, "topic set held "+noRetention)
	advice.New(t, n).Await("1 restored topic: later")
	f.finish(0, "--execute", "of 1 topic")
	testnode.Until(t, testnode.Patience, "no hold is left", func() error {
		resp, err := hold.NewRequest().RequestWith(t.Context(), n.Client(t))
		check(t, err)
		holds, err := hold.ParseResponse(resp)
		if len(holds) > 0 {
			return fmt.Errorf("%+v", holds)
		}
		return err
	})
	for _, name := range []string{"held", "recreated", "unrelated"} {
		f.expectOverrides(name, noRetention)
	}
}

// holdShareStart leaves a share group's position for --finish, as a rebuild by Weir 0.8 did.
func (f *liveFixture) holdShareStart(topic string, start hold.Start) {
	topics, err := f.admin.ListTopics(f.t.Context(), topic)
	check(f.t, err)
	key := hold.Hold{Starts: []hold.Start{start}}.Keys(uuid.UUID(topics[topic].ID))[0]
	altered, err := f.admin.AlterBrokerConfigs(f.t.Context(), []kadm.AlterConfig{{Name: key, Value: new(hold.Value)}})
	check(f.t, err)
	check(f.t, altered[0].Err)
	testnode.Until(f.t, testnode.Patience, "the broker has the hold", func() error {
		if text := f.finish(0, ""); !strings.Contains(text, "retention stays off") {
			return errors.New(text)
		}
		return nil
	})
}

// finishWithShareMember runs --finish while a member keeps a share group from getting its positions.
func (f *liveFixture) finishWithShareMember(id string) {
	awaitMembers := func(want bool) {
		testnode.Until(f.t, 4*testnode.Patience, "the share group's state", func() error {
			groups, err := f.admin.ListGroups(f.t.Context())
			if state := groups[id].State; err == nil && (state == "Stable") != want {
				return fmt.Errorf("it is %q", state)
			}
			return err
		})
	}
	member := f.node.Client(f.t, kgo.ShareGroup(id), kgo.ConsumeTopics("later"))
	awaitMembers(true)
	f.finish(0, "--execute", "has members", "retention stays off")
	member.Close()
	awaitMembers(false)
}

func TestDoctorReportsAnUnfinishedRestore(t *testing.T) {
	t.Parallel()
	n := testnode.New(t, testnode.Options{Props: liveProps()})
	n.Start(t)
	f := newLiveFixture(t, n)
	f.commit(backup.Point{Topics: []backup.Topic{f.newTopic("held", 0), f.newTopic("changed", 0)}})
	f.restore(0, "--topic held,changed --execute")
	f.run(0, "topic set --yes changed retention.ms=9000000")
	f.run(0, "consumer-groups --reset-offsets --all-groups --topic held --to-earliest --execute")
	replaced, err := f.admin.AlterBrokerConfigsState(t.Context(), []kadm.AlterConfig{
		{Name: "min.insync.replicas", Value: new("1")},
	})
	check(t, err)
	check(t, replaced[0].Err)

	r := advice.New(t, n)
	r.Topic("bystander", "1")
	for _, found := range r.Findings() {
		isAlarm := strings.Contains(found.Title, "restored topic") && found.Severity != "advice"
		if isAlarm {
			t.Errorf("the doctor finds %+v", found)
		}
	}
	r.Follow(advice.Step{Finding: "1 restored topic: held", Fix: "finish the restore"})
	f.expectOverrides("held", "")
}

func TestRetentionOutlivesItsPoint(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	props := liveProps()
	props["log.retention.hours"] = "1"
	props["message.max.bytes"] = "500000"
	n := testnode.New(t, testnode.Options{Props: props})
	n.Start(t)
	f := newLiveFixture(t, n)
	f.commit(backup.Point{Topics: []backup.Topic{f.newTopic("orders", 0)}})
	f.restore(0, "--topic orders --execute")
	check(t, os.RemoveAll(f.dir))
	f.run(0, "topic create plain")
	f.run(0, "backup --to "+f.dir)
	f.run(0, "topic delete orders plain --yes")
	f.restore(0, "--topic orders,plain --execute")
	f.finish(0, "--execute", "plain gets retention.ms=3600000 ")
	f.expectOverrides("orders", "max.message.bytes=1048588 retention.ms=604800000")
	f.expectOverrides("plain", "max.message.bytes=500000")
}

// So many names do not fit into the link's pattern.
func testLiveManyTopics(t *testing.T, f *liveFixture) {
	var topics []backup.Topic
	var names []string
	for i := range 21 {
		names = append(names, fmt.Sprintf("%0200d", i))
		topics = append(topics, f.newTopic(names[i], 0))
	}
	f.addRecords(topics[0], 0, 0)
	f.commit(backup.Point{Topics: topics})
	flags := "--execute --topic " + strings.Join(names, ",")
	putBack := f.hideChunk(names[0], 0)
	link := regexp.MustCompile(`--name restore-\w+`).FindString(f.restore(1, flags, "unfinished"))
	f.run(0, "mirror --describe --output json "+link, `".*"`)
	producer := f.node.Client(t, kgo.AllowAutoTopicCreation())
	check(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "automatic"}).FirstErr())
	f.finish(0, flags, "still being copied", "No restored topic")
	putBack()
	f.restore(0, flags)
}

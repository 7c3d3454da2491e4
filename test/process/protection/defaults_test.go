package protection

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

func retentionProps(hours string) map[string]string {
	return map[string]string{
		"log.retention.hours": hours, "log.retention.check.interval.ms": "50", "log.initial.task.delay.ms": "0",
	}
}

func produceOld(t *testing.T, n *testnode.Node, topic string) {
	t.Helper()
	record := &kgo.Record{Topic: topic, Timestamp: time.Now().AddDate(0, -1, 0)}
	must(t, n.Client(t).ProduceSync(t.Context(), record).FirstErr())
	n.Backdate(t, topic, record.Timestamp)
}

func awaitStart(t *testing.T, n *testnode.Node, topic string, want int64) {
	t.Helper()
	admin := n.Admin(t)
	testnode.Until(t, testnode.Patience, "the log start of "+topic, func() error {
		starts, err := admin.ListStartOffsets(t.Context(), topic)
		if got, found := starts.Lookup(topic, 0); err == nil && (!found || got.Err != nil || got.Offset != want) {
			return fmt.Errorf("got %+v, want offset %d", got, want)
		}
		return err
	})
}

// expectOnlyOrdersKept waits for two rounds of retention, so that one has visited both topics.
func expectOnlyOrdersKept(t *testing.T, n *testnode.Node) {
	awaitStart(t, n, "free", 1)
	produceOld(t, n, "free")
	awaitStart(t, n, "free", 2)
	awaitStart(t, n, "orders", 0)
}

// expectOldOrdersKept has the topic "free", with a retention of its own, show that retention runs.
func expectOldOrdersKept(t *testing.T, n *testnode.Node) {
	produceOld(t, n, "free")
	expectOnlyOrdersKept(t, n)
}

func createOldOrders(t *testing.T, n *testnode.Node) {
	expect(t, n, "topic create orders", 0, "")
	expect(t, n, "topic create free -c retention.ms=1d", 0, "")
	produceOld(t, n, "orders")
}

func TestRecordsSurviveAMoveToShorterDefaults(t *testing.T) {
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: []testnode.Member{
		{Props: retentionProps("-1")}, {Roles: testnode.BrokerOnly, Props: retentionProps("168")},
	}})
	n, added := c.Node(1), c.Node(2)
	n.Start(t)
	expect(t, n, "topic create orders --replicas 1", 0, "")
	expect(t, n, "topic create free --replicas 1 -c retention.ms=1d", 0, "")
	produceOld(t, n, "orders")
	added.Start(t)
	moves := kadm.AlterPartitionAssignmentsReq{"orders": {0: {2}}, "free": {0: {2}}}
	admin := n.Admin(t)
	moved, err := admin.AlterPartitionAssignments(t.Context(), moves)
	must(t, err)
	must(t, moved.Error())
	testnode.Until(t, testnode.Patience, "the moves", func() error {
		both := kadm.TopicsSet{"orders": {0: {}}, "free": {0: {}}}
		running, err := admin.ListPartitionReassignments(t.Context(), both)
		if err == nil && len(running.Sorted()) > 0 {
			return fmt.Errorf("got %v", running)
		}
		return err
	})
	expectOldOrdersKept(t, added)
	await(t, n, "doctor --quick", 1, "log.retention.ms differs on broker")

	n.SetProp(t, "log.retention.hours", "168")
	n.Restart(t)
	awaitStart(t, added, "orders", 1)
}

func TestRecordsSurviveAFileThatLosesItsLine(t *testing.T) {
	t.Parallel()
	n := startNode(t, retentionProps("-1"))
	createOldOrders(t, n)
	described := fmt.Sprint(readState(t, n.Admin(t)))
	n.UnsetProp(t, "log.retention.hours")
	n.Restart(t)
	expectOldOrdersKept(t, n)
	if state := fmt.Sprint(readState(t, n.Admin(t))); state != described {
		t.Errorf("got %s, want %s", state, described)
	}
	await(t, n, "doctor --quick", 0, "the brokers follow log.retention.ms=-1")
	expect(t, n, "cluster set log.retention.ms=10d", 1, "This change ends that")
	expect(t, n, "cluster set log.retention.ms=10d --yes", 0, "")
	awaitStart(t, n, "orders", 1)
}

func TestFilesDoNotShortenAProtectedTopic(t *testing.T) {
	t.Parallel()
	n := startNode(t, retentionProps("-1"))
	createOldOrders(t, n)
	expect(t, n, "topic protect orders", 0, "")
	n.SetProp(t, "log.retention.hours", "24")
	n.Restart(t)
	n.WaitLeaders(t)
	expect(t, n, "topic set orders retention.ms=10d --yes", 1, lift)
	expect(t, n, "cluster set log.retention.ms=10d --yes", 1, lift)
	expect(t, n, "topic unprotect orders", 0, "Removed")
	expectOldOrdersKept(t, n)
	expect(t, n, "cluster set log.retention.ms=10d --yes", 0, "")
	awaitStart(t, n, "orders", 1)
}

func TestKeyOfATopicIsRefusedForBrokers(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	const right = "use log.retention.ms"
	expect(t, n, "cluster set retention.ms=-1", 1, right)
	expect(t, n, "cluster set retention.ms=-1 --broker 1", 1, right)
	expect(t, n, "configs --alter --entity-type brokers --entity-default --add-config retention.ms=-1", 1, right)
	edit := []kadm.AlterConfig{{Name: "retention.ms", Value: new("-1")}}
	results, err := n.Admin(t).AlterBrokerConfigsState(t.Context(), edit)
	must(t, err)
	if results[0].Err == nil {
		t.Error("AlterConfigs stores the key")
	}
}

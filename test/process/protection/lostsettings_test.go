package protection

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/test/harness/advice"
	"weir/test/harness/testnode"
)

const lostTitle = "only a removed setting keeps the records of orders"

// briefProps has defaults that delete every record at once.
func briefProps() map[string]string {
	props := retentionProps("168")
	delete(props, "log.retention.hours")
	props["log.retention.ms"] = "1"
	return props
}

// replaceSettings changes one setting of "orders" with AlterConfigs, which removes the others.
func replaceSettings(t *testing.T, n *testnode.Node) {
	t.Helper()
	edit := []kadm.AlterConfig{{Name: "max.message.bytes", Value: new("2000000")}}
	results, err := n.Admin(t).AlterTopicConfigsState(t.Context(), edit, "orders")
	must(t, err)
	must(t, results[0].Err)
}

// expectOrdersKept waits for two rounds of retention on the broker that leads "orders", which has just started or
// applied a change.
func expectOrdersKept(t *testing.T, n *testnode.Node, control string) {
	t.Helper()
	expect(t, n, "topic create "+control, 0, "")
	for offset := range int64(2) {
		produceOld(t, n, control)
		awaitStart(t, n, control, offset+1)
	}
	awaitStart(t, n, "orders", 0)
}

func TestRemovedPolicyKeepsRecordsAcrossARestart(t *testing.T) {
	t.Parallel()
	n := startNode(t, briefProps())
	expect(t, n, "topic create orders -c cleanup.policy=compact", 0, "")
	expect(t, n, "produce orders --key account 100", 0, "")
	replaceSettings(t, n)
	await(t, n, "doctor --quick", 1, lostTitle)
	expectOrdersKept(t, n, "before")
	if log := n.LogText(t); !strings.Contains(log, "weir topic set orders cleanup.policy=compact") {
		t.Errorf("the log lacks the command:\n%s", n.LogTail(20))
	}
	n.Kill(t)
	n.Start(t)
	n.WaitLeaders(t)
	expectOrdersKept(t, n, "after")

	r := advice.New(t, n)
	r.Await(lostTitle)
	expect(t, n, "topic set orders retention.ms=0 --yes", 0, "deletes records after only 0 ms")
	awaitStart(t, n, "orders", 1)
}

func TestRemovedRetentionHoldsOnEveryLeader(t *testing.T) {
	t.Parallel()
	members := testnode.Nodes(3, testnode.Member{})
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: members, Props: briefProps()})
	c.Start(t)
	n := c.Node(1)
	expect(t, n, "topics --create --topic orders --replica-assignment 3:2:1 --config retention.ms=-1", 0, "")
	produceOld(t, n, "orders")
	replaceSettings(t, n)
	await(t, n, "doctor --quick", 1, lostTitle)
	c.Node(3).Kill(t)
	expect(t, n, "topics --create --topic free --replica-assignment 2:1", 0, "")
	awaitStart(t, n, "orders", 0)
	produceOld(t, n, "free")
	expectOnlyOrdersKept(t, n)
}

func TestEndingTheHoldOfARemovedSettingNeedsConsent(t *testing.T) {
	t.Parallel()
	n := startNode(t, retentionProps("168"))
	expect(t, n, "topic create orders -c retention.ms=30d", 0, "")
	expect(t, n, "topic create states -c cleanup.policy=compact", 0, "")
	expect(t, n, "topic create brief -c retention.ms=1d", 0, "")
	for _, line := range []string{"orders retention.ms", "states cleanup.policy", "brief retention.ms"} {
		expect(t, n, "topic unset --yes "+line, 0, "")
	}
	await(t, n, "topic config brief retention.ms", 0, "7d")
	const ends = "This change ends that"
	expect(t, n, "topic set orders retention.ms=7d", 1, ends)
	expect(t, n, "topic set orders retention.ms=29d", 1, "were 30d")
	expect(t, n, "topic set states cleanup.policy=delete", 1, ends)
	file := filepath.Join(t.TempDir(), "orders.yaml")
	must(t, os.WriteFile(file, []byte("topics: {orders: {config: {retention.ms: 7d}}}"), 0o600))
	expect(t, n, "apply "+file, 1, ends)
	expectNoWarning(t, n, "topic set orders max.message.bytes=2MB retention.bytes=-1")
	expectNoWarning(t, n, "topic set orders retention.ms=30d")
	expectNoWarning(t, n, "topic set brief retention.ms=7d")

	expect(t, n, "cluster set log.cleanup.policy=compact --yes", 0, "")
	await(t, n, "cluster get log.cleanup.policy", 0, "compact")
	expect(t, n, "cluster unset log.cleanup.policy --yes", 0, "")
	await(t, n, "cluster get log.cleanup.policy", 0, "delete")
	expect(t, n, "cluster set log.cleanup.policy=delete", 1, ends)
	expect(t, n, "cluster set log.cleanup.policy=delete --broker 1", 1, ends)
}

func TestPurgeByALowRetention(t *testing.T) {
	t.Parallel()
	n := startNode(t, retentionProps("168"))
	expect(t, n, "topic create orders -c retention.ms=-1", 0, "")
	expect(t, n, "produce orders tea", 0, "")
	expect(t, n, "topic set orders retention.ms=1 --yes", 0, "")
	awaitStart(t, n, "orders", 1)
	await(t, n, "doctor --quick", 0, "the retention of orders keeps next to nothing")
	expect(t, n, "topic unset orders retention.ms --yes", 0, "")
	r := advice.New(t, n)
	r.AwaitGone("keeps next to nothing")
	r.AwaitGone(lostTitle)
}

func TestNewTopicWithATinyLimitGetsAWarning(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	expect(t, n, "topic create invoices -c retention.ms=30 --yes", 0, "Warning: retention.ms=30 deletes records")
	expectNoWarning(t, n, "topic create orders -c retention.ms=30d")
	expectNoWarning(t, n, "topic create states -c retention.ms=30 -c cleanup.policy=compact")
	if !strings.Contains(n.LogText(t), "topic invoices: retention.ms=30 deletes records") {
		t.Errorf("the log lacks the warning:\n%s", n.LogTail(20))
	}
}

func TestRemovedRetentionHoldsUntilAValueIsSet(t *testing.T) {
	t.Parallel()
	n := startNode(t, briefProps())
	expect(t, n, "topic create orders -c retention.ms=-1", 0, "")
	produceOld(t, n, "orders")
	expect(t, n, "topic unset orders retention.ms --yes", 0, "")
	expect(t, n, "cluster set log.retention.ms=2 --yes", 0, "")
	expectOrdersKept(t, n, "control")
	expect(t, n, "topic set orders retention.ms=2 --yes", 0, "")
	awaitStart(t, n, "orders", 1)
	expect(t, n, "topic unset orders retention.ms --yes", 0, "")
	advice.New(t, n).AwaitGone(lostTitle)
}

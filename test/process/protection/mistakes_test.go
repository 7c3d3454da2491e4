package protection

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

func expectNoWarning(t *testing.T, n *testnode.Node, line string) {
	t.Helper()
	if out := runWeir(t, n, line); out.Code != 0 || strings.Contains(out.Stderr, "Warning") {
		t.Errorf("%s: %+v", line, out)
	}
}

func TestPreviewsShowRefusals(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	n := startNode(t, nil)
	createOrders(t, n, "")
	for _, line := range []string{
		"topic delete orders", "topic empty orders", "topic trim orders --offset 1",
		"topic set orders retention.ms=1h", "cluster set log.retention.ms=1h",
	} {
		expect(t, n, line+" --dry-run", 1, lift+" orders")
	}
	expect(t, n, "topic set orders retention.ms=30d --dry-run", 0, "Dry run")
	expect(t, n, "topic create free app-repartition", 0, "")
	expect(t, n, "topic delete free orders --yes", 1, "nothing was deleted")
	expect(t, n, "topic delete free --yes", 0, "Deleted")
	expect(t, n, "topic protect --prefix app", 0, "")
	expect(t, n, "produce app-repartition a", 0, "")
	expect(t, n, "topic empty app-repartition --yes", 0, "Deleted")
}

func TestPreviewOfReplicasFollowsRules(t *testing.T) {
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: []testnode.Member{{}, {Roles: testnode.BrokerOnly}}})
	c.Start(t)
	n := c.Node(1)
	expect(t, n, "topic create orders -r 2", 0, "")
	await(t, n, "topic set-replicas orders 1 --dry-run", 0, "Dry run")
	expect(t, n, "cluster set weir.topic.rule.min.replicas=2 --yes", 0, "")
	await(t, n, "topic set-replicas orders 1 --dry-run", 1, "breaks the rule")
}

// createStreamsGroup leaves an empty group "app" that reads orders and has two changelogs.
func createStreamsGroup(t *testing.T, n *testnode.Node) {
	expect(t, n, "topic create orders app-a-changelog app-b-changelog", 0, "")
	join := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	must(t, json.Unmarshal([]byte(`{"Group": "app", "MemberID": "m", "ProcessID": "p", "RebalanceTimeoutMillis": 60000,
		"ActiveTasks": [], "StandbyTasks": [], "WarmupTasks": [],
		"Topology": {"Subtopologies": [{"SubtopologyID": "0", "SourceTopics": ["orders"],
			"StateChangelogTopics": [{"Topic": "app-a-changelog"}, {"Topic": "app-b-changelog"}]}]}}`), join))
	leave := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	leave.Group, leave.MemberID, leave.MemberEpoch = "app", "m", -1
	client := n.Client(t, kgo.MaxVersions(nil))
	for _, req := range []*kmsg.StreamsGroupHeartbeatRequest{join, leave} {
		testnode.Until(t, testnode.Patience, "a heartbeat", func() error {
			if err := kadm.NewClient(client).FindGroupCoordinators(t.Context(), "app")["app"].Err; err != nil {
				return err
			}
			resp, err := req.RequestWith(t.Context(), client.SeedBrokers()[0])
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(resp.ErrorCode)
		})
	}
}

func TestStreamsApplicationIsNotResetHalfway(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	n := startNode(t, nil)
	createStreamsGroup(t, n)
	expect(t, n, "topic protect app-b-changelog", 0, "")
	run := func(line string) testnode.Output {
		return testnode.Weir(t, "", append(strings.Fields(line), "--bootstrap-server", n.Addr)...)
	}
	const reset = "streams-application-reset --application-id app --input-topics orders"
	const rewind = "streams-groups --group app --reset-offsets --all-input-topics --to-earliest --execute"
	for _, line := range []string{
		reset, reset + " --dry-run", rewind + " --delete-all-internal-topics",
		rewind + " --delete-internal-topic app-b-changelog",
		"streams-groups --group app --delete --delete-all-internal-topics",
	} {
		must(t, checkOutput(run(line), 1, lift+" app-b-changelog"))
	}
	offsets, err := n.Admin(t).FetchOffsets(t.Context(), "app")
	if err != nil || len(offsets) > 0 {
		t.Errorf("offsets: %v, %v", offsets, err)
	}
	expect(t, n, "topic describe app-a-changelog", 0, "")
	must(t, checkOutput(run(rewind+" --delete-internal-topic app-a-changelog"), 0, ""))
	expect(t, n, "topic unprotect app-b-changelog", 0, "")
	must(t, checkOutput(run(reset), 0, "[app-b-changelog]"))
}

func TestMistypedProtections(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	createOrders(t, n, "")
	expect(t, n, "topic protect ord*", 1, "--prefix ord?")
	expect(t, n, "topic protect --prefix=", 1, "cannot be empty")
	expect(t, n, "topic protect --prefix odr -o json", 0, "covers no topic")
	expect(t, n, "topic protect --prefix ord", 0, "1 topic now: orders")
	expect(t, n, "topic unprotect --prefix ord", 0, "topic orders remains")
	expect(t, n, "topic unprotect ordrs -o json", 0, "No protection was stored")
	expectNoWarning(t, n, "topic unprotect orders")
}

func TestRulesThatDefaultsBreak(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	n := startNode(t, nil)
	expect(t, n, "topic create shop.a", 0, "")
	const set = "cluster set --dry-run weir.topic.rule."
	expect(t, n, set+"min.partition=50", 1, "weir.topic.rule.min.partitions")
	expect(t, n, set+"min.replication.factor=3 --broker 1", 1, "weir.topic.rule.min.replicas")
	expect(t, n, set+"min.partitions=50", 0, "change num.partitions")
	expect(t, n, set+"min.replicas=3", 0, "change default.replication.factor")
	expect(t, n, set+"min.insync.replicas=3", 0, "change min.insync.replicas")
	expect(t, n, set+"max.retention.ms=6d", 0, "change log.retention.ms")
	expect(t, n, set+"max.retention.ms=30d log.retention.ms=-1", 0, "change log.retention.ms")
	expect(t, n, set+"name.pattern=shop*", 0, "keep working: shop.a")
	expect(t, n, set+"min.replicas=3 weir.topic.rule.max.replicas=2", 1, "is more than")
	expectNoWarning(t, n, set+"name.pattern=shop.* weir.topic.rule.max.retention.ms=7d")

	// The shorter default keeps the rule, so its risk to the records is the only warning.
	out := runWeir(t, n, set+"max.retention.ms=1d log.retention.ms=1d")
	must(t, checkOutput(out, 0, "Records older than the new retention will be deleted"))
	if strings.Count(out.Stderr, "Warning") != 1 || strings.Contains(out.Stderr, "change log.retention.ms") {
		t.Errorf("got %+v", out)
	}
}

package console

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// markupID does not begin with a quotation mark, for which a page would quote it.
const markupID = "id" + markup

// quickGroups spares the tests the waits and the many internal partitions of the defaults.
func quickGroups() map[string]string {
	return map[string]string{
		"group.initial.rebalance.delay.ms": "0", "group.streams.initial.rebalance.delay.ms": "0",
		"group.streams.session.timeout.ms": "600000", "group.streams.max.session.timeout.ms": "600000", // its member does not heartbeat
		"offsets.topic.num.partitions": "3", "transaction.state.log.num.partitions": "3", "share.coordinator.state.topic.num.partitions": "3",
	}
}

// pasteCommand runs the equivalent command of the preview that is showing, in bash.
func (f *fixture) pasteCommand() {
	f.t.Helper()
	f.waitFor("form.confirm .command")
	line := eval[string](f.browser, `document.querySelector("form.confirm .command code").textContent`)
	dir := f.t.TempDir()
	f.check(os.Symlink(testnode.Binary(f.t), filepath.Join(dir, "weir")))
	if secured := f.cluster.Secured; secured != nil { // after a sign-in, commands name the user's own file like this
		f.check(os.Symlink(secured.ClientProperties(testnode.AdminUser), filepath.Join(dir, "client.properties")))
	}
	cmd := exec.CommandContext(f.t.Context(), "bash", "-c", line)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "PATH="+dir)
	out, err := cmd.CombinedOutput()
	if err != nil {
		f.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	f.t.Logf("%s\n%s", line, out)
}

// waitRow waits for a table row that has cells with all these texts.
func (b *browser) waitRow(cells ...string) {
	b.t.Helper()
	b.until(fmt.Sprintf("a row with %q", cells), `cells => [...document.querySelectorAll("tbody tr")].some(
		row => cells.every(text => [...row.cells].some(cell => cell.textContent.trim() === text)))`, cells)
}

// appendRecords adds n records of the given size to each of a topic's first partitions.
func (f *fixture) appendRecords(topic string, partitions int32, n, size int) {
	f.t.Helper()
	c := f.cluster.Client(f.t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer c.Close()
	var records []*kgo.Record
	for i := range partitions * int32(n) {
		records = append(records, &kgo.Record{Topic: topic, Partition: i % partitions, Value: make([]byte, size)})
	}
	f.check(c.ProduceSync(f.t.Context(), records...).FirstErr())
}

func (f *fixture) commitOrders(group string, offset int64) {
	f.t.Helper()
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, offset, -1)
	offsets.AddOffset("orders", 1, offset, -1)
	f.check(f.admin.CommitAllOffsets(f.t.Context(), group, offsets))
}

func groupID(kind string) string { return kind + " " + markup }

func (f *fixture) openGroup(id string) {
	f.t.Helper()
	f.open("/groups/group?id=" + url.QueryEscape(id))
}

// joinEveryKind starts a member of each type of group on the topic orders, and returns a function that makes them leave.
func (f *fixture) joinEveryKind() (leave func()) {
	f.t.Helper()
	var members []*kgo.Client
	for kind, options := range map[string][]kgo.Opt{
		"Classic":  {kgo.ConsumerGroup(groupID("Classic")), kgo.DisableAutoCommit()},
		"Consumer": {kgo.ConsumerGroup(groupID("Consumer")), kgo.DisableAutoCommit(), kgo.ServerSideBalancer()},
		"Share":    {kgo.ShareGroup(groupID("Share"))},
	} {
		if kind != "Share" {
			f.commitOrders(groupID(kind), 4)
		}
		members = append(members, f.cluster.Client(f.t, append(options, kgo.ConsumeTopics("orders"), kgo.ClientID(markupID))...))
	}
	f.commitOrders(groupID("Streams"), 4)
	app := f.cluster.Client(f.t, kgo.ClientID(markupID))
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.ProcessID, req.RebalanceTimeoutMillis = groupID("Streams"), "member", new("process"), 60000
	req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"orders"}}},
	}
	coordinator := app.Broker(int(f.admin.FindGroupCoordinators(f.t.Context(), req.Group)[req.Group].NodeID))
	heartbeat := func() *kmsg.StreamsGroupHeartbeatResponse {
		resp, err := req.RequestWith(f.t.Context(), coordinator)
		f.check(err)
		f.check(kerr.ErrorForCode(resp.ErrorCode))
		req.MemberEpoch, req.Topology = resp.MemberEpoch, nil
		return resp
	}
	testnode.Until(f.t, testnode.Patience, "the streams member has tasks", func() error {
		if resp := heartbeat(); len(resp.ActiveTasks) == 0 {
			return fmt.Errorf("status %v", resp.Status)
		}
		return nil
	})
	return func() {
		for _, c := range members {
			c.Close()
		}
		req.MemberEpoch = -1
		heartbeat()
	}
}

func (f *fixture) checkGroupPages() {
	f.t.Helper()
	f.open("/groups")
	for _, kind := range []string{"Classic", "Consumer", "Streams"} {
		f.waitRow(groupID(kind), kind, "orders", "1", "12")
	}
	f.waitRow(groupID("Share"), "Share", "orders", "1")
	f.screenshot("groups")
	for _, kind := range []string{"Classic", "Consumer", "Share", "Streams"} {
		f.openGroup(groupID(kind))
		f.waitRow(markupID, "orders [0, 1]")
		f.waitRow("orders", "1", "10", markupID)
	}
	f.waitText("0_0, 0_1")
}

func TestGroupsOfEveryType(t *testing.T) {
	f := start(t, testnode.ClusterOptions{Props: quickGroups()})
	f.open("/groups")
	f.waitText("No groups")
	f.createTopic("orders", 2)
	f.appendRecords("orders", 2, 10, 1)
	leave := f.joinEveryKind()
	f.checkGroupPages()
	f.click("Delete")
	f.waitText("stop them first")
	f.open("/groups")
	f.fill("type", "share")
	f.waitNoText(groupID("Classic"))

	f.openGroup(groupID("Consumer"))
	f.appendRecords("orders", 2, 10, 1)
	f.waitRow("orders", "4", "20", "16")
	f.waitFor(`.chart-line[d*="L"]`)
	f.screenshot("group")
	leave()

	for _, kind := range []string{"Classic", "Consumer", "Share", "Streams"} {
		id := groupID(kind)
		f.openGroup(id)
		f.waitText("No members")
		preview := func(target, partitions string) {
			f.openGroup(id)
			f.click("Reset offsets")
			f.click(target)
			f.fill("partitions-orders", partitions)
			f.click("Preview")
		}
		preview("Earliest: read every record again", "")
		f.confirm(id)
		f.waitText("The offsets of 2 partitions were reset")
		preview("Latest: skip to the end", "1")
		f.waitRow("orders", "1", "0", "20", "+20")
		f.pasteCommand()
		f.openGroup(id)
		f.until("only partition 1 at the end", `() => ["orders-0", "orders-1"].map(
			p => document.getElementById("row-" + p).cells[2].textContent).join() === "0,20"`)

		if kind == "Classic" {
			f.checkOtherResetTargets(id)
		}
		f.openGroup(id)
		f.click("Delete")
		if kind == "Consumer" {
			f.confirm(id)
			f.waitText("The group was deleted")
		} else {
			f.pasteCommand()
		}
	}
	f.open("/groups")
	f.waitText("No groups")
}

// checkOtherResetTargets starts from the offsets 0 and 20 in logs of 20 records.
func (f *fixture) checkOtherResetTargets(id string) {
	for _, c := range []struct{ target, field, value, want string }{
		{"An exact offset", "offset", "9", "9"},
		{"The first record at or after a time", "time", time.Now().UTC().Add(time.Hour).Format(time.DateTime), "20"},
		{"Shift by a number of records", "shift", "-7", "13"},
	} {
		f.openGroup(id)
		f.click("Reset offsets")
		f.click(c.target)
		f.fill(c.field, c.value)
		f.screenshot("group-reset")
		f.click("Preview")
		f.waitRow("orders", "0", c.want)
		f.screenshot("group-reset-preview")
		f.pasteCommand()
		f.openGroup(id)
		f.until("the offset "+c.want, `want => document.getElementById("row-orders-0").cells[2].textContent === want`, c.want)
	}
}

func TestGroupsWithFrozenBroker(t *testing.T) {
	props := quickGroups()
	props["offsets.topic.replication.factor"] = "3"
	f := start(t, testnode.ClusterOptions{Props: props})
	f.createTopic("orders", 2)
	f.appendRecords("orders", 2, 10, 1)
	for i := range 6 {
		f.commitOrders(fmt.Sprint("group-", i), 4)
	}
	allShown := func() {
		for i := range 6 {
			f.waitRow(fmt.Sprint("group-", i), "12")
		}
	}
	f.open("/groups")
	allShown()
	f.cluster.Node(2).Pause(t)
	defer f.cluster.Node(2).Signal(t, syscall.SIGCONT)
	f.open("/brokers")
	f.waitRow("Broker 2", "Down")
	f.open("/groups")
	allShown()
	f.waitNoText("may be missing")
	f.open("/brokers/broker?id=1")
	f.waitText("should not be stopped", "no majority")
}

func TestGroupsTransactionsAndBrokersOfApacheKafka(t *testing.T) {
	props := quickGroups()
	for _, key := range []string{"share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr"} {
		props[key] = "1"
	}
	f := start(t, testnode.ClusterOptions{Members: []testnode.Member{{System: testnode.Apache}}, Props: props}, "--read-only")
	_, err := f.admin.CreateTopic(t.Context(), 2, 1, nil, "orders")
	f.check(err)
	f.appendRecords("orders", 2, 10, 1)
	f.joinEveryKind()
	f.checkGroupPages()
	f.beginTransaction(markupID)
	f.open("/transactions")
	f.waitRow(markupID, "Ongoing", "orders-0")
	f.waitText("No hanging transactions")
	f.open("/brokers")
	f.waitText("% of ")
	f.click("Broker 1")
	f.waitText("should not be stopped", "Online")
	f.waitRow("orders-1", "Leader")
	f.open("/brokers/moves")
	f.waitText("Nothing is being moved")
}

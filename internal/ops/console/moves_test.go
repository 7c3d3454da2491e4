package console

import (
	"crypto/rand"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/doctor"
	"weir/weirtest"
)

const (
	bigTopic     = "/topics/topic?name=big"
	bigPartition = "/topics/partition?name=big&partition=0"
)

// createBig creates the topic "big", whose one partition is too large for the first fetches that a throttle lets pass.
func (o *operator) createBig(replicas ...int32) {
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = "big", -1, -1
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}
	topic.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: new("1")}}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, topic)
	_, err := req.RequestWith(o.t.Context(), o.client)
	check(o.t, err)
	plain := o.connect(kgo.ProducerBatchCompression(kgo.NoCompression()))
	for range 12 {
		check(o.t, plain.ProduceSync(o.t.Context(), &kgo.Record{Topic: "big", Value: make([]byte, 600_000)}).FirstErr())
	}
}

// reassignSlowly moves big-0 as another tool would.
func (o *operator) reassignSlowly(to ...int32) {
	ctx := o.t.Context()
	rate := kadm.AlterConfig{Name: "leader.replication.throttled.rate", Value: new("1000")}
	_, err := o.admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{rate})
	check(o.t, err)
	o.configureBig("leader.replication.throttled.replicas", "*")
	o.await("/topics/config?name=big", ">*<")
	_, err = o.admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{"big": {0: to}})
	check(o.t, err)
}

func (o *operator) configureBig(key, value string) {
	_, err := o.admin.AlterTopicConfigs(o.t.Context(), []kadm.AlterConfig{{Name: key, Value: &value}}, "big")
	check(o.t, err)
}

func formatStat(label, value string) string {
	return label + `</span><span class="stat-value">` + value + "<"
}

func TestMoveOfAnotherToolRaisesNoAlarm(t *testing.T) {
	o := newOperator(t, weirtest.Nodes(3))
	o.createBig(1, 2)
	o.await("/", "All replicas in sync")
	o.reassignSlowly(1, 3)
	alarms := regexp.MustCompile(
		`Nothing is being moved|Degraded|>Under-replicated<span|out of sync<|left the ISR|stat tone-(warn|bad)`)
	for page, texts := range map[string][]string{
		"/":                    {"1 partition moving", "joining mark", "leaving mark"},
		"/overview/live":       {formatStat("Under-replicated", "0")},
		"/topics":              {">Reassigning<", formatStat("Unhealthy topics", "0")},
		bigTopic:               {">joining<", ">in sync, leaving<", formatStat("Replication factor", "2")},
		bigPartition:           {"1 more joining", formatStat("In sync", "2 of 2")},
		"/brokers/broker?id=3": {">Joining<", formatStat("Out of sync", "0")},
		"/brokers/broker?id=2": {">Leaving<"},
		"/brokers/moves":       {"Joining: broker 3", "Leaving: broker 2", "1 kB/s", "another tool"},
	} {
		for _, text := range texts {
			o.await(page, text)
		}
		if alarm := alarms.FindString(o.send(page, nil).want(http.StatusOK).body); alarm != "" {
			t.Errorf("%s says %q", page, alarm)
		}
	}
	o.await("/topics/replication?name=big", "It is 2 now")
	o.await("/topics/move?name=big&partition=0", "It is moving already")
	c, err := client.Open(client.Options{Bootstrap: o.bootstrap}, client.Properties{})
	check(t, err)
	defer c.Close()
	findings, err := doctor.Examine(t.Context(), c, doctor.Options{Quick: true})
	check(t, err)
	for _, f := range findings {
		if f.Severity > doctor.Advice && strings.Contains(f.Title, "big") {
			t.Errorf("the doctor says: %s", f.Title)
		}
	}
}

func TestFailureDuringMoveRaisesAlarm(t *testing.T) {
	t.Parallel()
	cluster := weirtest.Start(t, weirtest.Nodes(3))
	o := newOperatorOf(t, cluster)
	o.createBig(1, 2)
	o.reassignSlowly(1, 3)
	o.await("/", "1 partition moving")
	cluster.Node(2).Stop()
	o.await("/", formatStat("Under-replicated", "1"))
	o.await("/topics", ">Under-replicated<")
	o.await(bigTopic, ">offline, leaving<")
}

func (o *operator) awaitBigOn(replicas ...int32) {
	o.t.Helper()
	pollUntil(o.t, "big-0 is in place", func() bool {
		topics, err := o.admin.ListTopics(o.t.Context(), "big")
		check(o.t, err)
		p := topics["big"].Partitions[0]
		return slices.Equal(p.Replicas, replicas) && p.Leader == replicas[0]
	})
}

func (o *operator) awaitNoThrottle() {
	o.t.Helper()
	req := client.ConfigsRequest(nil, client.Resource{Type: kmsg.ConfigResourceTypeBroker}, client.TopicResource("big"))
	isLeft := func(c kmsg.DescribeConfigsResponseResourceConfig) bool {
		isRecord := strings.HasPrefix(c.Name, "weir.") && c.Value == nil
		return isRecord || strings.Contains(c.Name, "throttled") && *c.Value != ""
	}
	pollUntil(o.t, "no throttle is left", func() bool {
		resp, err := req.RequestWith(o.t.Context(), o.client.Broker(1))
		check(o.t, err)
		return !slices.ContainsFunc(slices.Concat(resp.Resources[0].Configs, resp.Resources[1].Configs), isLeft)
	})
}

func newMoveForm(throttle string, to ...string) url.Values {
	return url.Values{"name": {"big"}, "partition": {"0"}, "to": to, "throttle": {throttle}}
}

func TestMoveThrottleCancelAndLeader(t *testing.T) {
	o := newOperator(t, weirtest.Nodes(3))
	o.createBig(2, 1)
	for text, form := range map[string]url.Values{
		"Check 2 brokers":    newMoveForm("", "3"),
		"is not a broker id": newMoveForm("", "1", "x"),
		"such as 50MB/s":     newMoveForm("fast", "1", "3"),
		"Choose the brokers": {"name": {"big"}},
		"Choose a disk":      {"name": {"big"}, "target": {"disk"}},
	} {
		o.send("/topics/move", form).want(http.StatusBadRequest, text)
	}

	o.confirm(o.plan("/topics/move", newMoveForm("", "1", "2")), "", "Nothing was moved")

	slow := newMoveForm("1kB/s", "2", "3")
	o.confirm(o.plan("/topics/move", slow), "", "The move has started")
	const cancel = "/brokers/cancel-move?move=big-0"
	stale := o.plan(cancel, url.Values{})
	o.confirm(o.plan(cancel, url.Values{}), "", "The move was cancelled")
	o.awaitBigOn(2, 1)
	o.awaitNoThrottle()
	o.send(cancel, url.Values{}).want(http.StatusNotFound)
	o.await("/brokers/moves", "The move of big-0 was cancelled")

	o.confirm(o.plan("/topics/move", newMoveForm("1kB/s", "1", "3")), "", "The move has started")
	o.confirm(stale, "", "nothing was cancelled")
	o.await("/brokers/throttle", `value="1kB/s"`)
	o.send("/brokers/throttle", url.Values{"throttle": {""}}).want(http.StatusBadRequest, "Enter a rate")
	o.confirm(o.plan("/brokers/throttle", url.Values{"throttle": {"1GB/s"}}), "", "The throttle is now 1 GB/s")
	o.await("/brokers/moves", "The move of big-0 has finished")
	o.awaitBigOn(3, 1)
	o.awaitNoThrottle()

	leader := url.Values{"name": {"big"}, "partition": {"0"}, "leader": {"1"}}
	o.confirm(o.plan("/topics/leader", leader), "", "Broker 1 now leads big-0")
	o.awaitBigOn(1, 3)
	o.send(o.plan("/topics/leader", leader), nil).want(http.StatusOK, "Broker 1 leads big-0 already")
}

func TestStoppingTheConsoleRevertsItsMove(t *testing.T) {
	o := newOperator(t, weirtest.Nodes(2))
	o.createBig(1)
	other, _ := startServer(t, Options{}, o.bootstrap, "")
	driver := &operator{visitor: newVisitor(t, other)}
	driver.confirm(driver.plan("/topics/move", newMoveForm("1kB/s", "2")), "", "The move has started")

	readOnly, _ := startServer(t, Options{ReadOnly: true}, o.bootstrap, "")
	reader := newVisitor(t, readOnly)
	reader.await("/brokers/moves", "Joining: broker 2")
	wantTexts(t, "moves", reader.send("/brokers/moves", nil).body, false, ">Cancel<", ">Change the throttle<")
	for _, path := range []string{"/topics/move", "/topics/leader", "/brokers/throttle", "/brokers/cancel-move?all=1"} {
		reader.send(path, newMoveForm("", "2")).want(http.StatusForbidden, "read-only")
	}

	check(t, other.Close())
	o.awaitBigOn(1)
	o.awaitNoThrottle()
}

func TestChangedThrottleOfAnotherToolIsRestored(t *testing.T) {
	o := newOperator(t, weirtest.Nodes(3))
	o.createBig(1, 2)
	o.reassignSlowly(1, 3)
	preview := o.plan("/brokers/throttle", url.Values{"throttle": {"1GB/s"}})
	o.send(preview, nil).want(http.StatusOK, "replaced until the moves end")
	o.confirm(preview, "throttle", "The throttle is now")
	o.awaitBigOn(1, 3)
	req := client.ConfigsRequest(nil, client.Resource{Type: kmsg.ConfigResourceTypeBroker})
	pollUntil(t, "only the earlier rate is set", func() bool {
		resp, err := req.RequestWith(t.Context(), o.client.Broker(1))
		check(t, err)
		rates := client.ValuesOf(resp.Resources[0])
		_, hasOther := rates["follower.replication.throttled.rate"]
		return rates["leader.replication.throttled.rate"] == "1000" && !hasOther
	})
}

func TestMovesWithinTheViewersRights(t *testing.T) {
	t.Parallel()
	cluster := startSecured(t, weirtest.Nodes(2))
	tm := newTeam(t, cluster.Bootstrap())
	o := &operator{visitor: tm.signIn("admin")}
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = "billing.big", -1, -1
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1}}}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, topic)
	_, err := req.RequestWith(t.Context(), client.Library(tm.client))
	check(t, err)
	for range 12 {
		record := &kgo.Record{Topic: topic.Topic, Value: make([]byte, 600_000)}
		rand.Read(record.Value)
		check(t, tm.client.ProduceSync(t.Context(), record).FirstErr())
	}
	form := url.Values{"name": {topic.Topic}, "to": {"2"}, "throttle": {"1kB/s"}}
	o.confirm(o.plan("/topics/move", form), topic.Topic, "The move has started")

	alice := tm.signIn("alice")
	alice.await("/", "short of a replica, or moving")
	alice.await("/topics/topic?name=billing.big", "a move looks like under-replication")
	alice.send("/brokers/moves", nil).want(http.StatusOK, "needs the right DESCRIBE on the cluster")
	alice.send("/topics/move", form).want(http.StatusForbidden, "needs the right")
	tm.wantDenials(false)

	tm.grant(onCluster(kadm.OpDescribe))
	alice.await("/", "1 partition moving")
	alice.await("/brokers/moves", "Joining: broker 2")
	wantTexts(t, "moves", alice.send("/brokers/moves", nil).body, false, ">Cancel<", "needs the right")
	forbidden := &operator{visitor: alice}
	forbidden.confirm(forbidden.plan("/brokers/cancel-move?all=1", url.Values{}), "", "Not authorized")
	o.send("/brokers/moves", nil).want(http.StatusOK, "Joining: broker 2")
}

package doctor_test

import (
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

func TestShareGroupsStreamsGroupsAndFeaturesAreExamined(t *testing.T) {
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(1, testnode.Member{}), Props: map[string]string{
		"offsets.topic.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1",
		"group.share.min.heartbeat.interval.ms": "100", "group.share.heartbeat.interval.ms": "100",
	}})
	c.Start(t)
	n := c.Node(1)
	run := func(line string) testnode.Output {
		return testnode.Weir(t, "", append(strings.Fields(line), "--bootstrap-server", n.Addr)...)
	}
	for _, line := range []string{
		"topics --create --topic jobs", "configs --alter --group workers --add-config share.auto.offset.reset=earliest",
	} {
		if out := run(line); out.Code != 0 {
			t.Fatalf("%s: %+v", line, out)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
	defer cancel()
	client := n.Client(t)
	if err := client.ProduceSync(ctx, oldRecord("jobs")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	// This member holds its record and never acknowledges it.
	if err := n.Client(t, kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs")).PollFetches(ctx).Err(); err != nil {
		t.Fatal(err)
	}
	join := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	join.Group, join.MemberID, join.ProcessID, join.RebalanceTimeoutMillis = "counts", "member", new("process"), 60000
	join.ActiveTasks, join.StandbyTasks, join.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	join.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"words"}}},
	}
	res, err := client.Broker(1).Request(ctx, join)
	if err != nil || kerr.ErrorForCode(res.(*kmsg.StreamsGroupHeartbeatResponse).ErrorCode) != nil {
		t.Fatal(res, err)
	}
	if out := testnode.Weir(t, "", "features", "--bootstrap-server", n.Addr, "disable", "--feature", "group.version"); out.Code != 0 {
		t.Fatalf("%+v", out)
	}
	out := run("doctor").IgnoreHostDisk()
	for _, want := range []string{
		"share group workers makes no progress on 1 partition", "streams group counts is not ready", "source topics do not exist: words",
		"upgrade --feature group.version=1",
	} {
		if out.Code != 1 || out.Stderr != "" || !strings.Contains(out.Stdout, want) {
			t.Errorf("want %q in %+v", want, out)
		}
	}

	disable := []string{"features", "--bootstrap-server", n.Addr, "disable", "--feature", "share.version", "--feature", "streams.version"}
	if out := testnode.Weir(t, "", disable...); out.Code != 0 {
		t.Fatalf("%+v", out)
	}
	if out := run("doctor"); !strings.Contains(out.Stdout, "share.version=1") || strings.Contains(out.Stdout, "incomplete") {
		t.Errorf("groups of disabled features: %+v", out)
	}
}

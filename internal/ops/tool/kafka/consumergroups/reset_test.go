package consumergroups

import (
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

func TestResetSparesAStoppedStreamsGroup(t *testing.T) {
	t.Parallel()
	bootstrap := weirtest.Start(t, weirtest.Topic("t", 1)).Bootstrap()
	c := shorttest.Connect(t, bootstrap)
	c.Write("t", 0, 3)
	c.Check(group.Store(t.Context(), c.Client, "app", group.Offsets{{Topic: "t"}: 1}))

	join := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	join.Group, join.MemberID, join.ProcessID, join.RebalanceTimeoutMillis = "app", "member", new("process"), 60000
	leave := *join
	leave.MemberEpoch = -1
	join.ActiveTasks, join.StandbyTasks, join.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	reader := []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"t"}}}
	join.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: reader}
	for _, req := range []kmsg.Request{join, &leave} {
		_, err := client.SendTo[kmsg.Response](t.Context(), c.Client, "heartbeat", 1, req)
		c.Check(err)
	}

	run := func(ctx context.Context, s *short.Session) error {
		line := "--reset-offsets --group app --group new --topic t --to-latest --execute --bootstrap-server "
		g, err := flags().Parse(s.Env, strings.Fields(line+bootstrap))
		c.Check(err)
		return reset(ctx, s.Env, s.Client, g, g.Values("group"))
	}
	if output, _ := c.Output(short.Session{}, run); !strings.Contains(output, "'app' is a streams group") {
		t.Errorf("the command says %q", output)
	}
	for id, want := range map[string]int64{"app": 1, "new": 3} {
		committed, err := group.Committed(t.Context(), c.Client, id)
		if got := committed[client.Partition{Topic: "t"}].Offset; err != nil || got != want {
			t.Errorf("%s is at %d, want %d: %v", id, got, want, err)
		}
	}
}

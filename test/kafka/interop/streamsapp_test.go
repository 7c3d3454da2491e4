package interop

import (
	"errors"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"weir/test/harness/testnode"
)

// streamsApp is an instance of a Kafka Streams application, as far as its group is concerned: it reads a topic and keeps a
// store, whose changelog is its internal topic. It never works, but commits an offset, so that its group stays.
type streamsApp struct {
	node   *testnode.Node
	client *kgo.Client
	beat   *kmsg.StreamsGroupHeartbeatRequest
}

// joinStreams starts the only instance of an application, and returns when it has tasks.
func joinStreams(t *testing.T, n *testnode.Node, d *datadriven.TestData) *streamsApp {
	t.Helper()
	var topic string
	d.ScanArgs(t, "topic", &topic)
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.RebalanceTimeoutMillis, req.ProcessID = d.CmdArgs[0].Key, "instance-1", 30000, kmsg.StringPtr("process-1")
	part := kmsg.NewStreamsGroupHeartbeatRequestTopologySubtopology()
	part.SubtopologyID, part.SourceTopics = "0", []string{topic}
	changelog := kmsg.NewTopicInfo()
	changelog.Topic = req.Group + "-store-changelog"
	part.StateChangelogTopics = []kmsg.TopicInfo{changelog}
	top := kmsg.NewStreamsGroupHeartbeatRequestTopology()
	top.Epoch, top.Subtopologies = 1, []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{part}
	req.Topology, req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = &top, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	a := &streamsApp{n, n.Client(t), req}
	n.Admin(t).FindGroupCoordinators(t.Context(), req.Group) // the first to ask has __consumer_offsets created
	testnode.Until(t, testnode.Patience, "tasks of "+req.Group, func() error {
		resp := a.heartbeat(t)
		if len(resp.ActiveTasks) == 0 {
			return errors.New("it has none yet")
		}
		req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = resp.ActiveTasks, resp.StandbyTasks, resp.WarmupTasks
		return nil
	})
	a.heartbeat(t) // the tasks are taken
	a.commit(t, topic)
	return a
}

func (a *streamsApp) heartbeat(t *testing.T) *kmsg.StreamsGroupHeartbeatResponse {
	t.Helper()
	var resp *kmsg.StreamsGroupHeartbeatResponse
	testnode.Until(t, testnode.Patience, "a heartbeat of "+a.beat.Group, func() (err error) {
		if resp, err = a.beat.RequestWith(t.Context(), a.client.SeedBrokers()[0]); err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	a.beat.MemberEpoch = resp.MemberEpoch
	a.beat.Topology, a.beat.ProcessID, a.beat.RebalanceTimeoutMillis = nil, nil, -1
	a.beat.ActiveTasks, a.beat.StandbyTasks, a.beat.WarmupTasks = nil, nil, nil
	return resp
}

func (a *streamsApp) commit(t *testing.T, topic string) {
	t.Helper()
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.MemberID, req.Generation = a.beat.Group, a.beat.MemberID, a.beat.MemberEpoch
	one, part := kmsg.NewOffsetCommitRequestTopic(), kmsg.NewOffsetCommitRequestTopicPartition()
	part.Offset = 1
	one.Topic, one.Partitions = topic, []kmsg.OffsetCommitRequestTopicPartition{part}
	req.Topics = append(req.Topics, one)
	r, err := a.node.Client(t, kgo.MaxVersions(kversion.V4_0_0())).Broker(int(a.node.ID)).RetriableRequest(t.Context(), req) // it named topics then
	if err != nil {
		t.Fatal(err)
	}
	if err := kerr.ErrorForCode(r.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode); err != nil {
		t.Fatal(err)
	}
}

// end takes the instance out of its group.
func (a *streamsApp) end(t *testing.T) {
	t.Helper()
	a.beat.MemberEpoch = -1
	a.heartbeat(t)
}

package interop

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// streamThreads plays the members of a streams group with a repartition topic, a changelog and one standby for each task.
type streamThreads struct {
	*testing.T
	node    *testnode.Node
	client  *kgo.Client
	members []*kmsg.StreamsGroupHeartbeatRequest // the next heartbeat of each
}

func (s *streamThreads) join(id string) {
	repartition, changelog := []kmsg.TopicInfo{{Topic: "app-repartition"}}, []kmsg.TopicInfo{{Topic: "app-changelog"}}
	s.members = append(s.members, &kmsg.StreamsGroupHeartbeatRequest{
		Group: "app", MemberID: id, ProcessID: &id, RebalanceTimeoutMillis: 600_000,
		ActiveTasks: []kmsg.TaskIDs{}, StandbyTasks: []kmsg.TaskIDs{}, WarmupTasks: []kmsg.TaskIDs{},
		UserEndpoint: &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: "localhost", Port: uint16(len(s.members))},
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{"input"}, RepartitionSinkTopics: []string{"app-repartition"}},
			{SubtopologyID: "1", RepartitionSourceTopics: repartition, StateChangelogTopics: changelog},
		}},
	})
}

// beat sends all heartbeats, and returns the group as it is afterwards.
func (s *streamThreads) beat() kmsg.StreamsGroupDescribeResponseGroup {
	for _, q := range s.members {
		r := ask(s, s.node, s.client, q, func(r *kmsg.StreamsGroupHeartbeatResponse) int16 { return r.ErrorCode })
		if r.ErrorCode != 0 {
			s.Fatalf("%s refuses member %s with error %d: %s", s.node.System(), q.MemberID, r.ErrorCode, orNull(r.ErrorMessage))
		}
		if q.MemberEpoch, q.Topology = r.MemberEpoch, nil; r.ActiveTasks != nil {
			q.ActiveTasks, q.StandbyTasks = r.ActiveTasks, r.StandbyTasks
		}
	}
	g := ask(s, s.node, s.client, &kmsg.StreamsGroupDescribeRequest{Groups: []string{"app"}},
		func(r *kmsg.StreamsGroupDescribeResponse) int16 { return r.Groups[0].ErrorCode }).Groups[0]
	slices.SortFunc(g.Members, func(a, b kmsg.StreamsGroupDescribeResponseGroupMember) int {
		return strings.Compare(a.MemberID, b.MemberID)
	})
	for _, sub := range g.Topology.Subtopologies { // after a restart Kafka describes internal topics without their counts
		for _, topics := range [][]kmsg.TopicInfo{sub.RepartitionSourceTopics, sub.StateChangelogTopics} {
			for i := range topics {
				topics[i].NumPartitions = 0
			}
		}
	}
	return g
}

func (s *streamThreads) settle() (g kmsg.StreamsGroupDescribeResponseGroup) {
	testnode.Until(s, testnode.Patience, "a stable group", func() error {
		if g = s.beat(); g.State != "Stable" {
			return fmt.Errorf("it is %s", g.State)
		}
		return nil
	})
	return g
}

func TestStreamsGroupContinuesWithoutRebalance(t *testing.T) {
	testnode.NeedsInterop(t)
	t.Parallel()
	n := testnode.New(t, testnode.Options{System: testnode.Apache, Formatter: testnode.Ours, Props: map[string]string{
		"group.streams.num.standby.replicas": "1", "group.streams.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "1",
	}})
	n.Start(t)
	if _, err := n.Admin(t).CreateTopic(t.Context(), 4, 1, nil, "input"); err != nil {
		t.Fatal(err)
	}
	n.Admin(t).FindGroupCoordinators(t.Context(), "app")
	s := &streamThreads{T: t, node: n, client: n.Client(t)}
	s.join("a")
	s.join("b")
	for _, system := range []testnode.System{testnode.Ours, testnode.Apache} {
		want := s.settle()
		n.Stop(t)
		n.Become(t, system)
		n.Start(t)
		s.client = n.Client(t)
		if got := s.beat(); !reflect.DeepEqual(got, want) {
			t.Fatalf("%s has\n%+v\nbut the group was\n%+v", system, got, want)
		}
		s.join("on " + string(system))
	}
	s.settle()
}

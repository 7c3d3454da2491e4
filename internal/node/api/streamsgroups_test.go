package api

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group/streams/topology"
)

// statefulStreams has groups that read topic t and have the changelog a.
type statefulStreams struct{ Groups }

func (statefulStreams) DescribeStreams(_ context.Context, id string) kmsg.StreamsGroupDescribeResponseGroup {
	return kmsg.StreamsGroupDescribeResponseGroup{Group: id, Topology: &kmsg.StreamsGroupDescribeResponseGroupTopology{
		Subtopologies: []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{
			{SourceTopics: []string{"t"}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "a"}}},
		},
	}}
}

// halfRefusingController finds that topic a exists, and refuses the others.
type halfRefusingController struct{ Controller }

func (halfRefusingController) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	res := &kmsg.CreateTopicsResponse{}
	for _, t := range req.(*kmsg.CreateTopicsRequest).Topics {
		row := kmsg.CreateTopicsResponseTopic{Topic: t.Topic, ErrorCode: kerr.PolicyViolation.Code, ErrorMessage: new("no")}
		if t.Topic == "a" {
			row.ErrorCode = kerr.TopicAlreadyExists.Code
		}
		res.Topics = append(res.Topics, row)
	}
	return res, nil
}

func TestInternalTopicsNeedTheClientsRights(t *testing.T) {
	r := newSecuredRig(t)
	h := &StreamsGroupHeartbeat{Waits: r.node.Waits}
	detail := func() string {
		return h.createTopics(t.Context(), r.callAs("alice", h.Key().Request()), []topology.InternalTopic{{Name: "a"}, {Name: "b"}})
	}
	r.grants.allow("alice", "CREATE TOPIC a")
	if got := detail(); got != "; Unauthorized to CREATE on topics b." { // there is no controller to ask
		t.Errorf("without the right to create b: %s", got)
	}
	r.grants.allow("alice", "CREATE CLUSTER")
	h.Controller = halfRefusingController{}
	if got := detail(); got != "; Creation failed: b (no)." {
		t.Errorf("with the right: %s", got)
	}
}

func TestInternalTopicsAreCreatedInPortions(t *testing.T) {
	for want, counts := range [][]int32{1: {maxCreated + 1, 1}, 2: {maxCreated - 1, 1, 1}} {
		var missing []topology.InternalTopic
		for _, n := range counts {
			missing = append(missing, topology.InternalTopic{Partitions: n})
		}
		if got := len(internalTopicRows(missing)); got != want {
			t.Errorf("of %v partitions, %d topics are requested; want %d", counts, got, want)
		}
	}
}

func TestStreamsGroupDescribeNeedsEveryTopic(t *testing.T) {
	r := newSecuredRig(t)
	r.node.Groups = statefulStreams{}
	describe := func() kmsg.StreamsGroupDescribeResponseGroup {
		return r.ask("alice", &kmsg.StreamsGroupDescribeRequest{Groups: []string{"g"}}).(*kmsg.StreamsGroupDescribeResponse).Groups[0]
	}
	r.grants.allow("alice", "DESCRIBE GROUP g", "DESCRIBE TOPIC t")
	if g := describe(); g.ErrorCode != kerr.TopicAuthorizationFailed.Code || g.Topology != nil {
		t.Errorf("without the changelog: %+v", g)
	}
	r.grants.allow("alice", "DESCRIBE TOPIC a")
	if g := describe(); g.ErrorCode != 0 || g.Topology == nil {
		t.Errorf("with all topics: %+v", g)
	}
}

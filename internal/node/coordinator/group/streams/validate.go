package streams

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group/streams/topology"
)

// Member epochs with which a member leaves.
const (
	leaveEpoch       = -1
	staticLeaveEpoch = -2
)

// maxClientTags limits the tags that are stored for a member.
const maxClientTags = 100

// Validate refuses a StreamsGroupHeartbeat that is malformed, too large, or uses what Kafka 4.4 does not serve.
func Validate(q *kmsg.StreamsGroupHeartbeatRequest) *Error {
	if hasSourcePatterns(q) {
		return refuse(kerr.InvalidRequest, "Regular expressions for source topics are not supported yet.")
	}
	if problem := malformed(q); problem != "" {
		return &Error{Kind: kerr.InvalidRequest, Text: problem}
	}
	if q.Topology != nil {
		if err := topology.CheckRequest(q.Topology); err != nil {
			return invalidTopology(err)
		}
	}
	return cmp.Or(checkOffsets(q.TaskOffsets), checkOffsets(q.TaskEndOffsets))
}

func invalidTopology(err error) *Error {
	return &Error{Kind: kerr.StreamsInvalidTopology, Text: err.Error()}
}

func hasSourcePatterns(q *kmsg.StreamsGroupHeartbeatRequest) bool {
	hasRegex := func(s kmsg.StreamsGroupHeartbeatRequestTopologySubtopology) bool { return len(s.SourceTopicRegex) > 0 }
	return q.Topology != nil && slices.ContainsFunc(q.Topology.Subtopologies, hasRegex)
}

func malformed(q *kmsg.StreamsGroupHeartbeatRequest) string {
	blank := func(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }
	switch join := q.MemberEpoch == 0; {
	case blank(&q.MemberID):
		return "MemberId can't be empty."
	case blank(&q.Group):
		return "GroupId can't be empty."
	case blank(q.InstanceID):
		return "InstanceId can't be empty."
	case blank(q.RackID):
		return "RackId can't be empty."
	case join && q.RebalanceTimeoutMillis == -1:
		return "RebalanceTimeoutMs must be provided in first request."
	case join && (q.ActiveTasks == nil || len(q.ActiveTasks) > 0):
		return "ActiveTasks must be empty when (re-)joining."
	case join && (q.StandbyTasks == nil || len(q.StandbyTasks) > 0):
		return "StandbyTasks must be empty when (re-)joining."
	case join && (q.WarmupTasks == nil || len(q.WarmupTasks) > 0):
		return "WarmupTasks must be empty when (re-)joining."
	case join && q.Topology == nil:
		return "Topology must be non-null when (re-)joining."
	case q.MemberEpoch == staticLeaveEpoch && q.InstanceID == nil:
		return "InstanceId can't be null."
	case q.MemberEpoch < staticLeaveEpoch:
		return fmt.Sprintf("MemberEpoch is %d, but must be greater than or equal to -2.", q.MemberEpoch)
	case (q.ActiveTasks == nil) != (q.StandbyTasks == nil), (q.ActiveTasks == nil) != (q.WarmupTasks == nil):
		return "If one task-type is non-null, all must be non-null."
	case !join && q.Topology != nil:
		return "Topology can only be provided when (re-)joining."
	case len(q.ClientTags) > maxClientTags:
		return fmt.Sprintf("ClientTags exceeds the limit of %d tags.", maxClientTags)
	}
	return duplicateTag(q.ClientTags)
}

// duplicateTag looks for a repeated key, with which Kafka could not load the member's record.
func duplicateTag(tags []kmsg.StreamsGroupHeartbeatRequestClientTag) string {
	for i := range tags {
		for _, earlier := range tags[:i] {
			if earlier.Key == tags[i].Key {
				return "ClientTags has the key " + earlier.Key + " twice."
			}
		}
	}
	return ""
}

// Refused returns the response to a StreamsGroupHeartbeat that failed.
func Refused(version int16, err *Error) *kmsg.StreamsGroupHeartbeatResponse {
	r := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	r.Version, r.ErrorCode, r.Status = version, err.Kind.Code, []kmsg.StreamsGroupHeartbeatResponseStatus{}
	r.ErrorMessage = err.Message()
	return r
}

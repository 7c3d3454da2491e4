package consumer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxTopics limits the names in one subscription, each of which costs memory in the group's tables.
const maxTopics = 100_000

// Validate refuses a malformed ConsumerGroupHeartbeat. assignors are the configured ones.
func Validate(q *kmsg.ConsumerGroupHeartbeatRequest, assignors []string) *Error {
	var problem string
	switch join := q.MemberEpoch == 0; {
	case blank(&q.MemberID) && (q.Version > 0 || q.MemberEpoch > 0 || q.MemberEpoch == LeaveEpoch):
		problem = "MemberId can't be empty."
	case blank(&q.Group):
		problem = "GroupId can't be empty."
	case blank(q.InstanceID):
		problem = "InstanceId can't be empty."
	case blank(q.RackID):
		problem = "RackId can't be empty."
	case join && q.RebalanceTimeoutMillis == -1 && q.Topics == nil && q.SubscribedTopicNames != nil:
		// librdkafka sends only its new subscription if it has left during a revocation. INVALID_REQUEST is fatal to it; after this
		// error it joins properly.
		return refuse(kerr.UnknownMemberID, "A request to join must have RebalanceTimeoutMs and empty TopicPartitions.")
	case join && q.RebalanceTimeoutMillis == -1:
		problem = "RebalanceTimeoutMs must be provided in first request."
	case join && (q.Topics == nil || len(q.Topics) > 0):
		problem = "TopicPartitions must be empty when (re-)joining."
	case join && q.SubscribedTopicNames == nil && q.SubscribedTopicRegex == nil:
		problem = "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining."
	case q.MemberEpoch == StaticLeaveEpoch && q.InstanceID == nil:
		problem = "InstanceId can't be null."
	case q.MemberEpoch < StaticLeaveEpoch:
		problem = "MemberEpoch is invalid."
	case len(q.SubscribedTopicNames) > maxTopics:
		problem = fmt.Sprintf("SubscribedTopicNames exceeds the limit of %d topics.", maxTopics)
	case q.ServerAssignor != nil && !slices.Contains(assignors, *q.ServerAssignor):
		return refuse(kerr.UnsupportedAssignor, "ServerAssignor %s is not supported. Supported assignors: %s.",
			*q.ServerAssignor, strings.Join(assignors, ", "))
	default:
		return nil
	}
	return &Error{Kind: kerr.InvalidRequest, Text: problem}
}

// blank reports whether a string is present and has only white space.
func blank(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }

// Refused returns the response to a ConsumerGroupHeartbeat that failed.
func Refused(version int16, err *Error) *kmsg.ConsumerGroupHeartbeatResponse {
	r := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	r.Version, r.ErrorCode = version, err.Kind.Code
	r.ErrorMessage = err.Message()
	return r
}

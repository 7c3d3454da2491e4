package view

import (
	"cmp"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/zookeeper/jute"
	"weir/internal/addon/zookeeper/znodes"
)

// checkResponse returns the first error in a response to one of the requests that package znodes makes.
func checkResponse(response kmsg.Response) error {
	var first error
	check := func(code int16, message *string) { first = cmp.Or(first, translateError(code, message)) }
	switch res := response.(type) {
	case *kmsg.CreateTopicsResponse:
		for _, t := range res.Topics {
			check(t.ErrorCode, t.ErrorMessage)
		}
	case *kmsg.CreatePartitionsResponse:
		for _, t := range res.Topics {
			check(t.ErrorCode, t.ErrorMessage)
		}
	case *kmsg.DeleteTopicsResponse:
		for _, t := range res.Topics {
			if t.ErrorCode != kerr.UnknownTopicID.Code { // already deleted
				check(t.ErrorCode, t.ErrorMessage)
			}
		}
	case *kmsg.IncrementalAlterConfigsResponse:
		for _, r := range res.Resources {
			check(r.ErrorCode, r.ErrorMessage)
		}
	case *kmsg.AlterClientQuotasResponse:
		for _, e := range res.Entries {
			check(e.ErrorCode, e.ErrorMessage)
		}
	case *kmsg.AlterPartitionAssignmentsResponse:
		check(res.ErrorCode, res.ErrorMessage)
		for _, t := range res.Topics {
			for _, p := range t.Partitions {
				check(p.ErrorCode, p.ErrorMessage)
			}
		}
	case *kmsg.ElectLeadersResponse:
		check(res.ErrorCode, nil)
		for _, t := range res.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != kerr.ElectionNotNeeded.Code && p.ErrorCode != kerr.PreferredLeaderNotAvailable.Code {
					check(p.ErrorCode, p.ErrorMessage)
				}
			}
		}
	default:
		return fmt.Errorf("unexpected response %T", response)
	}
	return first
}

// unelected lists the partitions that an election skipped. ZooKeeper-mode controllers skipped them too, and the tool succeeded.
func unelected(response kmsg.Response) []string {
	var skipped []string
	if res, ok := response.(*kmsg.ElectLeadersResponse); ok {
		for _, t := range res.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == kerr.PreferredLeaderNotAvailable.Code {
					skipped = append(skipped, fmt.Sprintf("%s-%d", t.Topic, p.Partition))
				}
			}
		}
	}
	return skipped
}

// translateError returns a Refusal, or an error without a ZooKeeper code if the request may have been executed.
func translateError(code int16, message *string) error {
	if code == 0 {
		return nil
	}
	kafka := kerr.TypedErrorForCode(code)
	reason := kafka.Error()
	if message != nil && *message != "" {
		reason = kafka.Message + ": " + *message
	}
	switch kafka {
	case kerr.RequestTimedOut, kerr.NotController, kerr.UnknownServerError, kerr.NetworkException:
		return fmt.Errorf("the outcome is unknown: %s", logText(reason))
	case kerr.TopicAlreadyExists:
		return &znodes.Refusal{Code: jute.ErrNodeExists, Reason: reason}
	case kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed:
		return &znodes.Refusal{Code: jute.ErrNoAuth, Reason: reason}
	}
	return &znodes.Refusal{Code: jute.ErrBadArguments, Reason: reason}
}

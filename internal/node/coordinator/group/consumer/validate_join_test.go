package consumer

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This is what librdkafka sends when it subscribes after it has left during a revocation.
func TestSubscriptionOfAMemberThatHasLeftMakesItJoin(t *testing.T) {
	q := &kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, Group: "g", MemberID: "a", RebalanceTimeoutMillis: -1, SubscribedTopicNames: []string{"t"}, SubscribedTopicRegex: new(""),
	}
	if err := Validate(q, nil); err == nil || err.Kind != kerr.UnknownMemberID {
		t.Errorf("only a subscription: %v", err)
	}
	q.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	if err := Validate(q, nil); err == nil || err.Kind != kerr.InvalidRequest {
		t.Errorf("a join without a rebalance timeout: %v", err)
	}
}

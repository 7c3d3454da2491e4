package protection

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

func TestOnlyAForbiddenNameEndsTheWaitForATopic(t *testing.T) {
	t.Parallel()
	n := startNode(t, map[string]string{"auto.create.topics.enable": "true"})
	expect(t, n, "cluster set weir.topic.rule.name.pattern=team-.+ weir.topic.rule.min.partitions=5 --yes", 0, "")
	client := n.Client(t)
	for name, want := range map[string]error{"other": kerr.PolicyViolation, "team-a": kerr.UnknownTopicOrPartition} {
		req := kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}
		testnode.Until(t, testnode.Patience, "the controller's refusal", func() error {
			res, err := req.RequestWith(t.Context(), client)
			if err == nil && !errors.Is(kerr.ErrorForCode(res.Topics[0].ErrorCode), want) {
				return fmt.Errorf("%s has the code %d", name, res.Topics[0].ErrorCode)
			}
			return err
		})
	}
}

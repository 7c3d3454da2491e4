package groups

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/console/pagetest"
	"weir/weirtest"
)

func TestListsLeaveOutACrowdAndSaySo(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Topic("orders", 1), weirtest.Setting("offsets.topic.num.partitions", "1"))
	c := pagetest.New(t, cluster.Bootstrap(), Register)
	if err := group.Store(t.Context(), c.Client, "billing", group.Offsets{{Topic: "orders"}: 0}); err != nil {
		t.Fatal(err)
	}
	metadata, err := c.Client.Metadata(t.Context(), "describeTopics", "orders")
	if err != nil {
		t.Fatal(err)
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Topics = []kmsg.OffsetCommitRequestTopic{{
		Topic: "orders", TopicID: metadata.Topics[0].TopicID,
		Partitions: []kmsg.OffsetCommitRequestTopicPartition{kmsg.NewOffsetCommitRequestTopicPartition()},
	}}
	for i := range group.MaxWithCrowds {
		req.Group = fmt.Sprintf("reply-%08d", i)
		if _, err := req.RequestWith(t.Context(), client.Library(c.Client).Broker(1)); err != nil {
			t.Fatal(err)
		}
	}
	for _, address := range []string{tablePath, readersPath + "?name=orders"} {
		c.Await(address, "10000 groups without members, named reply-*, are left out")
		c.Await(address, "billing")
		c.ExpectNone(c.Get(address), "reply-00000001")
	}
	c.Await(link(groupPath, "reply-00000001"), "orders")
}

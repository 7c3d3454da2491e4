package broker_test

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/footprint"
)

// A limit of 1 MiB has room for 127 partitions.
func TestNodeEnforcesTheLimitOnPartitionsThatItsFileSets(t *testing.T) {
	n := startNoticeNode(t, "weir.partitions.max.bytes=1048576\n")
	admin := kadm.NewClient(n.client)
	if _, err := admin.CreateTopic(t.Context(), 128, 1, nil, "large"); !errors.Is(err, kerr.PolicyViolation) {
		t.Fatalf("a topic beyond the limit got the error %v", err)
	}
	createIn(t, n.client, "filler", 120)
	if err := produceTo(t, n.client, "filler", 0); err != nil {
		t.Fatal(err)
	}

	topics := []kmsg.MetadataRequestTopic{{Topic: new("automatic")}}
	n.ask(&kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: topics})
	if _, err := admin.CreateTopic(t.Context(), 1, 1, nil, "automatic"); err != nil {
		t.Errorf("near the limit, a topic should be created only on purpose: %v", err)
	}

	res := n.ask(&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{
			ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: n.id,
			ConfigNames: []string{footprint.ReportKey.Name()},
		},
	}}).(*kmsg.DescribeConfigsResponse)
	var report footprint.Report
	if err := json.Unmarshal([]byte(*res.Resources[0].Configs[0].Value), &report); err != nil {
		t.Fatal(err)
	}
	if len(report.Creators) != 1 || report.Creators[0].Partitions < 120 {
		t.Errorf("the creators are %+v", report.Creators)
	}
}

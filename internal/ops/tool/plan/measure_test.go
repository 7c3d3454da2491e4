package plan

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/sizing"
	"weir/test/harness/fakecluster"
)

// measureFake measures a cluster with one controller. edit may change each response.
func measureFake(t *testing.T, change func(*fakecluster.State), edit func(kmsg.Response)) (m *measurement) {
	fakecluster.Run(t, func(c *fakecluster.Cluster) {
		c.Do(func(s *fakecluster.State) {
			change(s)
			s.After = func(response kmsg.Response) {
				if res, ok := response.(*kmsg.DescribeQuorumResponse); ok {
					partitions := make([]kmsg.DescribeQuorumResponseTopicPartition, 1)
					res.Topics = []kmsg.DescribeQuorumResponseTopic{{Partitions: partitions}}
				}
				edit(response)
			}
		})
		var err error
		m, err = measure(c.Ctx, c.Client, Options{SampleTime: time.Second})
		c.Expect(err, "")
	})
	return m
}

func keepState(*fakecluster.State) {}

func keepResponse(kmsg.Response) {}

// Without the cluster's whole state, the plan names no broker that could be removed.
func TestMeasurementSaysWhenItLacksState(t *testing.T) {
	failure := kerr.UnknownServerError.Code
	failDisks := func(response kmsg.Response) {
		if res, ok := response.(*kmsg.DescribeLogDirsResponse); ok {
			res.ErrorCode = failure
		}
	}
	failTopic := func(response kmsg.Response) {
		if res, ok := response.(*kmsg.MetadataResponse); ok && len(res.Topics) > 1 {
			res.Topics[1].ErrorCode, res.Topics[1].Partitions = failure, nil
		}
	}
	failACLs := func(response kmsg.Response) {
		if res, ok := response.(*kmsg.DescribeACLsResponse); ok {
			res.ErrorCode = failure
		}
	}
	hideSettings := func(s *fakecluster.State) { s.Deny("", kmsg.ACLOperationDescribeConfigs) }
	for name, c := range map[string]struct {
		change func(*fakecluster.State)
		edit   func(kmsg.Response)
		want   bool
	}{
		"all is known":          {keepState, keepResponse, false},
		"a broker is down":      {func(s *fakecluster.State) { s.Fenced = []int32{4} }, keepResponse, false},
		"unknown disks":         {keepState, failDisks, true},
		"an unreadable topic":   {keepState, failTopic, true},
		"topics may be hidden":  {keepState, failACLs, true},
		"unknown rule of racks": {hideSettings, keepResponse, true},
	} {
		if m := measureFake(t, c.change, c.edit); m.LacksState != c.want {
			t.Errorf("%s: lacks state: %t, with the gaps %q", name, m.LacksState, m.gaps)
		}
	}
}

func TestMeasurementKnowsTheBrokersThatTakeNoReplicas(t *testing.T) {
	m := measureFake(t, func(s *fakecluster.State) {
		s.Drained, s.Fenced, s.U.Replicas = []int32{3}, []int32{4}, []int32{1, 2, 9}
	}, keepResponse)
	if len(m.Brokers) != 5 {
		t.Fatalf("a broker that only a partition names is missing from %+v", m.Brokers)
	}
	for _, b := range m.Brokers {
		if b.IsDrained != (b.ID == 3) || b.IsDown != (b.ID > 3) {
			t.Errorf("broker %d is drained: %t, and down: %t", b.ID, b.IsDrained, b.IsDown)
		}
	}
}

func TestReplicaThatIsOutOfSyncDoesNotShowItsPartitionsSize(t *testing.T) {
	for inSync, want := range map[int32]bool{1: true, 2: false} {
		p := balance.Partition{ID: balance.ID{Topic: "t"}, Replicas: []int32{1, 2}, ISR: []int32{inSync}}
		dir := sizing.Dir{Disk: balance.Disk{Logs: map[balance.ID]int64{p.ID: 5}}}
		var m measurement
		m.Brokers = []sizing.Broker{{ID: 1, Dirs: []sizing.Dir{dir}}}
		m.Partitions = []sizing.Partition{{Partition: p}}
		m.setSizes()
		if m.Partitions[0].HasSize != want {
			t.Errorf("with broker %d in sync: %+v", inSync, m.Partitions[0])
		}
	}
}

func TestSuspendedRetentionLimitsNoTopic(t *testing.T) {
	values := client.ConfigValues{
		"cleanup.policy": "delete", "retention.ms": "100", meaning.ReportCleanupSuspended: "true",
	}
	if r := parseTopic("t", values, 0).Retention; r.Ms != -1 {
		t.Errorf("got %+v", r)
	}
}

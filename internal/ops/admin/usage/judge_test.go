package usage

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/ops/admin"
	"weir/test/harness/fakecluster"
)

// quietTopic is an empty topic that every broker has watched for nine days.
type quietTopic struct {
	*fakecluster.State
	topic admin.Topic

	logCode, groupsCode int16
	offsetsVersion      int16 // the newest of ListOffsets
}

func (q *quietTopic) play(response kmsg.Response) {
	switch res := response.(type) {
	case *kmsg.ApiVersionsResponse:
		res.ApiKeys[kmsg.ListOffsets].MaxVersion = q.offsetsVersion
	case *kmsg.ListGroupsResponse:
		res.ErrorCode = q.groupsCode
	case *kmsg.ListOffsetsResponse:
		partitions := []kmsg.ListOffsetsResponseTopicPartition{{Timestamp: -1, ErrorCode: q.logCode}}
		res.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: partitions}}
	}
}

func judgeQuietTopic(t *testing.T, change func(*quietTopic)) (v Verdict) {
	fakecluster.Run(t, func(c *fakecluster.Cluster) {
		q := &quietTopic{offsetsVersion: maxTimestampVersion}
		q.topic = admin.Topic{Name: "t", Partitions: []admin.Partition{{Topic: "t", Leader: 1}}}
		c.Do(func(s *fakecluster.State) {
			q.State, s.After = s, q.play
			s.Configs["t"][meaning.ReportTopicUse] = fmt.Sprintf(`{"watchedMs":%d}`, (9 * day).Milliseconds())
			change(q)
		})
		v = Judge(c.Ctx, c.Client, []admin.Topic{q.topic}, 7*day)[0]
	})
	return v
}

func TestTopicIsUnusedOnlyIfTheClusterGivesAllEvidence(t *testing.T) {
	const needsRights, noRecord = "needs DESCRIBE and DESCRIBE_CONFIGS", "newest record is unknown"
	failure := kerr.UnknownServerError.Code
	for name, c := range map[string]struct {
		change func(*quietTopic)
		doubt  string
	}{
		"all is known":       {func(*quietTopic) {}, ""},
		"hidden groups":      {func(q *quietTopic) { q.Deny("", kmsg.ACLOperationDescribe) }, needsRights},
		"hidden mirrors":     {func(q *quietTopic) { q.Deny("", kmsg.ACLOperationDescribeConfigs) }, needsRights},
		"hidden use":         {func(q *quietTopic) { q.Deny("t", kmsg.ACLOperationDescribeConfigs) }, "on the topic"},
		"a broker is down":   {func(q *quietTopic) { q.Fenced = []int32{4} }, "it is down"},
		"no report":          {func(q *quietTopic) { clear(q.Configs["t"]) }, "4 brokers are not measured"},
		"unlisted groups":    {func(q *quietTopic) { q.groupsCode = failure }, "not all groups"},
		"an unreadable log":  {func(q *quietTopic) { q.logCode = failure }, noRecord},
		"an old broker":      {func(q *quietTopic) { q.offsetsVersion-- }, noRecord},
		"no leader":          {func(q *quietTopic) { q.topic.Partitions[0].Leader = -1 }, noRecord},
		"unknown partitions": {func(q *quietTopic) { q.topic.Partitions = nil }, noRecord},
	} {
		t.Run(name, func(t *testing.T) {
			v := judgeQuietTopic(t, c.change)
			if v.IsUnused != (c.doubt == "") || !strings.Contains(v.Doubt, c.doubt) {
				t.Errorf("unused: %t, with the doubt %q", v.IsUnused, v.Doubt)
			}
		})
	}
}

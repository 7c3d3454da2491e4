package group_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/group"
	"weir/test/harness/fakecluster"
)

// playGroup fills in the responses about the group billing, which has an offset in the topic t.
func playGroup(membersCode, offsetsCode int16) func(kmsg.Response) {
	const id = "billing"
	return func(res kmsg.Response) {
		switch res := res.(type) {
		case *kmsg.ListGroupsResponse:
			res.Groups = []kmsg.ListGroupsResponseGroup{{Group: id, ProtocolType: "consumer", GroupType: "classic"}}
		case *kmsg.FindCoordinatorResponse:
			res.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{Key: id, NodeID: 1}}
		case *kmsg.DescribeGroupsResponse:
			res.Groups = []kmsg.DescribeGroupsResponseGroup{{Group: id, State: "Empty", ErrorCode: membersCode}}
		case *kmsg.OffsetFetchResponse:
			offsets := []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: 1}}
			topics := []kmsg.OffsetFetchResponseGroupTopic{{Topic: "t", Partitions: offsets}}
			res.Groups = []kmsg.OffsetFetchResponseGroup{{Group: id, Topics: topics, ErrorCode: offsetsCode}}
		}
	}
}

func TestOnlyStrictReadersFailForUnknownMembers(t *testing.T) {
	failure := kerr.UnknownServerError
	for name, want := range map[string]struct {
		membersCode, offsetsCode int16
		lenient, strict          error
	}{
		"all is known":    {},
		"unknown members": {membersCode: failure.Code, strict: failure},
		"unknown offsets": {offsetsCode: failure.Code, lenient: failure, strict: failure},
	} {
		fakecluster.Run(t, func(c *fakecluster.Cluster) {
			c.Do(func(s *fakecluster.State) { s.After = playGroup(want.membersCode, want.offsetsCode) })
			readers, err := group.Readers(c.Ctx, c.Client, "t")
			if !errors.Is(err, want.lenient) || err == nil && !slices.Contains(group.IDs(readers), "billing") {
				c.Errorf("%s: Readers returns %q and %v", name, group.IDs(readers), err)
			}
			if _, err := group.ReadersStrictly(c.Ctx, c.Client, "t"); !errors.Is(err, want.strict) {
				c.Errorf("%s: ReadersStrictly returns %v", name, err)
			}
		})
	}
}

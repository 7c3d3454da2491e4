package admin_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/test/harness/fakecluster"
)

func TestDeletionUpToTheEndNamesAnOffset(t *testing.T) {
	const end = 9
	for _, want := range []struct {
		offset int64
		lookup *kerr.Error
		sent   []int64
	}{
		{-1, nil, []int64{end}},
		{-1, kerr.TopicAuthorizationFailed, nil},
		{4, kerr.TopicAuthorizationFailed, []int64{4}},
	} {
		fakecluster.Run(t, func(c *fakecluster.Cluster) {
			var sent []int64
			before := func(req kmsg.Request) {
				if req, ok := req.(*kmsg.DeleteRecordsRequest); ok {
					sent = append(sent, req.Topics[0].Partitions[0].Offset)
				}
			}
			after := func(res kmsg.Response) {
				switch res := res.(type) {
				case *kmsg.ListOffsetsResponse:
					rows := []kmsg.ListOffsetsResponseTopicPartition{{Offset: end}}
					if want.lookup != nil {
						rows[0].ErrorCode = want.lookup.Code
					}
					res.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: rows}}
				case *kmsg.DeleteRecordsResponse:
					rows := []kmsg.DeleteRecordsResponseTopicPartition{{}}
					res.Topics = []kmsg.DeleteRecordsResponseTopic{{Topic: "t", Partitions: rows}}
				}
			}
			c.Do(func(s *fakecluster.State) { s.Before, s.After = before, after })
			out := admin.DeleteRecords(c.Ctx, c.Client, map[client.Partition]int64{{Topic: "t"}: want.offset})
			c.Do(func(*fakecluster.State) {
				if len(out) != 1 || !slices.Equal(sent, want.sent) {
					c.Fatalf("%+v: sent %v, got %+v", want, sent, out)
				}
				if err := out[0].Err; sent == nil && !errors.Is(err, want.lookup) || sent != nil && err != nil {
					c.Errorf("%+v: %v", want, err)
				}
			})
		})
	}
}

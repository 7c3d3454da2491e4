package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/query"
)

func TestLocalNodeReadsAsAConsumer(t *testing.T) {
	r := newRig(t, 1, 1, 2)
	r.append(0)
	r.follow(0, 1)
	r.append(0) // not committed
	node := &LocalNode{Images: r.images, Replicas: r.replicas, Clock: r.clock}
	for _, c := range []struct {
		epoch int32
		code  int16
		end   int64
		bytes int
	}{{4, 0, 1, len(records1())}, {3, kerr.FencedLeaderEpoch.Code, -1, 0}} {
		listed, err := query.Call[*kmsg.ListOffsetsResponse](t.Context(), node.Do, latestRequest(-1, c.epoch))
		if err != nil {
			t.Fatal(err)
		}
		if p := listed.Topics[0].Partitions[0]; p.ErrorCode != c.code || p.Offset != c.end {
			t.Errorf("epoch %d: listed %+v", c.epoch, p)
		}
		req, row := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		row.CurrentLeaderEpoch, row.PartitionMaxBytes = c.epoch, 1<<20
		req.Topics = []kmsg.FetchRequestTopic{{TopicID: rigTopic, Partitions: []kmsg.FetchRequestTopicPartition{row}}}
		fetched, err := query.Call[*kmsg.FetchResponse](t.Context(), node.Do, req)
		if err != nil {
			t.Fatal(err)
		}
		if p := fetched.Topics[0].Partitions[0]; p.ErrorCode != c.code || p.HighWatermark != c.end || len(p.RecordBatches) != c.bytes {
			t.Errorf("epoch %d: fetched %+v", c.epoch, p)
		}
	}
}

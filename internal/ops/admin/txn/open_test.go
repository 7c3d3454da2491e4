package txn_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/txn"
	"weir/test/harness/fakecluster"
)

// kafkaLog is a partition of a broker that has no report about producers.
type kafkaLog struct {
	start, lastStable, end int64
	code                   int16 // of ListOffsets
	idle                   int   // producers besides the one in a transaction
}

// kafka plays such a broker, and records the partitions of each DescribeProducers request.
type kafka struct {
	logs      []kafkaLog
	request   kmsg.Request
	described [][]int32
}

func (k *kafka) respond(res kmsg.Response) {
	switch res := res.(type) {
	case *kmsg.ApiVersionsResponse:
		res.ApiKeys = append(res.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.DescribeProducers.Int16()})
	case *kmsg.ListOffsetsResponse:
		req := k.request.(*kmsg.ListOffsetsRequest)
		topic := kmsg.ListOffsetsResponseTopic{Topic: "t"}
		for _, p := range req.Topics[0].Partitions {
			log := k.logs[p.Partition]
			row := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, ErrorCode: log.code, Offset: log.end}
			if p.Timestamp == int64(admin.LogStart) {
				row.Offset = log.start
			} else if req.IsolationLevel == 1 {
				row.Offset = log.lastStable
			}
			topic.Partitions = append(topic.Partitions, row)
		}
		res.Topics = append(res.Topics, topic)
	case *kmsg.DescribeProducersResponse:
		asked := k.request.(*kmsg.DescribeProducersRequest).Topics[0].Partitions
		k.described = append(k.described, asked)
		topic := kmsg.DescribeProducersResponseTopic{Topic: "t"}
		for _, p := range asked {
			idle := slices.Repeat([]txn.Producer{{CurrentTxnStartOffset: -1}}, k.logs[p].idle)
			row := kmsg.DescribeProducersResponseTopicPartition{Partition: p}
			row.ActiveProducers = append(idle, txn.Producer{ProducerID: 7})
			topic.Partitions = append(topic.Partitions, row)
		}
		res.Topics = append(res.Topics, topic)
	}
}

func TestKafkaIsAskedOnlyForProducersThatMayHaveATransaction(t *testing.T) {
	lagging, crowded := kafkaLog{lastStable: 5, end: 9}, kafkaLog{lastStable: 5, end: 9, idle: 60_000}
	for name, want := range map[string]struct {
		logs      []kafkaLog
		described [][]int32
	}{
		"stable and unused logs":  {[]kafkaLog{{lastStable: 9, end: 9}, {}, lagging}, [][]int32{{2}}},
		"all records are deleted": {[]kafkaLog{{start: 9, lastStable: 9, end: 9}}, [][]int32{{0}}},
		"a follower":              {[]kafkaLog{{code: kerr.NotLeaderForPartition.Code}, {}}, [][]int32{{0}}},
		"few producers":           {[]kafkaLog{lagging, lagging, lagging}, [][]int32{{0}, {1, 2}}},
		"many producers":          {[]kafkaLog{crowded, lagging, lagging}, [][]int32{{0}, {1}, {2}}},
	} {
		fakecluster.Run(t, func(c *fakecluster.Cluster) {
			k := &kafka{logs: want.logs}
			c.Do(func(s *fakecluster.State) {
				s.Before, s.After = func(req kmsg.Request) { k.request = req }, k.respond
			})
			var ps []client.Partition
			for i := range want.logs {
				ps = append(ps, client.Partition{Topic: "t", Partition: int32(i)})
			}
			open, err := txn.OpenProducers(c.Ctx, c.Client, 1, ps)
			c.Do(func(*fakecluster.State) {
				if err != nil || !slices.EqualFunc(k.described, want.described, slices.Equal) {
					c.Errorf("%s: described %v, error %v", name, k.described, err)
				}
			})
			for _, p := range slices.Concat(want.described...) {
				if found := open[ps[p]]; len(found) != 1 || found[0].ProducerID != 7 {
					c.Errorf("%s: partition %d has %d open transactions", name, p, len(found))
				}
			}
		})
	}
}

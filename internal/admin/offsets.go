package admin

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
)

// AnyReplica is the replica id of a ListOffsets request to which followers respond too, with their log ends.
const AnyReplica = -2

// OffsetsRequest asks, as a consumer, for the offsets of partitions at a time in milliseconds or a special value such as -1.
func OffsetsRequest(partitions []client.Partition, at int64) *kmsg.ListOffsetsRequest {
	req, index := kmsg.NewPtrListOffsetsRequest(), map[string]int{}
	for _, p := range partitions {
		i, ok := index[p.Topic]
		if !ok {
			i = len(req.Topics)
			index[p.Topic], req.Topics = i, append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Topic})
		}
		asked := kmsg.NewListOffsetsRequestTopicPartition()
		asked.Partition, asked.Timestamp = p.Partition, at
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, asked)
	}
	return req
}

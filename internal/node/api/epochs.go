package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/software"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/replication/partition"
)

// OffsetForLeaderEpoch tells where a leader epoch ends (API key 23), versions 0–4.
//
//	v1  the epoch that the end offset belongs to
//	v2  current leader epoch (KIP-320)
//	v3  replica id; v4 flexible
type OffsetForLeaderEpoch struct {
	Images   Images
	Replicas Replicas
}

// Key is OffsetForLeaderEpoch.
func (*OffsetForLeaderEpoch) Key() kmsg.Key { return kmsg.OffsetForLeaderEpoch }

// Handle answers each partition on its own.
func (o *OffsetForLeaderEpoch) Handle(_ context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.OffsetForLeaderEpochRequest](r)
	res := responseTo[*kmsg.OffsetForLeaderEpochResponse](r)
	img := o.Images.Image()
	for i := range req.Topics {
		t := &req.Topics[i]
		rt := kmsg.NewOffsetForLeaderEpochResponseTopic()
		rt.Topic = t.Topic
		for j := range t.Partitions {
			q := &t.Partitions[j]
			rp := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
			rp.Partition, rp.LeaderEpoch, rp.EndOffset = q.Partition, -1, -1
			err := errUnknownPartition
			if topic, ok := img.Topic(t.Topic); ok {
				rp.LeaderEpoch, rp.EndOffset, err = o.one(c, topic.ID, q, req)
				if _, exists := topic.Partition(q.Partition); !exists {
					err = errUnknownPartition
				}
			}
			rp.ErrorCode = code(err)
			rt.Partitions = append(rt.Partitions, rp)
		}
		res.Topics = append(res.Topics, rt)
	}
	return reply(res)
}

func (o *OffsetForLeaderEpoch) one(
	c *Call, topic [16]byte, q *kmsg.OffsetForLeaderEpochRequestTopicPartition, req *kmsg.OffsetForLeaderEpochRequest,
) (int32, int64, error) {
	replica, err := o.Replicas.Replica(topic, q.Partition)
	if err != nil {
		return -1, -1, err
	}
	current := q.CurrentLeaderEpoch
	// Before version 3, a consumer's request has the id of the debugging replica too.
	if req.Version >= 3 && req.ReplicaID == debuggingReplica && replica.IsLeaderlessIn(current) {
		end := replica.FindEpochEnd(q.LeaderEpoch)
		return end.Epoch, end.EndOffset, nil
	}
	if req.ReplicaID >= 0 {
		end, err := replica.EndOffsetForEpoch(current, q.LeaderEpoch)
		// A group coordinator asks for the log start in this way. Records of formats v0 and v1 precede all epochs.
		if err == nil && q.LeaderEpoch < partition.None {
			end.EndOffset = min(end.EndOffset, replica.Log().LogStart())
		}
		return end.Epoch, end.EndOffset, err
	}
	// A broker whose disk hangs names its successor with the old epoch, and a refusal would stall franz-go.
	// The consumer's next fetch is still refused, so it then learns the new epoch and validates again.
	if current < replica.Status().LeaderEpoch && c.Conn.Quirks().Has(software.ValidatesWithOldEpoch) {
		current = partition.None // skips the check
	}
	end, err := replica.EndOffsetForConsumer(current, q.LeaderEpoch)
	return end.Epoch, end.EndOffset, err
}

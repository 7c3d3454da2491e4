package query

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The timestamps with which ListOffsets asks for the ends of a log.
const (
	Latest        = -1 // the high watermark; a new leader refuses it until that is as high as before (KIP-207)
	Earliest      = -2
	EarliestLocal = -4
)

// Partition names a partition. A leader of another epoch refuses the request, unless LeaderEpoch is -1.
type Partition struct {
	Topic       string
	Index       int32
	LeaderEpoch int32
}

// Lookup is the question of a ListOffsets request.
type Lookup struct {
	Timestamp     int64
	ReadCommitted bool
	Version       int16 // the highest to use, or 0 to leave it to the client
}

// Offset is the result of a Lookup in one partition.
type Offset struct {
	Value int64
	Err   error
}

// ListOffsets returns a result for each partition, in their order. If the request fails, so does each of them.
func (c Client) ListOffsets(ctx context.Context, l Lookup, partitions ...Partition) (_ []Offset, requestErr error) {
	res, err := Call[*kmsg.ListOffsetsResponse](ctx, c, l.newRequest(partitions))
	found := make(map[Partition]Offset, len(partitions))
	if err == nil {
		for _, t := range res.Topics {
			for _, p := range t.Partitions {
				name := Partition{Topic: t.Topic, Index: p.Partition}
				if p.ErrorCode != 0 || p.Offset >= 0 {
					found[name] = Offset{p.Offset, kerr.ErrorForCode(p.ErrorCode)}
				}
			}
		}
	}
	offsets := make([]Offset, len(partitions))
	for i, p := range partitions {
		offset, isFound := found[Partition{Topic: p.Topic, Index: p.Index}]
		if !isFound {
			offset.Err = cmp.Or(err, ErrIncomplete)
		}
		offsets[i] = offset
	}
	return offsets, err
}

// ListOffset is ListOffsets for one partition.
func (c Client) ListOffset(ctx context.Context, p Partition, timestamp int64) (int64, error) {
	offsets, _ := c.ListOffsets(ctx, Lookup{Timestamp: timestamp}, p) // the result repeats the error
	return offsets[0].Value, offsets[0].Err
}

func (l Lookup) newRequest(partitions []Partition) *kmsg.ListOffsetsRequest {
	req := kmsg.NewPtrListOffsetsRequest() // from a consumer, because a replica would get the log's end
	req.Version = l.Version
	if l.ReadCommitted {
		req.IsolationLevel = 1
	}
	positions := map[string]int{}
	for _, p := range partitions {
		if _, isListed := positions[p.Topic]; !isListed {
			positions[p.Topic] = len(req.Topics)
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Topic})
		}
		row := kmsg.NewListOffsetsRequestTopicPartition()
		row.Partition, row.CurrentLeaderEpoch, row.Timestamp = p.Index, p.LeaderEpoch, l.Timestamp
		topic := &req.Topics[positions[p.Topic]]
		topic.Partitions = append(topic.Partitions, row)
	}
	return req
}

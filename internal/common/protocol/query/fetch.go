package query

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Fetch is a consumer's request for records of one topic, without a session.
type Fetch struct {
	Topic          string
	TopicID        [16]byte
	MaxBytes       int32
	PartitionBytes int32         // MaxBytes if it is 0
	Wait           time.Duration // for the first record
}

// Position is where a fetch begins in a partition.
type Position struct {
	Index  int32
	Offset int64
	// LeaderEpoch is the epoch of the leader, and LastEpoch that of the record before Offset. Neither is checked if it
	// is -1.
	LeaderEpoch, LastEpoch int32
}

// Fetched is the result of a Fetch in one partition. Row is nil only with an error.
type Fetched struct {
	Row *kmsg.FetchResponseTopicPartition
	Err error
}

// Fetch returns a result for each position, in their order. The records may lie in the client's buffer, and are then
// valid only until its next request.
func (c Client) Fetch(ctx context.Context, f Fetch, positions ...Position) []Fetched {
	res, err := Call[*kmsg.FetchResponse](ctx, c, f.newRequest(positions))
	if err == nil {
		err = kerr.ErrorForCode(res.ErrorCode)
	}
	rows := map[int32]*kmsg.FetchResponseTopicPartition{}
	if err == nil {
		for _, t := range res.Topics {
			for i, p := range t.Partitions {
				rows[p.Partition] = &t.Partitions[i]
			}
		}
	}
	results := make([]Fetched, len(positions))
	for i, p := range positions {
		results[i].Err = cmp.Or(err, ErrIncomplete)
		if row := rows[p.Index]; row != nil {
			results[i] = Fetched{row, kerr.ErrorForCode(row.ErrorCode)}
		}
	}
	return results
}

// FetchOne is Fetch for one partition.
func (c Client) FetchOne(ctx context.Context, f Fetch, p Position) (*kmsg.FetchResponseTopicPartition, error) {
	result := c.Fetch(ctx, f, p)[0]
	return result.Row, result.Err
}

func (f Fetch) newRequest(positions []Position) *kmsg.FetchRequest {
	topic := kmsg.FetchRequestTopic{Topic: f.Topic, TopicID: f.TopicID}
	for _, p := range positions {
		row := kmsg.NewFetchRequestTopicPartition()
		row.Partition, row.CurrentLeaderEpoch = p.Index, p.LeaderEpoch
		row.FetchOffset, row.LastFetchedEpoch = p.Offset, p.LastEpoch
		row.PartitionMaxBytes = cmp.Or(f.PartitionBytes, f.MaxBytes)
		topic.Partitions = append(topic.Partitions, row)
	}
	req := kmsg.NewPtrFetchRequest()
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = int32(f.Wait.Milliseconds()), 1, f.MaxBytes
	req.Topics = []kmsg.FetchRequestTopic{topic}
	return req
}

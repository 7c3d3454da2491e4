package query

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// FirstFetchOfMany is the first version of OffsetFetch for several groups, which came with Kafka 3.0.
	FirstFetchOfMany = 8
	// lastFetchByName is the last one that names topics.
	lastFetchByName = 9
)

// GroupOffsets is a group's offsets, with the error codes of the group and of each partition.
type GroupOffsets = kmsg.OffsetFetchResponseGroup

// FetchOffsets asks a coordinator for all committed offsets of its groups. With stable, an offset that an open
// transaction may change has an error code. isOld is set if the broker has taken only the first group.
func (c Client) FetchOffsets(
	ctx context.Context, groups []string, stable bool,
) (_ []GroupOffsets, isOld bool, _ error) {
	req := &kmsg.OffsetFetchRequest{Version: lastFetchByName, Group: groups[0], RequireStable: stable}
	for _, name := range groups {
		req.Groups = append(req.Groups, kmsg.OffsetFetchRequestGroup{Group: name, MemberEpoch: -1})
	}
	res, err := Call[*kmsg.OffsetFetchResponse](ctx, c, req)
	if err != nil {
		return nil, false, err
	}
	if res.Version >= FirstFetchOfMany {
		return res.Groups, false, nil
	}
	g := GroupOffsets{Group: groups[0], ErrorCode: res.ErrorCode}
	for _, t := range res.Topics {
		topic := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition(p))
		}
		g.Topics = append(g.Topics, topic)
	}
	return []GroupOffsets{g}, true, nil
}

// FetchShareOffsets returns the start offsets of share groups in the form of committed offsets.
func (c Client) FetchShareOffsets(ctx context.Context, groups []string) (rows []GroupOffsets, _ error) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	for _, name := range groups {
		req.Groups = append(req.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: name})
	}
	res, err := Call[*kmsg.DescribeShareGroupOffsetsResponse](ctx, c, req)
	if err != nil {
		return nil, err
	}
	for _, g := range res.Groups {
		row := GroupOffsets{Group: g.GroupID, ErrorCode: g.ErrorCode}
		for _, t := range g.Topics {
			topic := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic, TopicID: t.TopicID}
			for _, p := range t.Partitions {
				topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition{
					Partition: p.Partition, Offset: p.StartOffset, LeaderEpoch: p.LeaderEpoch, ErrorCode: p.ErrorCode,
				})
			}
			row.Topics = append(row.Topics, topic)
		}
		rows = append(rows, row)
	}
	return rows, nil
}

package group

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
	"weir/internal/protocol/batch"
)

const (
	// MaxMarkers is how many markers in a row are recognized. Each producer with an open transaction adds one.
	MaxMarkers = 32
	// markerBytes is more than a batch with a marker takes.
	markerBytes = 96
)

// SkipMarkers returns, for each given offset that holds a transaction marker, the offset after the markers there.
// Consumers never receive markers, so many commit an offset before them. Where this client may not read, or a partition
// cannot be read, the offset counts as a record. With an error it still returns what it has found.
func SkipMarkers(ctx context.Context, c *client.Client, from Offsets) (Offsets, error) {
	next := Offsets{}
	if len(from) == 0 {
		return next, nil
	}
	var topics []string
	for _, p := range Sorted(from) {
		topics = append(topics, p.Topic)
	}
	describe := client.MetadataRequest(slices.Compact(topics)...)
	describe.IncludeTopicAuthorizedOperations = true
	metadata, err := client.Send[*kmsg.MetadataResponse](ctx, c, "describeTopics", describe)
	if err != nil {
		return next, err
	}
	for leader, req := range planMarkerFetches(metadata, from) {
		err = cmp.Or(err, fetchMarkers(ctx, c, leader, req, next))
	}
	return next, err
}

// planMarkerFetches returns a request for each leader.
func planMarkerFetches(metadata *kmsg.MetadataResponse, from Offsets) map[int32]*kmsg.FetchRequest {
	requests := map[int32]*kmsg.FetchRequest{}
	for _, t := range metadata.Topics {
		if t.Topic == nil || t.AuthorizedOperations&(1<<kmsg.ACLOperationRead) == 0 {
			continue
		}
		led := map[int32][]kmsg.FetchRequestTopicPartition{}
		for _, p := range t.Partitions {
			offset, wanted := from[client.Partition{Topic: *t.Topic, Partition: p.Partition}]
			if wanted && p.Leader >= 0 {
				part := kmsg.NewFetchRequestTopicPartition()
				part.Partition, part.FetchOffset, part.PartitionMaxBytes = p.Partition, offset, MaxMarkers*markerBytes
				led[p.Leader] = append(led[p.Leader], part)
			}
		}
		for leader, parts := range led {
			if requests[leader] == nil {
				requests[leader] = kmsg.NewPtrFetchRequest()
			}
			topic := kmsg.FetchRequestTopic{Topic: *t.Topic, TopicID: t.TopicID, Partitions: parts}
			requests[leader].Topics = append(requests[leader].Topics, topic)
		}
	}
	return requests
}

func fetchMarkers(ctx context.Context, c *client.Client, leader int32, req *kmsg.FetchRequest, next Offsets) error {
	res, err := client.SendTo[*kmsg.FetchResponse](ctx, c, "fetch", leader, req)
	if err != nil {
		return fmt.Errorf("broker %d: %w", leader, err)
	}
	names := map[[16]byte]string{}
	for _, t := range req.Topics {
		names[t.TopicID] = t.Topic
	}
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			at := client.Partition{Topic: cmp.Or(t.Topic, names[t.TopicID]), Partition: p.Partition}
			b, rest, incomplete := batch.Next(p.RecordBatches)
			for incomplete == nil && b.IsControl() {
				next[at] = b.NextOffset()
				b, rest, incomplete = batch.Next(rest)
			}
		}
	}
	return nil
}

// CountMarkerLag returns the group's lag in the partitions where only transaction markers are left to read.
func CountMarkerLag(ctx context.Context, c *client.Client, s *Status) (int64, error) {
	nearEnd := Offsets{}
	for p, at := range s.Positions {
		if at.Lag > 0 && at.Lag <= MaxMarkers && s.Kind() != ShareKind {
			nearEnd[p] = at.Offset
		}
	}
	if len(nearEnd) == 0 {
		return 0, nil
	}
	if allowed := readAllowance(ctx, c); allowed.bytes == 0 {
		return 0, allowed.reason
	}
	starts, _, err := ListOffsets(ctx, c, Sorted(nearEnd), Earliest)
	if err != nil {
		return 0, err
	}
	for p, offset := range nearEnd {
		if start, known := starts[p]; !known || offset < start {
			delete(nearEnd, p)
		}
	}
	next, err := SkipMarkers(ctx, c, nearEnd)
	var lag int64
	for p, offset := range next {
		if offset >= s.Positions[p].End {
			lag += s.Positions[p].Lag
		}
	}
	return lag, err
}

package group

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

const (
	offsetsTopic = "__consumer_offsets"
	// activityFetchBytes bounds a response, and so what a broker holds for it.
	activityFetchBytes = 4 << 20
)

// Activity finds the groups that are in use. No request returns the time of a commit, and a consumer that is not a
// member may commit the same offset again and again. But every commit, join and leave adds a record to
// __consumer_offsets, so Activity reads that topic. It needs READ on it.
type Activity struct {
	c    *client.Client
	next Offsets
}

// WatchActivity returns an Activity that begins now.
func WatchActivity(ctx context.Context, c *client.Client) (*Activity, error) {
	ps, err := Scope(ctx, c, []Topic{{Name: offsetsTopic}})
	if err != nil {
		return nil, err
	}
	ends, err := Known(ctx, c, ps, Latest)
	return &Activity{c, ends}, err
}

// WatchActivitySince returns an Activity that begins at a time of the brokers' clocks.
func WatchActivitySince(ctx context.Context, c *client.Client, since time.Time) (*Activity, error) {
	a, err := WatchActivity(ctx, c) // first, so that no record falls between the two lookups
	if err != nil {
		return nil, err
	}
	first, err := Known(ctx, c, Sorted(a.next), max(since.UnixMilli(), 0))
	for p, offset := range first {
		if offset >= 0 {
			a.next[p] = min(a.next[p], offset)
		}
	}
	return a, err
}

// ReadClusterTime returns a time that the cluster's clocks have reached: that of the active controller. A client that
// cannot describe the quorum gets that of the newest record of __consumer_offsets, which may be much earlier.
func ReadClusterTime(ctx context.Context, c *client.Client) (time.Time, error) {
	if ms := readControllerMs(ctx, c); ms > 0 {
		return time.UnixMilli(ms), nil
	}
	ps, err := Scope(ctx, c, []Topic{{Name: offsetsTopic}})
	if err != nil {
		return time.Time{}, err
	}
	const newestRecord = -3 // brokers before 3.0 return the oldest, which is safe too
	var ms int64
	req := admin.OffsetsRequest(ps, newestRecord)
	err = eachShard(ctx, c, "listOffsets", req, func(resp *kmsg.ListOffsetsResponse) {
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				ms = max(ms, p.Timestamp)
			}
		}
	})
	return time.UnixMilli(ms), err
}

// readControllerMs returns 0 if the time is unknown.
func readControllerMs(ctx context.Context, c *client.Client) (ms int64) {
	ctx, cancel := context.WithTimeout(ctx, readersTimeout)
	defer cancel()
	resp, err := client.Send[*kmsg.DescribeQuorumResponse](ctx, c, "describeMetadataQuorum", client.QuorumRequest())
	if err != nil {
		return 0
	}
	state, _ := client.QuorumState(resp) // a refusal has no voters
	for _, v := range state.CurrentVoters {
		ms = max(ms, v.LastCaughtUpTimestamp)
	}
	return ms
}

// Read calls use with the group of each record that has been written since the last call. With an error, it may have
// missed some.
func (a *Activity) Read(ctx context.Context, use func(id string)) error {
	ends, err := Known(ctx, a.c, Sorted(a.next), Latest)
	if err != nil {
		return err
	}
	metadata, err := a.c.Metadata(ctx, "describeTopics", offsetsTopic)
	if err != nil {
		return err
	}
	topic, err := client.Single(metadata.Topics)
	if err != nil {
		return err
	}
	leaders := map[int32]int32{}
	for _, p := range topic.Partitions {
		leaders[p.Partition] = p.Leader
	}
	for {
		unread := map[int32][]kmsg.FetchRequestTopicPartition{}
		for p, offset := range a.next {
			if offset >= ends[p] {
				continue
			}
			leader, isListed := leaders[p.Partition]
			if !isListed || leader < 0 {
				return fmt.Errorf("%s has no leader", p)
			}
			part := kmsg.NewFetchRequestTopicPartition()
			part.Partition, part.FetchOffset, part.PartitionMaxBytes = p.Partition, offset, activityFetchBytes
			unread[leader] = append(unread[leader], part)
		}
		if len(unread) == 0 {
			return nil
		}
		for leader, parts := range unread {
			wanted := kmsg.FetchRequestTopic{Topic: offsetsTopic, TopicID: topic.TopicID, Partitions: parts}
			if err := a.fetch(ctx, leader, wanted, use); err != nil {
				return fmt.Errorf("broker %d: %w", leader, err)
			}
		}
	}
}

func (a *Activity) fetch(ctx context.Context, leader int32, wanted kmsg.FetchRequestTopic, use func(string)) error {
	req := kmsg.NewPtrFetchRequest()
	req.MaxBytes, req.Topics = activityFetchBytes, []kmsg.FetchRequestTopic{wanted}
	req.MinBytes, req.MaxWaitMillis = 1, 5000
	resp, err := client.SendTo[*kmsg.FetchResponse](ctx, a.c, "fetch", leader, req)
	if err != nil {
		return err
	}
	hasAdvanced := false
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			at := client.Partition{Topic: offsetsTopic, Partition: p.Partition}
			next, err := a.visitBatches(p.RecordBatches, a.next[at], use)
			if err := cmp.Or(client.Refused(p.ErrorCode, nil), err); err != nil {
				return fmt.Errorf("%s: %w", at, err)
			}
			hasAdvanced = hasAdvanced || next > a.next[at]
			a.next[at] = max(a.next[at], next)
		}
	}
	if !hasAdvanced && resp.ThrottleMillis == 0 {
		return errors.New("it returns no records of " + offsetsTopic)
	}
	return nil
}

// visitBatches calls use for the records from an offset on, and returns the offset after the last whole batch.
func (a *Activity) visitBatches(data []byte, next int64, use func(string)) (int64, error) {
	buffers := a.c.Buffers.GetFor("a reader of " + offsetsTopic)
	defer a.c.Buffers.Put(buffers)
	for len(data) > 0 {
		entry, rest, err := batch.NextEntry(data)
		switch {
		case errors.Is(err, batch.ErrShort): // a response may end within a batch
			return next, nil
		case err != nil:
			return next, err
		case !entry.CheckCRC():
			return next, fmt.Errorf("the batch at offset %d has a wrong CRC", next)
		}
		if b, ok := entry.Batch(); !ok || !b.IsControl() {
			if err := visitRecords(entry, next, buffers, use); err != nil {
				return next, err
			}
		}
		data, next = rest, max(next, entry.LastOffset()+1)
	}
	return next, nil
}

func visitRecords(entry batch.Entry, from int64, buffers *batch.Buffers, use func(string)) error {
	for r, err := range entry.Records(buffers) {
		if err != nil {
			return err
		}
		if r.Offset < from || r.Value == nil { // an expiry or a deletion is no use
			continue
		}
		id, isReadable := parseGroupID(r.Key)
		if !isReadable {
			return fmt.Errorf("the record at offset %d names no group", r.Offset)
		}
		use(id)
	}
	return nil
}

// parseGroupID reads a key of any type. Each has two bytes for its type, and then the group as a string.
func parseGroupID(key []byte) (id string, ok bool) {
	const start = 4
	if len(key) < start {
		return "", false
	}
	end := start + int(binary.BigEndian.Uint16(key[2:]))
	if end > len(key) {
		return "", false
	}
	return string(key[start:end]), true
}

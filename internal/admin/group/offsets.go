package group

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/cli"
)

// What ListOffsets is asked for instead of a time.
const (
	Latest   = -1
	Earliest = -2
)

// Offsets are offsets of partitions.
type Offsets map[client.Partition]int64

// ListOffsets asks the leaders where partitions end, begin, or which offset has the first record of a time (milliseconds) or
// later; -1 without one. Partitions that cannot be asked are missing from the answer and have their reason in the second.
func ListOffsets(ctx context.Context, c *client.Client, ps []client.Partition, at int64) (Offsets, map[client.Partition]error, error) {
	if len(ps) == 0 {
		return Offsets{}, nil, nil
	}
	req := admin.OffsetsRequest(ps, at)
	req.TimeoutMillis = c.TimeoutMs()
	out, failed := Offsets{}, map[client.Partition]error{}
	for _, shard := range c.RequestSharded(ctx, req) {
		if shard.Err != nil {
			for _, t := range shard.Req.(*kmsg.ListOffsetsRequest).Topics {
				for _, p := range t.Partitions {
					failed[client.Partition{Topic: t.Topic, Partition: p.Partition}] = c.Explain("listOffsets", shard.Err)
				}
			}
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				at := client.Partition{Topic: t.Topic, Partition: p.Partition}
				if err := client.Refused(p.ErrorCode, nil); err != nil {
					failed[at] = err
					continue
				}
				out[at] = p.Offset
			}
		}
	}
	return out, failed, ctx.Err()
}

// Known is ListOffsets for those who need all of them.
func Known(ctx context.Context, c *client.Client, ps []client.Partition, at int64) (Offsets, error) {
	offsets, failed, err := ListOffsets(ctx, c, ps, at)
	if err != nil {
		return nil, err
	}
	for _, p := range ps {
		if err := failed[p]; err != nil {
			return nil, fmt.Errorf("%s: %w", p, err)
		}
	}
	return offsets, nil
}

// Commit is what a group has committed for a partition.
type Commit struct {
	Offset      int64
	LeaderEpoch int32 // -1: unknown
}

// Committed are the offsets that a group has committed.
func Committed(ctx context.Context, c *client.Client, group string) (map[client.Partition]Commit, error) {
	all, err := client.Admin(c).FetchOffsets(ctx, group)
	if err != nil {
		return nil, c.Explain("listConsumerGroupOffsets", err)
	}
	return commitsOf(all)
}

func commitsOf(all kadm.OffsetResponses) (map[client.Partition]Commit, error) {
	out := map[client.Partition]Commit{}
	for topic, ps := range all {
		for n, o := range ps {
			if o.Err != nil {
				return nil, fmt.Errorf("%s-%d: %w", topic, n, o.Err)
			}
			if o.At >= 0 {
				out[client.Partition{Topic: topic, Partition: n}] = Commit{o.At, o.LeaderEpoch}
			}
		}
	}
	return out, nil
}

// Store commits offsets for a group that has no members.
func Store(ctx context.Context, c *client.Client, group string, offsets Offsets) error {
	if len(offsets) == 0 {
		return nil
	}
	commit := kadm.Offsets{}
	for p, o := range offsets {
		commit.AddOffset(p.Topic, p.Partition, o, -1)
	}
	done, err := client.Admin(c).CommitOffsets(ctx, group, commit)
	if err != nil {
		return c.Explain("alterConsumerGroupOffsets", err)
	}
	var failed []string
	done.EachError(func(o kadm.OffsetResponse) {
		failed = append(failed, fmt.Sprintf("%s-%d: %v", o.Topic, o.Partition, o.Err))
	})
	if failed != nil {
		return &cli.Failure{Text: "not committed: " + strings.Join(failed, "; "), Code: 1, Cause: done.Error()}
	}
	return nil
}

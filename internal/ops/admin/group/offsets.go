package group

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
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
	out, failed := admin.FindOffsets(ctx, c, "listOffsets", req)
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
	Metadata    string
}

// Committed are the offsets that a group has committed.
func Committed(ctx context.Context, c *client.Client, group string) (map[client.Partition]Commit, error) {
	all, err := CommittedBy(ctx, c, []string{group})
	return all[group], err
}

// CommittedBy is Committed for several groups, by id. The first one that cannot be read is the error.
func CommittedBy(ctx context.Context, c *client.Client, ids []string) (map[string]map[client.Partition]Commit, error) {
	all, refusals := map[string]map[client.Partition]Commit{}, map[string]error{}
	note := func(id string, commits map[client.Partition]Commit, err error) { all[id], refusals[id] = commits, err }
	for batch := range slices.Chunk(ids, groupsAtOnce) {
		if err := fetchCommits(ctx, c, batch, note); err != nil {
			return nil, err
		}
	}
	for _, id := range ids {
		refusal, isListed := refusals[id]
		if !isListed {
			return nil, errNoResponse
		}
		if refusal != nil {
			return nil, refusal
		}
	}
	return all, nil
}

// fetchCommits calls use for each group whose coordinator responds.
func fetchCommits(ctx context.Context, c *client.Client, ids []string, use func(string, map[client.Partition]Commit, error)) error {
	req := kmsg.NewPtrOffsetFetchRequest()
	for _, id := range ids {
		req.Groups = append(req.Groups, kmsg.OffsetFetchRequestGroup{Group: id, MemberEpoch: -1})
	}
	return eachShard(ctx, c, "listConsumerGroupOffsets", req, func(resp *kmsg.OffsetFetchResponse) {
		for _, g := range resp.Groups {
			commits, err := commitsOf(g)
			use(g.Group, commits, err)
		}
	})
}

func commitsOf(g kmsg.OffsetFetchResponseGroup) (map[client.Partition]Commit, error) {
	out := map[client.Partition]Commit{}
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, fmt.Errorf("%s-%d: %w", t.Topic, p.Partition, err)
			}
			if p.Offset >= 0 {
				commit := Commit{Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: *cmp.Or(p.Metadata, new(""))}
				out[client.Partition{Topic: t.Topic, Partition: p.Partition}] = commit
			}
		}
	}
	return out, client.Refused(g.ErrorCode, nil)
}

// Store commits offsets for a group that has no members.
func Store(ctx context.Context, c *client.Client, group string, offsets Offsets) error {
	return StoreCommits(ctx, c, group, offsets.asCommits())
}

func (o Offsets) asCommits() map[client.Partition]Commit {
	commits := map[client.Partition]Commit{}
	for p, offset := range o {
		commits[p] = Commit{Offset: offset, LeaderEpoch: -1}
	}
	return commits
}

// StoreCommits is Store for offsets with metadata.
func StoreCommits(ctx context.Context, c *client.Client, group string, offsets map[client.Partition]Commit) error {
	return commitAs(ctx, c, group, "", offsets)
}

func commitAs(ctx context.Context, c *client.Client, group, member string, offsets map[client.Partition]Commit) error {
	if len(offsets) == 0 {
		return nil
	}
	commits := map[string][]kmsg.OffsetCommitRequestTopicPartition{}
	results := map[client.Partition]error{}
	for p, commit := range offsets {
		commits[p.Topic] = append(commits[p.Topic], kmsg.OffsetCommitRequestTopicPartition{
			Partition: p.Partition, Offset: commit.Offset, Timestamp: -1, LeaderEpoch: commit.LeaderEpoch,
			Metadata: &commit.Metadata,
		})
		results[p] = kerr.UnknownTopicOrPartition // unless the response has it
	}
	described, err := c.Metadata(ctx, "alterConsumerGroupOffsets", slices.Collect(maps.Keys(commits))...)
	if err != nil {
		return err
	}
	req, names := kmsg.NewPtrOffsetCommitRequest(), map[[16]byte]string{} // newer versions have only the topics' ids
	req.Group, req.MemberID = group, member
	for _, t := range described.Topics {
		if t.ErrorCode == 0 {
			names[t.TopicID] = *t.Topic
			req.Topics = append(req.Topics, kmsg.OffsetCommitRequestTopic{Topic: *t.Topic, TopicID: t.TopicID, Partitions: commits[*t.Topic]})
		}
	}
	resp, err := client.Send[*kmsg.OffsetCommitResponse](ctx, c, "alterConsumerGroupOffsets", req)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			results[client.Partition{Topic: cmp.Or(t.Topic, names[t.TopicID]), Partition: p.Partition}] = kerr.ErrorForCode(p.ErrorCode)
		}
	}
	var failed []string
	for _, p := range Sorted(results) {
		if results[p] != nil {
			failed, err = append(failed, fmt.Sprintf("%s: %v", p, results[p])), cmp.Or(err, results[p])
		}
	}
	if failed != nil {
		return &cli.Failure{Text: "not committed: " + strings.Join(failed, "; "), Code: 1, Cause: err}
	}
	return nil
}

package link

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/plan"
	"weir/internal/node/metadata/image"
)

// A share group's start offsets are copied like committed offsets. The states of the records after them are not, so those records
// are delivered again.

func splitShares(names []string, shares map[string]bool) (plain, shared []string) {
	for _, name := range names {
		if shares[name] {
			shared = append(shared, name)
		} else {
			plain = append(plain, name)
		}
	}
	return plain, shared
}

// fetchShareOffsets returns a row for each of the share groups of a source's broker, or for some and an error.
func (r *runner) fetchShareOffsets(ctx context.Context, broker int32, names []string) (rows []kmsg.OffsetFetchResponseGroup, _ error) {
	for some := range slices.Chunk(names, groupsPerRequest) {
		fetched, err := r.atSource(broker).FetchShareOffsets(ctx, some)
		if err == nil {
			fetched, err = selectRows(fetched, some)
		}
		if err != nil {
			return rows, err
		}
		rows = append(rows, fetched...)
	}
	return rows, nil
}

// alterShareOffsets stores start offsets. The request has no generation, so the link checks the topics' states itself. A late one
// is refused while the group has members, and can otherwise only repeat deliveries.
func (r *runner) alterShareOffsets(ctx context.Context, x *round, to Controller, c *commit) error {
	rows, err := r.fetchLocalOffsets(ctx, to, []string{c.group}, x.shares)
	if err != nil {
		return err
	}
	changed := selectShareOffsets(x, c, rows, r.groups.committed[c.group])
	if len(changed) == 0 || c.err != nil {
		return nil
	}
	img, err := r.currentImage(ctx, x)
	if err != nil {
		return err
	}
	req := &kmsg.AlterShareGroupOffsetsRequest{GroupID: c.group}
	for i, o := range changed {
		if m := img.Mirrors().Topic(o.Topic); m.Writable() || m.Generation() != o.Generation {
			return errAgain
		}
		if i == 0 || changed[i-1].Topic != o.Topic {
			t, _ := x.img.TopicByID(o.Topic)
			req.Topics = append(req.Topics, kmsg.AlterShareGroupOffsetsRequestTopic{Topic: t.Name})
		}
		last := &req.Topics[len(req.Topics)-1]
		last.Partitions = append(last.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: o.Partition, StartOffset: o.Offset})
	}
	res, err := callLocal[*kmsg.AlterShareGroupOffsetsResponse](ctx, r, to, req)
	if err != nil {
		return err
	}
	for _, o := range changed {
		c.noteResult(o.PartitionID, res.ErrorCode)
	}
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			c.noteResult(image.PartitionID{Topic: t.TopicID, Partition: p.Partition}, p.ErrorCode)
		}
	}
	return nil
}

// selectShareOffsets returns the offsets of c that replace those in local. A group that has got further here keeps its position,
// unless the link has stored that or it is from before a reversal.
func selectShareOffsets(x *round, c *commit, local []kmsg.OffsetFetchResponseGroup, committed plan.Committed) (changed []plan.Offset) {
	stored := map[image.PartitionID]kmsg.OffsetFetchResponseGroupTopicPartition{}
	for _, g := range local {
		if err := checkGroup(&g, x.mirrors); err != nil {
			c.err = retryError{err}
		}
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				stored[image.PartitionID{Topic: t.TopicID, Partition: p.Partition}] = p
			}
		}
	}
	for _, o := range c.offsets {
		here, exists := stored[o.PartitionID]
		switch start := x.img.Mirrors().Topic(o.Topic).Start(o.Partition); {
		case exists && here.Offset == o.Offset && here.LeaderEpoch >= start.Epoch:
		case here.Offset > o.Offset && here.Offset != committed[o.PartitionID].Offset && here.LeaderEpoch >= start.Epoch:
			c.kept[o.PartitionID] = true
		default:
			changed = append(changed, o)
		}
	}
	return changed
}

package groupcli

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// DeleteOffsets forgets what a group has committed for topics, and tells what became of each partition.
func DeleteOffsets(ctx context.Context, e *cli.Env, c *client.Client, f cli.Format, id string, topics []group.Topic) error {
	done, refused, err := deleteOffsets(ctx, c, id, topics)
	if err != nil {
		return err
	}
	failed := slices.ContainsFunc(done, func(d deletion) bool { return d.err != nil })
	if failed {
		e.MarkFailed()
	}
	if f != "" {
		t := cli.Table{Columns: []string{"topic", "partition", "error"}}
		for _, d := range done {
			var reason any
			if d.err != nil {
				reason = d.err.Error()
			}
			t.Add(d.Topic, short.Number(d.Partition.Partition), reason)
		}
		return e.Show(f, t)
	}
	const succeeded = "\nRequest succeeded for deleting offsets from group %s.\n"
	switch {
	case refused != nil:
		e.Problemf("\nError: %v\n", refused)
	case slices.ContainsFunc(done, func(d deletion) bool { return d.err != nil && d.Partition.Partition >= 0 }):
		e.Problemf("\nError: Encountered some partition-level error, see the follow-up details.\n")
	case failed: // only unknown topics
		e.KafkaOnly().Printf(succeeded, id)
	default:
		e.Printf(succeeded, id)
	}
	var rows [][]string
	for _, d := range done {
		status := "Successful"
		if d.err != nil {
			status = "Error: " + d.err.Error()
		}
		rows = append(rows, []string{d.Topic, Or(d.Partition.Partition, d.Partition.Partition >= 0), status})
	}
	e.Println()
	Print(e, []Column{{Title: "TOPIC", Width: 15}, {Title: "PARTITION", Width: 10}, {Title: "STATUS", Width: 15, Fixed: true}}, rows)
	return nil
}

// deletion is what became of the offset of a partition; of a topic that there is not, the partition is -1.
type deletion struct {
	client.Partition
	err error
}

// deleteOffsets asks for the offsets of topics to be forgotten. The second result is why the whole request was refused.
func deleteOffsets(ctx context.Context, c *client.Client, id string, topics []group.Topic) ([]deletion, error, error) {
	counts, err := group.Counts(ctx, c, topics)
	if err != nil {
		return nil, nil, err
	}
	var out []deletion
	req := kmsg.NewPtrOffsetDeleteRequest()
	req.Group = id
	for _, t := range topics {
		numbers := t.Partitions
		if numbers == nil {
			numbers = all(counts[t.Name])
		}
		if numbers == nil {
			out = append(out, deletion{client.Partition{Topic: t.Name, Partition: -1}, group.ErrNoPartition})
			continue
		}
		one := kmsg.NewOffsetDeleteRequestTopic()
		one.Topic = t.Name
		for _, n := range numbers {
			part := kmsg.NewOffsetDeleteRequestTopicPartition()
			part.Partition = n
			one.Partitions = append(one.Partitions, part)
			out = append(out, deletion{Partition: client.Partition{Topic: t.Name, Partition: n}})
		}
		req.Topics = append(req.Topics, one)
	}
	slices.SortFunc(out, func(a, b deletion) int { return a.Compare(b.Partition) })
	if req.Topics == nil {
		return out, nil, nil
	}
	resp, _, err := client.Exchange[*kmsg.OffsetDeleteResponse](ctx, c, "deleteConsumerGroupOffsets", client.Routed, req)
	if err != nil {
		return nil, nil, err
	}
	refused := client.Refused(resp.ErrorCode, nil)
	answers := map[client.Partition]error{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			answers[client.Partition{Topic: t.Topic, Partition: p.Partition}] = client.Refused(p.ErrorCode, nil)
		}
	}
	for i := range out {
		out[i].err = cmp.Or(out[i].err, refused, answers[out[i].Partition])
	}
	return out, refused, nil
}

func all(count int32) []int32 {
	var out []int32
	for n := range count {
		out = append(out, n)
	}
	return out
}

package topic

import (
	"context"
	"errors"
	"math"
	"slices"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/admin/setting"
	"weir/internal/ops/admin/topic"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// awaitPartitions lets the next command of a script find the partitions from a number on, which this one has made.
// It also says if the controller had to place them on a broker that is down.
func awaitPartitions(ctx context.Context, s *short.Session, names []string, first int) {
	var degraded []admin.Partition
	admin.Await(ctx, func() bool {
		topics, _ := admin.DescribeTopics(ctx, s.Client, names...) // any error ends the wait
		var missing []string
		for i, t := range topics {
			switch {
			case len(t.Partitions) > first:
				degraded = append(degraded, slices.DeleteFunc(t.Partitions[first:], isComplete)...)
			case t.Err == nil, errors.Is(t.Err, admin.ErrNoTopic):
				missing = append(missing, names[i])
			}
		}
		names = missing
		return len(missing) == 0
	})
	if len(degraded) > 0 {
		s.Hint("a broker is down or drained, so there are fewer replicas in sync for %s; "+
			"weir doctor says whether writes are refused", cli.Some(degraded))
	}
}

func isComplete(p admin.Partition) bool { return len(p.InSync) == len(p.Replicas) }

// Set changes settings of a topic, given as KEY=VALUE.
func Set(ctx context.Context, s *short.Session, name string, args []string) error {
	edits, err := setting.ParseEdits(args)
	if err != nil {
		return err
	}
	return configure(ctx, s, name, edits)
}

// Unset returns settings of a topic to the brokers' defaults.
func Unset(ctx context.Context, s *short.Session, name string, keys []string) error {
	return configure(ctx, s, name, short.Resets(keys))
}

func configure(ctx context.Context, s *short.Session, name string, edits []setting.Edit) error {
	current, err := loadSettings(ctx, s, name)
	if err != nil {
		return err
	}
	of := client.TopicResource(name)
	return s.Configure(ctx, of, of, current, edits)
}

// confirm asks, and then checks that the name still belongs to the topic that was shown.
func confirm(ctx context.Context, s *short.Session, t admin.Topic, format string, args ...any) error {
	if err := s.Confirm(ctx, format, args...); err != nil {
		return err
	}
	_, err := admin.ReloadTopic(ctx, s.Client, t)
	return err
}

// AddPartitions adds a number of partitions to a topic. Unless leaveGroups is set, its idle groups get offset 0 there.
func AddPartitions(ctx context.Context, s *short.Session, name string, count int32, leaveGroups bool) error {
	t, err := short.FindTopic(ctx, s.Client, name)
	if err != nil {
		return err
	}
	old := len(t.Partitions)
	total := int32(min(int64(old)+int64(count), math.MaxInt32))
	plan, err := topic.PlanGrowth(ctx, s.Client, t, total, leaveGroups)
	if err != nil {
		return err
	}
	if err := s.Print(cli.Table{Columns: []string{"topic", "old", "new"}, Rows: [][]any{{name, old, total}}}); err != nil {
		return err
	}
	s.ShowPreview(plan.Preview)
	if err := confirm(ctx, s, t, "add %s to topic %s", cli.Count(count, "partition"), name); err != nil {
		return err
	}
	if err := admin.AddPartitions(ctx, s.Client, name, total, false); err != nil {
		return err
	}
	awaitPartitions(ctx, s, []string{name}, old)
	s.Reportf("Topic %s has %d partitions now.", name, total)
	for _, warning := range plan.StartGroups(ctx, s.Client) {
		s.Errorf("Warning: %s", warning)
	}
	return nil
}

// Trim deletes the records before a position in the given partitions, or in all. math.MaxInt64 is the end.
func Trim(ctx context.Context, s *short.Session, name string, ids []int32, before reader.Position) error {
	t, err := short.FindTopic(ctx, s.Client, name)
	if err != nil {
		return err
	}
	partitions, err := t.SelectPartitions(ids)
	if err != nil {
		return err
	}
	exact := before.Time == nil && before.Offset != math.MaxInt64
	if exact && len(ids) == 0 && len(partitions) > 1 {
		return cli.Misusef("each partition of %s has its own offsets, so --offset needs --partitions", name)
	}
	plan, err := topic.PlanTrim(ctx, s.Client, t, partitions, before)
	if err != nil {
		return err
	}
	table := cli.Table{Columns: []string{"partition", "start", "new", "end"}}
	for _, e := range plan.Extents {
		table.Add(e.Partition, e.Low, e.At, e.High)
	}
	if err := s.Print(table); err != nil {
		return err
	}
	s.ShowPreview(plan.Preview)
	if plan.Records == 0 {
		s.Reportf("There is nothing to delete.")
		return nil
	}
	if err := s.Confirm(ctx, "delete up to %s of topic %s", cli.Count(plan.Records, "record"), name); err != nil {
		return err
	}
	done, err := plan.Run(ctx, s.Client)
	if done > 0 {
		s.Reportf("Deleted records from %s of topic %s.", cli.Count(done, "partition"), name)
		s.Reportf("Disk space is freed in whole segments only (segment.bytes).")
	}
	return short.Failures(err)
}

// Delete deletes topics by their ids. It deletes none if one is missing, or known to be protected.
func Delete(ctx context.Context, s *short.Session, names []string) error {
	topics, err := short.FindTopics(ctx, s.Client, names...)
	if err != nil {
		return err
	}
	plan, err := topic.PlanDeletion(ctx, s.Client, topics...)
	if err != nil {
		return err
	}
	table := cli.Table{Columns: []string{"topic", "id", "partitions"}}
	for _, t := range topics {
		table.Add(t.Name, t.ID.String(), len(t.Partitions))
	}
	if err := s.Print(table); err != nil {
		return err
	}
	s.ShowPreview(plan.Preview)
	if err := s.Confirm(ctx, "delete %s and all records", cli.Count(len(topics), "topic")); err != nil {
		return err
	}
	results := plan.Run(ctx, s.Client)
	var deleted []admin.Topic
	var failures []error
	for i, result := range results {
		if result.Err != nil {
			failures = append(failures, cli.Wrap("deleting topic "+result.Topic+": ", result.Err))
		} else {
			deleted = append(deleted, topics[i])
		}
	}
	awaitDeletion(ctx, s.Client, deleted)
	for _, t := range deleted {
		s.MarkDone(t.Name)
		s.Reportf("Deleted topic %s.", t.Name)
	}
	return short.Failures(failures...)
}

// awaitDeletion keeps the next command of a script from finding the topics.
func awaitDeletion(ctx context.Context, c *client.Client, topics []admin.Topic) {
	admin.Await(ctx, func() bool {
		described, _ := admin.DescribeTopics(ctx, c, admin.TopicNames(topics)...) // any error ends the wait
		for i, now := range described {
			if now.ID == topics[i].ID {
				return false
			}
		}
		return true
	})
}

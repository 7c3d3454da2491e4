package group

import (
	"cmp"
	"context"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/copying"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// Skipping says which records a group skips.
type Skipping struct {
	Partition string // such as "orders:3", or "" for the only one with unread records
	Last      *int64
	KeepIn    string // "" for the default
}

// Skip previews the records at which a group is stuck, keeps copies of them, and moves the group past them.
func Skip(ctx context.Context, s *short.Session, id string, k Skipping) error {
	o := copying.SkipOptions{Last: k.Last, KeepIn: cmp.Or(k.KeepIn, "dlq."+id), Timeout: brokerTimeout}
	if k.Partition != "" {
		chosen, err := group.ParseTopics([]string{k.Partition})
		if err != nil || len(chosen) != 1 || len(chosen[0].Partitions) != 1 {
			return cli.Misusef("--topic names one partition, such as orders:3, not %.100q", k.Partition)
		}
		o.Partition = &client.Partition{Topic: chosen[0].Name, Partition: chosen[0].Partitions[0]}
	}
	listed, err := find(ctx, s.Client, id)
	if err != nil {
		return err
	}
	o.Group = listed[0]
	plan, err := copying.PlanSkip(ctx, s.Client, o)
	if err != nil {
		return err
	}
	if !s.DryRun {
		if err := plan.CheckRights(ctx, s.Client); err != nil {
			return err
		}
	}
	p, first, last := plan.Partition, plan.Records[0], plan.Records[len(plan.Records)-1]
	table := cli.Table{Columns: []string{"topic", "partition", "first", "last", "records", "copies"}}
	table.Add(p.Topic, p.Partition, first.Offset, last.Offset, len(plan.Records), o.KeepIn)
	if err := s.Print(table); err != nil {
		return err
	}
	s.Errorf("To see the last of them: weir consume %s -p %d --offset %d -n 1 -v", p.Topic, p.Partition, last.Offset)
	s.ShowPreview(plan.Preview)
	records := cli.Count(len(plan.Records), "record")
	if err := s.Confirm(ctx, "let group %s skip %s", id, records); err != nil {
		return err
	}
	if err := plan.Run(ctx, s.Client); err != nil {
		return err
	}
	s.Reportf("Group %s has skipped %s. When it can handle them, run: weir copy %s --back", id, records, o.KeepIn)
	return nil
}

package group

import (
	"context"

	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// Move says where a group goes.
type Move = group.Move

// Seek previews new offsets for a group, and stores exactly those.
func Seek(ctx context.Context, s *short.Session, id string, m Move) error {
	listed, err := find(ctx, s.Client, id)
	if err != nil {
		return err
	}
	plan, err := group.PlanReset(ctx, s.Client, listed[0], m, brokerTimeout)
	if err != nil {
		return err
	}
	if !s.DryRun { // a preview needs no right to make the change
		if err := plan.CheckRights(ctx, s.Client); err != nil {
			return err
		}
	}
	table := cli.Table{Columns: []string{"topic", "partition", "old", "new", "change"}}
	for _, p := range group.Sorted(plan.After) {
		var change any
		if plan.Before[p] >= 0 {
			change = plan.After[p] - plan.Before[p]
		}
		table.Add(p.Topic, p.Partition, short.Number(plan.Before[p]), plan.After[p], change)
	}
	if err := s.Print(table); err != nil {
		return err
	}
	s.ShowPreview(plan.Preview)
	partitions := cli.Count(len(plan.After), "partition")
	if err := s.Confirm(ctx, "move group %s in %s", id, partitions); err != nil {
		return err
	}
	if err := plan.Run(ctx, s.Client); err != nil {
		return err
	}
	s.Reportf("Moved group %s in %s.", id, partitions)
	return nil
}

// Delete deletes groups with their offsets. It deletes none unless all exist and have no members.
func Delete(ctx context.Context, s *short.Session, ids []string) error {
	listed, err := find(ctx, s.Client, ids...)
	if err != nil {
		return err
	}
	plan, err := group.PlanDeletion(ctx, s.Client, listed, brokerTimeout)
	if err != nil {
		return err
	}
	table := cli.Table{Columns: []string{"group", "type", "topics"}}
	for _, g := range plan.Groups {
		table.Add(g.ID, g.Kind(), topicsOf(g))
	}
	if err := s.Print(table); err != nil {
		return err
	}
	s.ShowPreview(plan.Preview)
	if err := s.Confirm(ctx, "delete %s and all offsets", cli.Count(len(listed), "group")); err != nil {
		return err
	}
	deleted, err := plan.Run(ctx, s.Client)
	for _, id := range deleted {
		s.MarkDone(id)
		s.Reportf("Deleted group %s.", id)
	}
	return err
}

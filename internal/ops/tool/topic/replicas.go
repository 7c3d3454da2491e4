package topic

import (
	"context"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/rebalance"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// SetReplicas starts the reassignment that gives each partition of a topic a number of replicas.
func SetReplicas(ctx context.Context, s *short.Session, name string, factor int) error {
	t, err := short.FindTopic(ctx, s.Client, name)
	if err != nil {
		return err
	}
	_, plan, err := rebalance.PlanFactor(ctx, s.Client, name, factor)
	if err != nil {
		return err
	}
	table := cli.Table{Columns: []string{"partition", "old", "new"}}
	replicas := cli.Count(factor, "replica")
	if len(plan.Moves) == 0 {
		s.Reportf("Each partition of topic %s has %s already.", name, replicas)
		return s.PrintData(table)
	}
	for _, m := range plan.Moves {
		table.Add(m.Partition, short.List(m.From), short.List(m.To))
	}
	if err := s.Print(table); err != nil {
		return err
	}
	if plan.Copied() > 0 {
		s.Errorf("The brokers will copy %s, %s.", cli.Size(plan.Copied()), plan.DescribePace())
	}
	for _, note := range plan.Notes {
		s.Errorf("%s", note)
	}
	if err := s.ConfirmReview(ctx, plan.Warnings, "give topic "+name+" "+replicas); err != nil {
		return err
	}
	if _, err := admin.ReloadTopic(ctx, s.Client, t); err != nil {
		return err
	}
	if err := plan.Start(ctx, s.Client); err != nil {
		return err
	}
	s.Reportf("The reassignment has started. weir topic describe %s shows its progress.", name)
	return nil
}

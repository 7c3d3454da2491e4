package topic

import (
	"context"
	"slices"
	"strconv"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/admin/rebalance"
	"weir/internal/cli"
	"weir/internal/metadata/balance"
	"weir/internal/tool/internal/short"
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
	replicas := short.Count(factor, "replica")
	if len(plan.Moves) == 0 {
		s.Reportf("Each partition of topic %s has %s already.", name, replicas)
		return s.PrintData(table)
	}
	shrinks := slices.ContainsFunc(plan.Moves, func(m balance.Move) bool { return len(m.To) < len(m.From) })
	if shrinks && (t.Internal || admin.InternalContent(name) != "") {
		return cli.Failf("%s holds the state of the brokers, so this command does not remove its replicas", name)
	}
	slices.SortFunc(plan.Moves, func(a, b balance.Move) int { return a.Compare(b.ID) })
	for _, m := range plan.Moves {
		table.Add(m.Partition, short.List(m.From), short.List(m.To))
	}
	if err := s.Print(table); err != nil {
		return err
	}
	if plan.Copied() > 0 {
		s.Errorf("The brokers will copy %s, without a throttle.", cli.Size(plan.Copied()))
	}
	if shrinks {
		s.Errorf("Replicas will be deleted, so the topic will survive fewer failures.")
	}
	warnOfMinISR(ctx, s, name, factor, plan.Moves)
	if err := confirm(ctx, s, t, "give topic %s %s", name, replicas); err != nil {
		return err
	}
	if err := rebalance.StartMoves(ctx, s.Client, plan.Moves); err != nil {
		return err
	}
	s.Reportf("The reassignment has started. weir topic describe %s shows its progress.", name)
	return nil
}

func warnOfMinISR(ctx context.Context, s *short.Session, name string, factor int, moves []balance.Move) {
	const key = "min.insync.replicas"
	configs, err := s.Client.TopicConfigs(ctx, client.AnyNode, []string{name}, key)
	if err != nil {
		s.Hint("%s could not be checked: %v", key, err)
	}
	least, _ := strconv.Atoi(configs[name][key]) // 0 if it is unknown
	if warning := rebalance.ExplainRefusedWrites(moves, least); warning != "" {
		s.Errorf("%s", warning)
	}
	if factor <= least {
		s.Errorf("With %s=%d, writes with acks=all will fail while any one replica is down.", key, least)
	}
}

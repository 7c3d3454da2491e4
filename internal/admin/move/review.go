package move

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"weir/internal/admin/client"
	"weir/internal/cli"
	"weir/internal/metadata/balance"
)

const minISRKey = "min.insync.replicas"

// Review returns what the planner would have avoided in moves. dirs has the log directories that they ask for.
func Review(c *balance.Cluster, moves []balance.Move, dirs map[balance.Replica]string) (warnings []string) {
	for _, s := range c.Shortages(moves, dirs) {
		warnings = append(warnings, fmt.Sprintf(
			"broker %d lacks disk space: %s must be copied for %s, and %s has %s free; a full disk refuses writes",
			s.Broker, cli.Size(s.Need), cli.Some(s.Partitions), cmp.Or(s.Dir, "it"), cli.Size(s.Free)))
	}
	flaws := c.Flaws(moves)
	for _, flaw := range slices.Sorted(maps.Keys(flaws)) {
		warnings = append(warnings, fmt.Sprintf("%s: %s", flaw, cli.Some(flaws[flaw])))
	}
	return warnings
}

// ReviewCancel warns of the partitions that Cancel would leave with too few replicas in sync for writes.
func ReviewCancel(ctx context.Context, c *client.Client, moves []Running) (warnings []string, _ error) {
	k, err := connect(ctx, c)
	if err != nil {
		return nil, err
	}
	weakened, err := k.findWeakened(ctx, moves)
	if err != nil || len(weakened) == 0 {
		return nil, err
	}
	ids := slices.SortedFunc(maps.Keys(weakened), balance.ID.Compare)
	var topics []string
	for _, t := range client.ByTopic(ids) {
		topics = append(topics, t.Name)
	}
	configs, _ := c.TopicConfigs(ctx, client.AnyNode, topics, minISRKey) // cancelling needs no right to read them
	var below, unknown []balance.ID
	for _, id := range ids {
		least, err := strconv.Atoi(configs[id.Topic][minISRKey])
		if err != nil {
			unknown = append(unknown, id)
		} else if weakened[id] < least {
			below = append(below, id)
		}
	}
	if len(below) > 0 {
		warnings = append(warnings, fmt.Sprintf(
			"%s will fall below %s, so writes with acks=all will fail until the old replicas have caught up.",
			cli.Some(below), minISRKey))
	}
	if len(unknown) > 0 {
		warnings = append(warnings, fmt.Sprintf("%s may fall below %s, which could not be read.",
			cli.Some(unknown), minISRKey))
	}
	return warnings, nil
}

// findWeakened returns the partitions from which Cancel takes a new replica that is in sync while an old one is not,
// and how many stay in sync. A partition with all its replicas in sync takes writes, however few they are.
func (k cluster) findWeakened(ctx context.Context, moves []Running) (map[balance.ID]int, error) {
	var cancelled []balance.Move
	for _, m := range moves {
		if !m.BetweenDisks() { // such a move changes no ISR, and cancelling it needs no right on its topic
			cancelled = append(cancelled, m.move())
		}
	}
	if slices.ContainsFunc(moves, Running.InRun) {
		l, _, err := k.readLedger(ctx)
		if err != nil {
			return nil, err
		}
		for _, e := range l.Journal.Moves {
			cancelled = append(cancelled, e.Move)
		}
	}
	now, err := k.ReadPartitions(ctx, cancelled)
	weakened := map[balance.ID]int{}
	for _, m := range cancelled {
		p := now[m.ID]
		staying := len(balance.Without(p.ISR, p.Adding...))
		if p.Revertible() && staying < len(p.ISR) && staying < len(m.From) {
			weakened[m.ID] = staying
		}
	}
	return weakened, err
}

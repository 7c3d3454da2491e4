package move

import (
	"context"
	"slices"

	"weir/internal/admin/client"
	"weir/internal/cli"
	"weir/internal/config"
	"weir/internal/metadata/balance"
)

// skipKey lets a broker's new replicas begin where remote storage ends. Brokers report only the whole size on their
// disks, which is then more than a move copies.
const skipKey = "follower.fetch.last.tiered.offset.enable"

func anySkips(configs brokerConfigs, brokers []int32) bool {
	return slices.ContainsFunc(brokers, func(id int32) bool { return config.IsTrue(configs[id][skipKey]) })
}

// ExplainSizes says why the moves copy less than their sizes. It returns "" if they do not, or if that cannot be read.
func ExplainSizes(ctx context.Context, c *client.Client, moves []balance.Move) string {
	k, err := connect(ctx, c)
	if err != nil {
		return ""
	}
	var targets []int32
	for _, m := range moves {
		targets = append(targets, m.Adding()...)
	}
	brokers := k.readBrokerConfigs(ctx, targets)
	moves = slices.DeleteFunc(slices.Clone(moves), func(m balance.Move) bool { return !anySkips(brokers, m.Adding()) })
	topics, err := k.readTopicConfigs(ctx, moves)
	moves = slices.DeleteFunc(moves, func(m balance.Move) bool { return !config.Tiered(topics[m.Topic]) })
	if err != nil || len(moves) == 0 {
		return ""
	}
	return "Sizes and times are upper limits: of " + cli.Size(balance.Plan{Moves: moves}.Copied()) +
		" in tiered topics, only what is not yet in remote storage is copied."
}

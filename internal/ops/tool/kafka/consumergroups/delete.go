package consumergroups

import (
	"context"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/groupcli"
)

// removeOffsets forgets what a group has committed for topics.
func removeOffsets(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given) error {
	topics, err := group.ParseTopics(g.Values("topic"))
	if err != nil {
		return err
	}
	id, err := g.One("group")
	if err != nil {
		return err
	}
	return groupcli.DeleteOffsets(ctx, e, c, g.Output, id, topics)
}

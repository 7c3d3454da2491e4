package doctor

import (
	"context"

	"weir/internal/tool/cli"
	"weir/internal/tool/client"
)

// Examine returns what weir doctor finds, the worst first. The commands in the findings connect with connectFlags.
// A quick examination does not watch groups for their progress.
func Examine(ctx context.Context, c *client.Client, connectFlags string, quick bool) ([]Finding, error) {
	cluster, err := collect(ctx, &cli.Env{}, c, Options{Quick: quick})
	if err != nil {
		return nil, err
	}
	cluster.ConnectFlags = connectFlags
	return examine(cluster), nil
}

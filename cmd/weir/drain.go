package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"weir/internal/ops/tool/kafka/cluster"
)

func drainCommand() *cobra.Command {
	var undo bool
	var id int32
	cmd := &cobra.Command{
		Use:   "drain [BROKER]",
		Short: "Take a running broker out of service, or return it",
		Long: `Takes a slow or unreachable broker out of service without stopping it. It hands over
its leaderships and leaves the in-sync replicas, wherever others can replace it. It keeps
copying, but can fall behind, and new records are acknowledged with one copy fewer until
it returns. If clients cannot reach the broker, stop it once it is drained, because they
keep trying it for as long as it runs.

Shows what will change, asks on a terminal, and waits until the leaderships have moved.
Without a broker, it lists the drained ones, and warns of those that are behind. It
watches those for up to 10 s, to see whether they catch up.`,
		Example: "  weir drain 3 --dry-run\n  weir drain 3\n  weir drain 3 --undo\n  weir drain",
		Args: func(cmd *cobra.Command, args []string) error {
			for _, flag := range []string{"undo", yesFlag, executeFlag, dryRunFlag} {
				if len(args) == 0 && cmd.Flags().Changed(flag) { // an unset shell variable must not pass for a drain
					return fmt.Errorf("--%s needs a broker's id; weir drain lists the drained brokers", flag)
				}
			}
			if len(args) != 1 {
				return arguments(0, 1)(cmd, args)
			}
			number, err := strconv.ParseInt(args[0], 10, 32)
			if err != nil || number < 0 {
				return fmt.Errorf("%q is not a broker's id", args[0])
			}
			id = int32(number)
			return nil
		},
	}
	cmd.Flags().BoolVar(&undo, "undo", false, "return the broker to service")
	askingCommand(cmd, func(ctx context.Context, s *session, args []string) error {
		switch {
		case len(args) == 0:
			s.MarkReport()
			return cluster.ListDrains(ctx, s)
		case undo:
			return cluster.Undrain(ctx, s, id)
		}
		return cluster.Drain(ctx, s, id)
	})
	return cmd
}

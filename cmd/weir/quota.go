package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"weir/internal/ops/tool/access"
)

func quotaCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "quota",
		Short:   "List, set and remove the rate limits of users, client ids and addresses",
		Example: "  weir quota set --user alice producer_byte_rate=1MB\n  weir quota list",
	}
	list := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List the quotas", Args: arguments(0, 0)}
	set := &cobra.Command{
		Use: "set KEY=VALUE...", Short: "Set quotas", Args: arguments(1, -1),
		Long: `Sets quotas of a user, a client id, both together, or an IP address. Each broker counts
on its own. It asks before it sets a default for everyone.

  producer_byte_rate         bytes written per second, such as 10MB
  consumer_byte_rate         bytes read per second
  request_percentage         time spent on requests; 100 is one thread's
  controller_mutation_rate   partitions created or deleted per second
  connection_creation_rate   new connections per second, only for an IP address`,
		Example: `  weir quota set --user alice producer_byte_rate=1MB consumer_byte_rate=5MB
  weir quota set --default-ip connection_creation_rate=100`,
	}
	unset := &cobra.Command{
		Use: "unset KEY...", Short: "Remove quotas, so that more general ones apply", Args: arguments(1, -1),
		Example: "  weir quota unset --user alice producer_byte_rate",
	}
	cmd.AddCommand(
		adminCommand(withEntity(list, func(ctx context.Context, s *session, parts access.Entity, _ []string) error {
			return access.ListQuotas(ctx, s, parts)
		})),
		askingCommand(withEntity(set, access.SetQuotas)),
		askingCommand(withEntity(unset, access.UnsetQuotas)),
	)
	return cmd
}

// withEntity gives a command the flags that say to whom a quota applies.
func withEntity(
	cmd *cobra.Command, run func(context.Context, *session, access.Entity, []string) error,
) (*cobra.Command, action) {
	entity := access.Entity{}
	for _, part := range []struct{ kind, noun, help string }{
		{"user", "user", "the user with this `name`"},
		{"client-id", "client id", "the clients with this `id`"},
		{"ip", "IP address", "the clients at this `address`"},
	} {
		names := cmd.Flags().StringArray(part.kind, nil, part.help)
		isDefault := cmd.Flags().Bool("default-"+part.kind, false, "each "+part.noun+" without a quota of its own")
		cmd.Args = cobra.MatchAll(cmd.Args, func(cmd *cobra.Command, _ []string) error {
			switch {
			case len(*names) == 1 && (*names)[0] != "":
				entity[part.kind] = &(*names)[0]
			case len(*names) > 0:
				return fmt.Errorf("--%s takes one value, which is not empty", part.kind)
			case *isDefault:
				entity[part.kind] = nil
			}
			return rejectTogether(cmd, part.kind, "default-"+part.kind)
		})
	}
	return cmd, func(ctx context.Context, s *session, args []string) error { return run(ctx, s, entity, args) }
}

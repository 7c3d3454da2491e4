package main

import (
	"context"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/haproxy"
	"weir/internal/ops/tool/kafka/cluster"
)

func clusterCommands() []*cobra.Command {
	show := func(use, short string, run func(context.Context, *session) error) *cobra.Command {
		return adminCommand(&cobra.Command{Use: use, Short: short, Args: arguments(0, 0)},
			func(ctx context.Context, s *session, _ []string) error { return run(ctx, s) })
	}
	var id uint32
	broker := func(cmd *cobra.Command) int32 {
		if !cmd.Flags().Changed("broker") {
			return cluster.AllBrokers
		}
		return int32(min(id, math.MaxInt32))
	}
	var all bool
	config := &cobra.Command{Use: "config [KEY...]", Short: "Show a broker's settings that are not defaults, or the given ones"}
	config.Aliases = []string{"get"}
	config.Flags().BoolVarP(&all, "all", "a", false, "show the defaults too")
	config.Flags().Uint32Var(&id, "broker", 0, "the broker's `id` (default: the first that is up)")
	set := &cobra.Command{
		Use: "set KEY=VALUE...", Short: "Change settings of all brokers, or of one", Args: arguments(1, -1),
		Long:    "Changes dynamic settings of all brokers, or of one. It asks first if a change can delete records.\n" + unitsHelp,
		Example: "  weir cluster set message.max.bytes=2MiB",
	}
	unset := &cobra.Command{Use: "unset KEY...", Short: "Remove settings that set has made", Args: arguments(1, -1)}
	for _, cmd := range []*cobra.Command{set, unset} {
		cmd.Flags().Uint32Var(&id, "broker", 0, "change only the broker with this `id`")
	}
	return append(bundleCommands(),
		show("info", "Show the cluster's id, size and brokers", cluster.Info),
		show("brokers", "List the brokers with their leaders and replicas", cluster.Brokers),
		show("health", "Exit with 1 if a node is down, a replica lags or something is broken", cluster.Health),
		adminCommand(config, func(ctx context.Context, s *session, keys []string) error {
			return cluster.Config(ctx, s, broker(config), keys, all)
		}),
		askingCommand(set, func(ctx context.Context, s *session, args []string) error {
			return cluster.Set(ctx, s, broker(set), args)
		}),
		askingCommand(unset, func(ctx context.Context, s *session, keys []string) error {
			return cluster.Unset(ctx, s, broker(unset), keys)
		}),
		haproxyCommand(),
	)
}

func haproxyCommand() *cobra.Command {
	var options haproxy.Options
	cmd := &cobra.Command{
		Use: "haproxy", Short: "Print an HAProxy configuration that frees clients from a dead machine", Args: arguments(0, 0),
		Long: `Prints a configuration in which HAProxy closes the connections to a dead broker, and
sends new ones to a survivor. Each broker needs weir.metrics.listener, and a listener
that advertises an address of the proxy and that replication does not use.
Run it on the proxy's machine, while all brokers are up. It changes nothing.`,
		Example: "  weir cluster haproxy --bootstrap-server node1:9092 > weir.cfg",
		Run: func(cmd *cobra.Command, _ []string) {
			runOnCluster(cmd, func(ctx context.Context, e *cli.Env, o client.Options) error {
				c, err := client.Connect(o)
				if err != nil {
					return err
				}
				defer c.Close()
				return haproxy.Print(ctx, e, c, options)
			})
		},
	}
	cmd.Flags().StringVar(&options.Listener, "listener", "", "the `name` of the listener (default: PROXY, or the only one that nodes do not use)")
	cmd.Flags().StringVar(&options.Bind, "bind", "", "the IP `address` on which HAProxy listens (default: the advertised hosts)")
	addClusterFlags(cmd)
	return cmd
}

// listBothKinds answers --help and an unknown sub-command in place of Apache Kafka's tool, which knows only its own.
func listBothKinds(cmd *cobra.Command) {
	runTool := cmd.Run
	cmd.Run, cmd.RunE = nil, func(cmd *cobra.Command, args []string) error {
		abbreviated := func(p cli.Page) bool { return strings.HasPrefix(p.Name, cmd.CommandPath()+" "+args[0]) }
		switch {
		case len(args) == 0, args[0] == "-h", args[0] == "--help":
			return cmd.Help()
		case !strings.HasPrefix(args[0], "-") && !slices.ContainsFunc(cluster.Command().Syntax.Page(cmd.CommandPath()).Commands, abbreviated):
			return unknownCommand(cmd, args[0])
		}
		runTool(cmd, args)
		return nil
	}
}

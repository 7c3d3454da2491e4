package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/client"
	adminrebalance "weir/internal/ops/admin/rebalance"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/tool/rebalance"
)

func rebalanceCommand() *cobra.Command {
	return balancingCommand(&cobra.Command{
		Use:     "rebalance",
		Short:   "Even out bytes, traffic and leaders across brokers and racks",
		Example: "  weir rebalance\n  weir rebalance --execute --throttle 100MB/s",
		Args:    cobra.NoArgs,
	})
}

func decommissionCommand() *cobra.Command {
	return balancingCommand(&cobra.Command{
		Use:     "decommission NODE...",
		Short:   "Move all replicas off brokers, so that they can be removed",
		Example: "  weir decommission 5\n  weir decommission 5 6 --execute",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return fmt.Errorf("a node id is needed: %s", cmd.UseLine())
			}
			return nil
		},
	})
}

func balancingCommand(cmd *cobra.Command) *cobra.Command {
	var o rebalance.Options
	rate, tolerance := amount.Bytes(balance.DefaultRate), amount.Part(balance.DefaultTolerance)
	cmd.Long = cmd.Short + `, on Weir or Apache Kafka.

Shows the plan; --execute runs it. A plan with warnings needs a yes or --yes, and so
does a later plan with new ones. Ctrl-C reverts the moves in progress and removes
the throttles. After an interruption or a kill, the same command continues the work.
A killed run keeps its throttle, unless --throttle gives another.`
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		if err := checkPlanFlags(cmd, "cancel"); err != nil {
			return err
		}
		for _, arg := range args {
			if err := (*brokerList)(&o.Leaving).Set(arg); err != nil {
				return err
			}
		}
		switch {
		case o.Execute && o.Cancel:
			return errors.New("--execute and --cancel cannot be combined")
		case !rate.IsThrottle():
			return errors.New("--throttle must be between 1B/s and 1PB/s")
		case tolerance < 0.01 || tolerance > 1:
			return errors.New("--tolerance must be between 1% and 100%")
		case o.SampleTime != 0 && o.SampleTime < time.Second:
			return errors.New("--sample must be at least 1s, or 0 to ignore traffic")
		}
		o.Yes = isOn(cmd, yesFlag)
		o.IgnoreTraffic = o.SampleTime == 0
		o.Tolerance = float64(tolerance)
		if cmd.Flags().Changed("throttle") {
			o.Rate = int64(rate)
		}
		o.Leaving = slices.Compact(slices.Sorted(slices.Values(o.Leaving)))
		runOnCluster(cmd, func(ctx context.Context, e *cli.Env, cluster client.Options) error {
			e.AnnounceCluster() // also for a plan, which the user reviews before --execute
			o.Options.Options = cluster
			return rebalance.Run(ctx, e, o)
		})
		return nil
	}
	f := cmd.Flags()
	addPlanFlags(cmd, &o.Execute, "run the plan, or resume an unfinished run")
	f.BoolVar(&o.Cancel, "cancel", false, "end the unfinished run at once, and remove its throttles and cordons")
	f.Var(&rate, "throttle", "what each broker may send, and receive, per second for moving partitions")
	f.Var(&tolerance, "tolerance", "how far from the mean a broker may be")
	f.DurationVar(&o.SampleTime, "sample", adminrebalance.DefaultSampleTime, "how long to watch traffic; 0 ignores it")
	addClusterFlags(cmd)
	outputFlag(cmd, &o.Output)
	return cmd
}

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"

	"github.com/spf13/cobra"

	"weir/internal/ops/cli"
	"weir/internal/ops/tool/doctor"
)

// runReport runs a command that reports on a cluster. A report on the wrong cluster misleads, so it names one that was not typed.
func runReport(cmd *cobra.Command, o *doctor.Options, run func(context.Context, *cli.Env) error) {
	runAndExit(cmd, func(ctx context.Context, e *cli.Env) (err error) {
		if o.Options, err = findCluster(cmd, e); err != nil {
			failure := &cli.Failure{Text: err.Error()}
			errors.As(err, &failure)
			failure.Code = usageError
			return failure
		}
		if !cmd.Flags().Changed(cli.BootstrapFlag) && !cmd.Flags().Changed(cli.ControllerFlag) {
			e.AnnounceCluster()
		}
		o.Name = "weir-doctor"
		return run(ctx, e)
	})
}

// usageError avoids exit code 1, which doctor and adopt use for a verdict.
const usageError = 64

func exitOnMisuse(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "weir:", err)
		os.Exit(usageError)
	}
}

func exitOnBadFlag(cmd *cobra.Command, err error) error {
	exitOnMisuse(hintAtFlag(cmd, err))
	return nil
}

func doctorCommand() *cobra.Command {
	var o doctor.Options
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Diagnose a cluster: each problem, its cause, and the command that fixes it",
		Long: `Reads a cluster, Weir's or Apache Kafka's, and says in order of danger what is wrong
or fragile, why, what each fix costs or loses, and the exact command.

The exit code is 2 when something is broken, 1 when something is at risk or could not
be examined, 64 for a wrong command line, else 0.`,
		Example: "  weir doctor\n  weir doctor --bootstrap-server kafka1:9092 --output json\n  weir doctor partition orders-3",
		Args:    cobra.NoArgs,
		Run: func(cmd *cobra.Command, _ []string) {
			runReport(cmd, &o, func(ctx context.Context, e *cli.Env) error { return doctor.Run(ctx, e, o) })
		},
	}
	cmd.Flags().BoolVar(&o.Quick, "quick", false, "do not watch for six seconds whether groups make progress")
	cmd.Flags().BoolVar(&o.Clients, "clients", false, "say how to speed up the connected clients' failover")
	cmd.Flags().String(cli.ControllerFlag, "", "controllers to connect to, to examine only the quorum")
	addClusterFlags(cmd)
	outputFlag(cmd, &o.Output)
	cmd.MarkFlagsMutuallyExclusive("bootstrap-server", "bootstrap-controller")
	cmd.SetFlagErrorFunc(exitOnBadFlag)
	cmd.AddCommand(&cobra.Command{
		Use:   "partition TOPIC-N",
		Short: "The replicas of one partition, and the records that each would lose as its leader",
		Args:  oneArg,
		Run: func(cmd *cobra.Command, args []string) {
			runReport(cmd, &o, func(ctx context.Context, e *cli.Env) error { return doctor.RunPartition(ctx, e, o, args[0]) })
		},
	})
	return cmd
}

func safeCommand() *cobra.Command {
	var o doctor.Options
	cmd := &cobra.Command{
		Use:     "safe-to-stop NODE",
		Short:   "Whether clients would notice that a node is stopped",
		Long:    "Says whether a node can be stopped without a partition or the controllers' majority being lost.\nThe exit code is 0 when it can: a rolling restart may wait for that.",
		Example: "  weir safe-to-stop 2 --bootstrap-server kafka1:9092 && ssh kafka2 systemctl restart weir",
		Args:    oneArg,
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := strconv.ParseInt(args[0], 10, 32)
			if err != nil || id < 0 {
				return fmt.Errorf("%q is not a node.id", args[0])
			}
			runReport(cmd, &o, func(ctx context.Context, e *cli.Env) error { return doctor.RunSafeToStop(ctx, e, o, int32(id)) })
			return nil
		},
	}
	addClusterFlags(cmd)
	outputFlag(cmd, &o.Output)
	return cmd
}

package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/sizing"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/tool/plan"
)

func planCommand() *cobra.Command {
	var data, rate, capacity, network amount.Bytes
	var retention amount.Span
	var growth, headroom amount.Part
	var format cli.Format
	var sampleTime time.Duration
	l := plan.Load{}
	cmd := &cobra.Command{
		Use:   "plan",
		Short: "How full the disks will be, what a failure does, and how many brokers are needed",
		Long: `Measures a running cluster, Weir's or Apache Kafka's, and shows with its arithmetic
how full the disks will be at retention, what the loss of a broker or a zone does,
and how many brokers the load needs. It changes nothing, and lists what it could not
measure. --broker-capacity and --consumers replace what it measures.

With figures and without -b, --profile or --command-config, it reads no cluster,
and sizes a new one.`,
		Example: `  weir plan -b kafka1:9092 --growth 50% --headroom 20% --broker-network 10Gbit
  weir plan --data 10TB --broker-capacity 2TB --replication-factor 2
  weir plan --rate 50MB/s --retention 7d --broker-capacity 4TB --growth 50% --headroom 20% --failures 1`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			l.Data, l.Rate, l.Capacity, l.Network = float64(data), float64(rate), float64(capacity), float64(network)
			l.Retention, l.Growth, l.Headroom = float64(retention), float64(growth), float64(headroom)
			if plansForCluster(cmd) {
				return planForCluster(cmd, l, plan.Options{SampleTime: sampleTime, Output: format})
			}
			switch {
			case cmd.Flags().Changed("sample"):
				return errors.New("--sample watches a running cluster: name it with -b or --profile")
			case capacity == 0:
				return errors.New("--broker-capacity is missing: the size of one broker's disks; " +
					"example: --broker-capacity 2TB")
			case data == 0 && (rate == 0 || retention == 0):
				return errors.New("how much is to be kept? --data 10TB, or --rate 50MB/s with --retention 7d")
			case l.Local > l.Retention:
				return errors.New("--local-retention needs a --retention that is at least as long")
			case headroom >= 1:
				return errors.New("--headroom: nothing of the disks is left")
			case l.Replicas < 1 || l.Failures < 0 || l.Consumers < 0:
				return errors.New("--replication-factor is 1 or more, --failures and --consumers are 0 or more")
			}
			return l.Print(cli.System("weir plan", buildVersion()), format)
		},
	}
	f := cmd.Flags()
	f.Var(&data, "data", "what is kept, one copy of it")
	f.Var(&rate, "rate", "what is written each second")
	f.Var(&retention, "retention", "for how long it is kept")
	f.Var((*amount.Span)(&l.Local), "local-retention",
		"with tiered storage: for how long it stays on the brokers' disks")
	f.Var(&capacity, "broker-capacity", "the size of one broker's disks")
	f.Var((*amount.Bytes)(&l.DiskSize), "disk-size", "the size of one disk, to count them")
	f.Var(&network, "broker-network", "what one broker's network carries each second, one way: 10Gbit, 125MB")
	f.IntVar(&l.Consumers, "consumers", 1, "how often each record is read")
	f.IntVar(&l.Replicas, "replication-factor", 3, "copies of each record")
	f.Var(&growth, "growth", "how much more is to fit later")
	f.Var(&headroom, "headroom", "what part of each disk stays free")
	f.IntVar(&l.Failures, "failures", 0,
		"brokers that may be lost while the others hold everything (default 0, and 1 for a running cluster)")
	f.DurationVar(&sampleTime, "sample", plan.DefaultSampleTime, "how long to watch a running cluster's traffic")
	addClusterFlags(cmd)
	outputFlag(cmd, &format)
	return cmd
}

// listNewClusterFigures returns the flags that have no meaning for a running cluster, whose topics and disks differ.
func listNewClusterFigures() []string {
	return []string{"data", "rate", "retention", "local-retention", "replication-factor", "disk-size"}
}

// plansForCluster reports whether weir plan reads a cluster. Beside typed figures, only the command line names one.
func plansForCluster(cmd *cobra.Command) bool {
	isTyped := func(names ...string) bool { return slices.ContainsFunc(names, cmd.Flags().Changed) }
	hasFigures := isTyped(listNewClusterFigures()...) ||
		isTyped("broker-capacity", "broker-network", "consumers", "growth", "headroom", "failures")
	return !hasFigures || isTyped(cli.BootstrapFlag, cli.ProfileFlag, cli.ConfigFlag)
}

func planForCluster(cmd *cobra.Command, l plan.Load, o plan.Options) error {
	isTyped := cmd.Flags().Changed
	for _, name := range listNewClusterFigures() {
		if isTyped(name) {
			return fmt.Errorf("--%s describes a new cluster, and a running one is measured: "+
				"leave out the flag or the cluster; --growth adds to the measured load", name)
		}
	}
	switch {
	case l.Headroom >= 1:
		return errors.New("--headroom: nothing of the disks is left")
	case l.Failures < 0 || l.Consumers < 0:
		return errors.New("--failures and --consumers are 0 or more")
	case l.Failures > math.MaxInt16:
		return errors.New("--failures is more than any cluster has brokers")
	case o.SampleTime < time.Second:
		return errors.New("--sample must be at least 1s")
	}
	o.Options = sizing.Options{
		Growth: l.Growth, Headroom: l.Headroom, Capacity: l.Capacity, Network: l.Network, Failures: 1,
	}
	if isTyped("failures") {
		o.Failures = l.Failures
	}
	if isTyped("consumers") {
		o.Consumers = new(float64(l.Consumers))
	}
	runOnCluster(cmd, func(ctx context.Context, e *cli.Env, connection client.Options) error {
		if !isTyped(cli.BootstrapFlag) {
			e.AnnounceCluster()
		}
		err := plan.Run(ctx, e, connection, o)
		if err != nil && !slices.ContainsFunc([]string{cli.BootstrapFlag, cli.ProfileFlag, cli.ConfigFlag}, isTyped) {
			e.Hint("to size a new cluster, give figures: weir plan --data 10TB --broker-capacity 2TB")
		}
		return err
	})
	return nil
}

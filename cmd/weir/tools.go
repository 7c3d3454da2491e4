package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"weir/internal/ops/cli"
	"weir/internal/ops/tool/kafka/acls"
	"weir/internal/ops/tool/kafka/apiversions"
	"weir/internal/ops/tool/kafka/clientmetrics"
	"weir/internal/ops/tool/kafka/cluster"
	"weir/internal/ops/tool/kafka/configs"
	"weir/internal/ops/tool/kafka/consoleconsumer"
	"weir/internal/ops/tool/kafka/consoleproducer"
	"weir/internal/ops/tool/kafka/consumergroups"
	"weir/internal/ops/tool/kafka/consumerperf"
	"weir/internal/ops/tool/kafka/delegationtokens"
	"weir/internal/ops/tool/kafka/deleterecords"
	"weir/internal/ops/tool/kafka/dumplog"
	"weir/internal/ops/tool/kafka/e2elatency"
	"weir/internal/ops/tool/kafka/election"
	"weir/internal/ops/tool/kafka/features"
	"weir/internal/ops/tool/kafka/groups"
	"weir/internal/ops/tool/kafka/legacy"
	"weir/internal/ops/tool/kafka/logdirs"
	"weir/internal/ops/tool/kafka/offsets"
	"weir/internal/ops/tool/kafka/producerperf"
	"weir/internal/ops/tool/kafka/quorum"
	"weir/internal/ops/tool/kafka/reassign"
	"weir/internal/ops/tool/kafka/replicaverification"
	"weir/internal/ops/tool/kafka/sharegroups"
	"weir/internal/ops/tool/kafka/shell"
	"weir/internal/ops/tool/kafka/stop"
	"weir/internal/ops/tool/kafka/storage"
	"weir/internal/ops/tool/kafka/streamsgroups"
	"weir/internal/ops/tool/kafka/streamsreset"
	"weir/internal/ops/tool/kafka/topics"
	"weir/internal/ops/tool/kafka/transactions"
	"weir/internal/ops/tool/kafka/verifiable"
	"weir/internal/ops/tool/kafka/zkshell"
)

// tools are Apache Kafka's command-line tools: "weir NAME", kafka-NAME and kafka-NAME.sh.
func tools() []cli.Command {
	return []cli.Command{
		acls.Command(),
		apiversions.Command(),
		clientmetrics.Command(),
		cluster.Command(),
		configs.Command(),
		consoleconsumer.Command(),
		consoleconsumer.ShareCommand(),
		consoleproducer.Command(),
		consumergroups.Command(),
		consumerperf.Command(),
		consumerperf.ShareCommand(),
		delegationtokens.Command(),
		deleterecords.Command(),
		dumplog.Command(),
		e2elatency.Command(),
		election.Command(),
		features.Command(),
		groups.Command(),
		jmxCommand(),
		logdirs.Command(),
		offsets.Command(),
		legacy.PreferredElectionCommand(election.Command()),
		producerperf.Command(),
		quorum.Command(),
		reassign.Command(),
		replicaverification.Command(),
		runClassCommand(),
		sharegroups.Command(),
		shell.Command(),
		startCommand(),
		stop.Command(),
		storage.Command(checkBeforeFormat),
		streamsgroups.Command(),
		streamsreset.Command(),
		topics.Command(),
		transactions.Command(),
		verifiable.ConsumerCommand(),
		verifiable.ProducerCommand(),
		zooKeeperStartCommand(),
		stop.ZooKeeperCommand(),
		zkshell.Command(),
		zkServerCommand(),
		zkshell.CLICommand(),
	}
}

// withOldFlags lets a tool take the flags of ZooKeeper-era releases.
func withOldFlags(c cli.Command) cli.Command { return legacy.Wrap(c, configs.Command()) }

// runTool runs a tool until it ends or a signal ends it, and returns the exit code.
func runTool(c cli.Command, e *cli.Env, args []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	return cli.Main(ctx, e, withOldFlags(c), args)
}

// toolCommands make tools sub-commands of weir. Their flags are Kafka's: cobra leaves them alone, but completes them.
func toolCommands() []*cobra.Command {
	var out []*cobra.Command
	for _, c := range tools() {
		cmd := &cobra.Command{
			Use: c.Name, Short: c.About, DisableFlagParsing: true,
			Run: func(_ *cobra.Command, args []string) { os.Exit(runTool(c, systemEnv("weir "+c.Name), args)) },
			ValidArgsFunction: func(_ *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
				return completeTool(c, args, word)
			},
		}
		out = append(out, cmd)
	}
	return out
}

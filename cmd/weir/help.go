package main

import (
	"fmt"
	"slices"
	"strings"

	"weir/internal/cli"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// commandGroup is a group of commands in `weir --help`.
type commandGroup struct {
	title    string
	commands []string
}

// commandGroups go from what a newcomer needs to what is rarely needed.
func commandGroups() []commandGroup {
	return []commandGroup{
		{"Run a node or a cluster:", []string{"server", "demo", "server-start", "server-stop"}},
		{"Commands of the ZooKeeper era:", []string{
			"zookeeper-server", "zookeeper-server-start", "zookeeper-server-stop", "zookeeper-shell", "preferred-replica-election",
		}},
		{"Operate a cluster:", []string{"console", "doctor", "safe-to-stop", "rebalance", "decommission", "plan"}},
		{"Topics and records:", []string{"topics", "configs", "console-producer", "console-consumer", "console-share-consumer", "get-offsets", "delete-records"}},
		{"Groups and transactions:", []string{"groups", "consumer-groups", "share-groups", "streams-groups", "streams-application-reset", "transactions"}},
		{"Nodes and replicas:", []string{"cluster", "log-dirs", "reassign-partitions", "leader-election", "metadata-quorum", "features", "broker-api-versions", "replica-verification"}},
		{"Access and clients:", []string{"acls", "delegation-tokens", "client-metrics"}},
		{"Files of a node:", []string{"storage", "dump-log", "metadata-shell", "recover-quorum", "adopt"}},
		{"Measure and test:", []string{"producer-perf-test", "consumer-perf-test", "share-consumer-perf-test", "e2e-latency", "verifiable-producer", "verifiable-consumer", "jmx"}},
		{"This program:", []string{"install-tools", "run-class", "completion", "version", "help"}},
	}
}

// arrange puts the commands of root into their groups.
func arrange(root *cobra.Command) {
	for _, s := range commandGroups() {
		if slices.ContainsFunc(root.Commands(), func(c *cobra.Command) bool { return slices.Contains(s.commands, c.Name()) }) || slices.Contains(s.commands, "help") {
			root.AddGroup(&cobra.Group{ID: s.title, Title: s.title})
		}
		for _, c := range root.Commands() {
			if slices.Contains(s.commands, c.Name()) {
				c.GroupID = s.title
			}
		}
	}
	last := commandGroups()[len(commandGroups())-1].title
	root.SetHelpCommandGroupID(last)
}

// oneArg is cobra.ExactArgs(1) with a message that says what is wanted.
func oneArg(cmd *cobra.Command, args []string) error {
	if len(args) == 1 {
		return nil
	}
	return fmt.Errorf("one argument is needed: %s", cmd.UseLine())
}

// hintAtFlag adds to the error about an unknown flag the one that was probably meant.
func hintAtFlag(cmd *cobra.Command, err error) error {
	name, ok := strings.CutPrefix(err.Error(), "unknown flag: --")
	if !ok {
		return err
	}
	if name == "zookeeper" || name == "broker-list" {
		name = "bootstrap-server"
	}
	hint := "--help lists the flags"
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if cli.Similar(name, f.Name) {
			hint = "did you mean --" + f.Name + "?"
		}
	})
	return fmt.Errorf("%w\nhint: %s", err, hint)
}

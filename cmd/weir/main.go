// Weir is Apache Kafka's job done by one static binary.
//
//	weir server [server.properties]   a node
//	weir demo                         a cluster on this machine, to play with
//	weir topics …                     Apache Kafka's tools, as kafka-topics
//
// Under the name of one of Apache Kafka's tools (kafka-topics, kafka-topics.sh) it is that tool: weir install-tools makes the
// links.
//
// The setting below repeats the one in go.mod, which Go ignores when another module builds this command.
//
//go:debug x509negativeserial=1
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"weir/internal/ops/cli"
)

// noSuchTool is the exit code of shells for a command that does not exist.
const noSuchTool = 127

func main() {
	args := toShortCommand(os.Args[1:])
	if name, ok := cli.ToolName(os.Args[0]); ok {
		tool, found := findTool(name)
		if !found {
			fmt.Fprintf(os.Stderr, "weir: there is no tool %s; weir --help lists them\n", cli.ProgramName(name))
			os.Exit(noSuchTool)
		}
		if len(os.Args) < 2 || !asksForCompletion(os.Args[1]) {
			os.Exit(runTool(tool, cli.System(cli.ProgramName(name), buildVersion()), os.Args[1:]))
		}
		args = slices.Concat(os.Args[1:2], []string{name}, os.Args[2:])
	}
	root := rootCommand()
	root.SetArgs(args)
	if err := root.ExecuteContext(context.Background()); err != nil {
		fmt.Fprintln(logOutput(), "weir:", err)
		if failure := (*cli.Failure)(nil); errors.As(err, &failure) && failure.Hint != "" {
			systemEnv("weir").Hint("%s", failure.Hint)
		}
		os.Exit(1)
	}
}

//go:generate go test -run TestCommandReference -rewrite

// rootCommand returns weir with all its commands.
func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:           "weir",
		Short:         "Apache Kafka's job done by one static binary",
		Version:       buildVersion(),
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.AddCommand(toolCommands()...)
	root.AddCommand(serverCommand(), demoCommand(), doctorCommand(), safeCommand(), planCommand(), installCommand(), completionCommand())
	root.AddCommand(backupCommand(), applyCommand(), exportCommand())
	root.AddCommand(rebalanceCommand(), decommissionCommand(), recoverQuorumCommand(), restoreCommand(), zooKeeperServerCommand())
	root.AddCommand(versionCommand(), adoptCommand(), consoleCommand(), mirrorCommand(), provisionCommand())
	root.AddCommand(profileCommand(), manPagesCommand(), helmHookCommand())
	root.AddCommand(drainCommand(), moveCommand(), topCommand())
	root.AddCommand(sandboxCommand(), sandboxGuardCommand())
	addShortCommands(root)
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) { pageOf(cmd).WriteHelp(cmd.OutOrStdout()) })
	root.SetHelpCommand(helpCommand())
	root.InitDefaultHelpCmd()
	refuseUnknownCommands(root)
	addNameCompletion(root)
	checkArguments(root)
	root.SetFlagErrorFunc(hintAtFlag)
	return root
}

// asksForCompletion says whether a shell calls, by way of the script that weir completion prints.
func asksForCompletion(arg string) bool {
	return arg == cobra.ShellCompRequestCmd || arg == cobra.ShellCompNoDescRequestCmd
}

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/spf13/cobra"

	"weir/internal/admin/client"
	"weir/internal/base/clock"
	"weir/internal/base/loggers"
	"weir/internal/broker"
	"weir/internal/cli"
	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/tool/adopt"
)

func adoptCommand() *cobra.Command {
	var server serverFlags
	var format cli.Format
	var export string
	cmd := &cobra.Command{
		Use:   "adopt server.properties",
		Short: "Check whether Weir can take over a node of Apache Kafka; changes nothing",
		Long: `Checks a node's configuration and directories as a start would, and reports what
would stop working on Weir. It takes no lock and writes nothing, so Kafka may be running.
Run it on every node, with the user, working directory and KAFKA_OPTS of the node.

The exit code is 0 for go, 1 when something in use would stop working or could not be
examined, 2 when Weir cannot take over the node, and 64 for a wrong command line.
See docs/operate/migration.md.`,
		Example: "  weir adopt /etc/kafka/server.properties\n  weir adopt server.properties --output json",
		Args: func(cmd *cobra.Command, args []string) error {
			exitOnMisuse(cmp.Or(oneArg(cmd, args), format.Valid()))
			return nil
		},
		Run: func(cmd *cobra.Command, args []string) {
			runAndExit(cmd, func(ctx context.Context, e *cli.Env) error {
				var report adopt.Report
				var err error
				if cmd.Flags().Changed("export") {
					err = exportCluster(ctx, &report, server, args[0], export)
				} else {
					err = examineNode(ctx, &report, server, args[0])
				}
				if err != nil { // an interrupted check must not pass
					return &cli.Failure{Text: "interrupted", Code: int(adopt.Broken)}
				}
				return report.Print(e, format)
			})
		},
	}
	cmd.Flags().StringArrayVar(&server.overrides, "override", nil, "set one key, as for weir server: key=value (repeatable)")
	cmd.Flags().StringVar(&export, "export", "", "write the metadata of a stopped ZooKeeper-mode cluster to this `file`")
	outputFlag(cmd, &format)
	cmd.SetFlagErrorFunc(exitOnBadFlag)
	return cmd
}

// examineNode returns an error only when ctx ends.
func examineNode(ctx context.Context, report *adopt.Report, f serverFlags, file string) error {
	logs, fsys := loggers.New(report.LogHandler(), slog.LevelWarn), openDisk()
	static, node := examineSettings(report, f, file)
	if node == nil {
		report.Skip("the directories, because the configuration cannot be used")
		return ctx.Err()
	}
	if static.JoinsByZooKeeper() {
		if err := newBootstrap(fsys, nil, logs.Logger(loggers.Root)).CheckDirectories(node); err != nil {
			report.Refuse(err)
		} else {
			report.Skip("the cluster at zookeeper.connect, which must be served by Weir (docs/operate/zookeeper.md)")
		}
		return ctx.Err()
	}
	o := broker.Options{Static: static, Node: node, FS: fsys, Clock: clock.System{}, Loggers: logs, JavaProperties: client.Host().Properties}
	return report.Examine(ctx, adopt.Node{
		FS: fsys, Static: static, Config: node, User: adopt.CurrentUser(),
		CheckStart: func(img *image.Image) []error { return broker.Preflight(o, img) },
	})
}

// examineSettings returns nil if the settings do not say which node this is.
func examineSettings(report *adopt.Report, f serverFlags, file string) (*config.Static, *config.Node) {
	if _, err := os.Stat(file); err != nil { // readInput would suggest starting a new node
		report.Refuse(fmt.Errorf("%s: %w", cli.HideSecret(file), errors.Unwrap(err)))
		return nil, nil
	}
	in, err := readInput(f, []string{file})
	if err != nil {
		report.Refuse(err)
		return nil, nil
	}
	checked := client.Host().Check(in)
	report.AddSettings(checked)
	report.CheckEncoding(in)
	static, node := checked.Static, checked.Node
	if node == nil && len(f.overrides) == 0 {
		static, node = readDespitePlugins(in)
	}
	if node == nil {
		return nil, nil
	}
	if err := absolute(node); err != nil {
		report.Refuse(err)
		return nil, nil
	}
	return static, node
}

// readDespitePlugins lets the directories be examined when the file is refused only for its Java classes.
// Its errors are among those already reported.
func readDespitePlugins(in config.Input) (*config.Static, *config.Node) {
	static, _, err := client.Host().LoadOffline(in.Name, in.Text)
	if err != nil {
		return nil, nil
	}
	view := static.Node
	if static.JoinsByZooKeeper() {
		view = static.NodeBeforeJoining
	}
	node, err := view()
	if err != nil {
		return nil, nil
	}
	return static, node
}

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"weir/internal/addon/zookeeper/convert"
	"weir/internal/common/config"
	"weir/internal/node/broker"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/image"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/adopt"
)

// adoptFlags choose the step of weir adopt; without any it is the check.
type adoptFlags struct {
	server                 serverFlags
	format                 cli.Format
	export, convert, kraft string
	undo                   bool
	leaderEpochs           []string
	choices                convert.Choices
}

func adoptCommand() *cobra.Command {
	var f adoptFlags
	cmd := &cobra.Command{
		Use:   "adopt server.properties",
		Short: "Check whether Weir can take over a Kafka node; convert one from ZooKeeper mode",
		Long: `Checks a node's configuration and directories as a start would, and reports what
would stop working on Weir. The check takes no lock and writes nothing, so Kafka may be
running. Run it on every node, with the user, working directory and KAFKA_OPTS of the node.

A cluster in ZooKeeper mode is converted in one stop: --export once, then --convert on
every node, with the file that the node will start with. That is a broker's
server.properties, a zookeeper.properties, or a file that --kraft has printed.

The exit code is 0 for go, 1 when something in use would stop working or could not be
examined, 2 when Weir cannot take over the node, and 64 for a wrong command line.
After 0 and 1, a step has been carried out. See docs/operate/migration.md.`,
		Example: `  weir adopt /etc/kafka/server.properties
  weir adopt server.properties --output json
  weir adopt server.properties --export cluster.export
  weir adopt zookeeper.properties --convert cluster.export
  weir adopt server.properties --kraft 0@kafka0:9093,1@kafka1:9093,2@kafka2:9093`,
		Args: func(cmd *cobra.Command, args []string) error {
			exitOnMisuse(cmp.Or(oneArg(cmd, args), f.format.Valid(), f.check(cmd)))
			return nil
		},
		Run: func(cmd *cobra.Command, args []string) {
			runAndExit(cmd, func(ctx context.Context, e *cli.Env) error { return f.run(ctx, e, args[0]) })
		},
	}
	cmd.Flags().StringArrayVar(&f.server.overrides, "override", nil, "set one key, as for weir server: key=value (repeatable)")
	cmd.Flags().StringVar(&f.export, "export", "", "write the metadata of a stopped ZooKeeper-mode cluster to this `file`")
	cmd.Flags().StringVar(&f.convert, "convert", "", "convert this stopped node with the export in this `file`")
	cmd.Flags().BoolVar(&f.undo, "undo", false, "undo the conversion of a node that has not started")
	cmd.Flags().StringVar(&f.kraft, "kraft", "", "print this ZooKeeper-mode broker's file for KRaft mode, with these `controllers`: ID@HOST:PORT,...")
	cmd.Flags().BoolVar(&f.choices.WithoutACLs, "without-acls", false, "check or export without the ACLs of a cluster that has no authorizer")
	cmd.Flags().StringSliceVar(&f.leaderEpochs, "leader-epoch", nil, "check or export with at least these leader `epochs`, if a report asks for them: TOPIC=N,...")
	outputFlag(cmd, &f.format)
	cmd.SetFlagErrorFunc(exitOnBadFlag)
	return cmd
}

func (f *adoptFlags) check(cmd *cobra.Command) error {
	var given []string
	for _, name := range []string{"export", "convert", "undo", "kraft"} {
		if flag := cmd.Flags().Lookup(name); flag.Changed {
			if given = append(given, "--"+name); flag.Value.String() == "" {
				return fmt.Errorf("--%s needs a value", name)
			}
		}
	}
	if f.kraft != "" && f.format != "" {
		given = append(given, "--output")
	}
	if len(given) > 1 {
		return fmt.Errorf("%s cannot be combined", strings.Join(given, " and "))
	}
	if len(given) > 0 && f.export == "" && (f.choices.WithoutACLs || len(f.leaderEpochs) > 0) {
		return fmt.Errorf("--without-acls and --leader-epoch are for the check and --export, not for %s", given[0])
	}
	for _, text := range f.leaderEpochs {
		if err := f.choices.AddLeaderEpoch(text); err != nil {
			return err
		}
	}
	return nil
}

func (f *adoptFlags) run(ctx context.Context, e *cli.Env, file string) error {
	var report adopt.Report
	var err error
	switch {
	case f.kraft != "":
		return printKRaftFile(e, f.server, file, f.kraft)
	case f.convert == "" && !f.undo && isEnsembleFile(file):
		report.Stop("this step needs a broker's server.properties", fmt.Errorf("%s is ZooKeeper's file, which takes only --convert and --undo", file))
	case f.export != "":
		err = exportCluster(ctx, &report, f, file, f.export)
	case f.convert != "":
		convertNode(ctx, &report, f, file, f.convert)
	case f.undo:
		undoNode(&report, f.server, file)
	default:
		err = examineNode(ctx, &report, f, file)
	}
	if err != nil { // an interrupted check must not pass
		return &cli.Failure{Text: "interrupted", Code: int(adopt.Broken)}
	}
	return report.Print(e, f.format)
}

// examineNode returns an error only when ctx ends.
func examineNode(ctx context.Context, report *adopt.Report, f *adoptFlags, file string) error {
	fsys := openDisk()
	static, node := examineSettings(report, f.server, file)
	if node == nil {
		report.Skip("the directories, because the configuration cannot be used")
		examineSecuredZooKeeper(ctx, report, f, file)
		return ctx.Err()
	}
	if static.JoinsByZooKeeper() {
		examineJoiningBroker(ctx, report, f, file, adopt.Node{FS: fsys, Static: static, Config: node, User: adopt.CurrentUser()})
		return ctx.Err()
	}
	return report.Examine(ctx, withServerChecks(report, adopt.Node{FS: fsys, Static: static, Config: node, User: adopt.CurrentUser()}))
}

// withServerChecks gives a node the server's own checks, whose warnings go to the report.
func withServerChecks(report *adopt.Report, n adopt.Node) adopt.Node {
	n.CheckStart = func(img *image.Image) []error {
		if img.IsEmpty() {
			img = nil // the bootstrap records decide
		}
		return checkForAdopt(report, n, broker.Scope{Depth: broker.CheckData, Metadata: img})
	}
	n.LoadBrokerLogin = func() error { return broker.CheckBrokerLogin(checkOptions(n.Static, n.Config, report.LogHandler())) }
	return n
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
	format.LocateMetadata(openDisk(), static, node)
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

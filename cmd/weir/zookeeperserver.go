package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"weir/internal/addon/zookeeper/bootstrap"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/metadata/format"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func newBootstrap(fsys vfs.FS, release *format.Release, logger *slog.Logger) bootstrap.Bootstrap {
	return bootstrap.Bootstrap{FS: fsys, Clock: clock.System{}, Rand: rand.Reader, Logger: logger, Release: release}
}

func zooKeeperServerCommand() *cobra.Command {
	var f serverFlags
	c := &cobra.Command{
		Use:   "zookeeper-server zookeeper.properties",
		Short: "Run a controller in ZooKeeper's place",
		Long: `Run a controller that serves ZooKeeper's clients at clientPort. Brokers join it
through zookeeper.connect. It formats an empty dataDir by itself.

Brokers also need its controller port: the first port of its server.N line, or
without such lines clientPort + 707 (2888 for 2181), or weir.controller.port.
The members of a new quorum start in any order, and wait until all are up.`,
		Example: "  weir zookeeper-server config/zookeeper.properties",
		Args:    oneArg,
		RunE:    func(cmd *cobra.Command, args []string) error { return runZooKeeperServer(cmd.Context(), f, args) },
	}
	f.addTo(c)
	return c
}

func runZooKeeperServer(ctx context.Context, f serverFlags, args []string) error {
	release, err := chooseRelease(f.release)
	if err != nil {
		return err
	}
	return runNode(ctx, f, args, func(ctx context.Context, fsys vfs.FS, logger *slog.Logger) (*config.Static, *config.Node, error) {
		ensemble, node, err := readEnsemble(args[0], f.overrides, logger)
		if err != nil {
			return nil, nil, err
		}
		return prepareController(ctx, fsys, ensemble, node, release, logger)
	})
}

func prepareController(
	ctx context.Context, fsys vfs.FS, ensemble *bootstrap.Ensemble, node *config.Node, release *format.Release, logger *slog.Logger,
) (*config.Static, *config.Node, error) {
	if err := checkBeforeStart(ensemble.Static, node, true, logger); err != nil {
		return nil, nil, err
	}
	clients, _ := ensemble.Static.Raw("weir.zookeeper.listener")
	logger.Info("starting a controller in ZooKeeper's place; brokers must reach both addresses",
		"node", node.NodeID, "zookeeper", clients, "controller", node.Listeners[0].String())
	return ensemble.Static, node, newBootstrap(fsys, release, logger).Controller(ctx, ensemble, node)
}

// isEnsemble reports whether the text is a zookeeper.properties.
func isEnsemble(text []byte) bool {
	keys, err := config.Properties("", string(text))
	for key := range keys {
		if bootstrap.IntendedKey(key) == "dataDir" {
			return err == nil && keys["process.roles"] == "" && keys["zookeeper.connect"] == ""
		}
	}
	return false
}

func readEnsemble(file string, overrides []string, logger *slog.Logger) (*bootstrap.Ensemble, *config.Node, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, nil, err
	}
	ensemble, warnings, err := bootstrap.LoadEnsemble(client.Host(), file, text, overrides, func(dataDir string) (string, error) {
		myID, err := os.ReadFile(filepath.Join(dataDir, "myid"))
		return string(myID), err
	})
	if err != nil {
		return nil, nil, err
	}
	for _, w := range warnings {
		logger.Warn(w.String())
	}
	node, err := ensemble.Static.Node()
	return ensemble, node, err
}

func zooKeeperStartSyntax() *cli.Jopt {
	return &cli.Jopt{
		About:     "Runs a controller in ZooKeeper's place: weir zookeeper-server, under the name of Apache Kafka's script.",
		TakesArgs: true,
		Options: []cli.Option{
			{Name: "daemon", Help: "in the background, with its log in $LOG_DIR/zookeeper.out (./logs without LOG_DIR)"},
			{Name: "override", Arg: "key=value", Many: true, Help: "set one key of zookeeper.properties; may be repeated"},
		},
		Examples: []string{"config/zookeeper.properties", "-daemon config/zookeeper.properties"},
	}
}

func zooKeeperStartCommand() cli.Command {
	return cli.NewCommand("zookeeper-server-start", "Run a controller in ZooKeeper's place; -daemon in the background", zooKeeperStartSyntax, runZooKeeperStart)
}

func runZooKeeperStart(ctx context.Context, e *cli.Env, g *cli.Given) error {
	if len(g.Args) != 1 {
		return &cli.Failure{Text: fmt.Sprintf("usage: %s [-daemon] zookeeper.properties", e.Name), Code: 1}
	}
	f := serverFlags{overrides: g.Values("override"), logLevel: "info", logFormat: "text"}
	if !g.Has("daemon") {
		return runZooKeeperServer(ctx, f, g.Args)
	}
	if _, _, err := readEnsemble(g.Args[0], f.overrides, slog.New(slog.DiscardHandler)); err != nil {
		return err
	}
	return startDaemon(e, g, "zookeeper-server", "zookeeper.out")
}

package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"weir/internal/common/config"
	"weir/internal/node/broker"
	"weir/internal/ops/cli"
	"weir/internal/ops/container"
	"weir/internal/ops/tool/recoverquorum"
)

func recoverQuorumCommand() *cobra.Command {
	var file string
	var server serverFlags
	var o recoverquorum.Options
	cmd := &cobra.Command{
		Use:   "recover-quorum -c server.properties",
		Short: "Make a surviving controller the only voter, once the majority is lost for good",
		Long: `Makes a stopped controller the only voter of a static or dynamic metadata quorum.
Use it only when a majority of the voters will never return: metadata that this node
has not received is lost.

Stop all nodes and run it on each survivor, brokers too, as the user that runs the node.
It shows the node's last record and the plan. Add --execute on one node only, the one with
the highest epoch, then offset; that saves a copy first. See docs/operate/recovery.md, "Lost quorum".`,
		Example: `  weir recover-quorum -c server.properties
  weir recover-quorum -c server.properties --execute
  weir recover-quorum -c server.properties --from /tmp/copy-of-broker-4 --execute`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if len(args) > 0 {
				return fmt.Errorf("unexpected argument %q: name the node's server.properties with -c", args[0])
			}
			if file == "" && !server.fromEnv {
				return errors.New("--config is missing: the server.properties of the surviving node")
			}
			if file != "" {
				text, err := os.ReadFile(file)
				if err != nil { // readConfig would suggest starting a new node
					return fmt.Errorf("--config: %w", err)
				}
				o.Ensemble = isEnsemble(text)
			}
			if o.Node, err = readSurvivor(server, file, o.Ensemble); err != nil {
				return err
			}
			if o.From != "" {
				if o.From, err = filepath.Abs(o.From); err != nil {
					return err
				}
			}
			o.Yes = isOn(cmd, yesFlag)
			o.Pod = server.fromEnv && os.Getenv(container.PodPropertiesVariable) != ""
			o.FS, o.Endpoints, o.NowMs = openDisk(), broker.ControllerEndpoints(o.Node), time.Now().UnixMilli()
			runAndExit(cmd, func(ctx context.Context, e *cli.Env) error { return recoverquorum.Run(ctx, e, o) })
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVarP(&file, "config", "c", "", "the node's server.properties or zookeeper.properties")
	f.BoolVar(&server.fromEnv, "from-env", false, "read the settings of a container or pod, as weir server --from-env does")
	f.StringArrayVar(&server.overrides, "override", nil, "set one key, as for weir server: key=value (repeatable)")
	f.StringVar(&o.From, "from", "", "take the metadata from this copy of another node's metadata log directory")
	addPlanFlags(cmd, &o.Execute, "run the plan")
	f.BoolVar(&o.Force, "force", false, "continue although something accepts connections at another node's address")
	f.BoolVar(&o.Undo, "undo", false, "restore the backup at once; possible until the recovered node has led")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error { return checkPlanFlags(cmd, "undo") }
	cmd.MarkFlagsMutuallyExclusive("undo", "from")
	return cmd
}

func readSurvivor(f serverFlags, file string, ensemble bool) (*config.Node, error) {
	quiet := slog.New(slog.DiscardHandler) // warnings about unrelated keys are for the server's log
	if !ensemble {
		var args []string
		if file != "" {
			args = []string{file}
		}
		f.check = "settings" // so that no volume is claimed
		_, node, err := readConfig(f, args, quiet)
		return node, err
	}
	_, node, err := readEnsemble(file, f.overrides, quiet)
	if err != nil {
		return nil, err
	}
	return node, absolute(node)
}

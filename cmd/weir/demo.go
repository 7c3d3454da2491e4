package main

import (
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"weir/internal/ops/console"
	"weir/internal/ops/tool/demo"
)

func demoCommand() *cobra.Command {
	o := demo.Options{In: os.Stdin, Out: os.Stdout}
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "A replicated cluster on this machine, to play with: kill a node and watch",
		Long: `Starts a cluster of nodes on 127.0.0.1, each a process of its own, creates a topic
that all of them replicate, writes to it and reads it, and shows each partition's leader.

Type k 2 to kill node 2 (really), s 2 to start it again, q to end. w 2 makes node 2
slow, by pausing it for 200 ms in every 300, until you type w 2 again. The web console,
whose address is shown, draws the cluster live and can also freeze a node. The data
is in a temporary directory, removed at the end, unless --data says otherwise.
Data that is kept can be used by one demo at a time, always with the same --nodes.
Each node serves the schema registry, the first on port 8081 if that is free.`,
		Example: "  weir demo\n  weir demo --nodes 5 --data ./demo-data",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			exe, err := os.Executable()
			if err != nil {
				return err
			}
			o.Exe = exe
			info, err := os.Stdout.Stat()
			o.Screen = err == nil && info.Mode()&os.ModeCharDevice != 0
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP) // the last: its terminal is closed
			defer stop()
			return demo.Run(ctx, o)
		},
	}
	cmd.Flags().IntVar(&o.Nodes, "nodes", 3, "how many nodes")
	cmd.Flags().StringVar(&o.Dir, "data", "", "where the data goes (default: a temporary directory, removed at the end)")
	cmd.Flags().IntVar(&o.Rate, "rate", 1000, "records per second")
	cmd.Flags().BoolVar(&o.Tiered, "tiered", false, "move old segments to remote storage, which is a folder beside the nodes")
	cmd.Flags().StringVar(&o.Console, "console-listen", "", "the console's loopback address (default: "+console.DefaultAddress+", or a free port)")
	return cmd
}

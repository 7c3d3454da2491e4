package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"weir/internal/ops/cli"
	"weir/internal/ops/tool/install"
)

func installCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "install-tools DIR",
		Short: "Give this program the names of Apache Kafka's tools: kafka-topics.sh and so on",
		Long: `Makes links in DIR that lead here: kafka-topics, kafka-topics.sh and so on. Scripts
that call Apache Kafka's tools then call these. What is not Weir's is not touched.`,
		Example: "  weir install-tools ~/.local/bin",
		Args:    oneArg,
		RunE: func(_ *cobra.Command, args []string) error {
			exe, err := os.Executable()
			if err != nil {
				return err
			}
			dir, err := filepath.Abs(args[0])
			if err != nil {
				return err
			}
			var names []string
			for _, c := range tools() {
				// A real ZooKeeper's scripts may live in the same folder, and serve other applications.
				if cli.IsZooKeeperScript(c.Name) && install.IsTaken(dir, exe, c.Name) {
					fmt.Fprintf(os.Stderr, "hint: %s.sh is not Weir's and was left alone; Weir's is weir %s\n", c.Name, c.Name)
					continue
				}
				names = append(names, c.Name)
			}
			made, err := install.Links(dir, exe, names)
			var taken *install.Taken
			if errors.As(err, &taken) {
				return fmt.Errorf("%w\nhint: choose another folder and put it in front in PATH", err)
			}
			if err != nil {
				return err
			}
			fmt.Printf("%s: %d tools by two names each, %d new links to %s\n", dir, len(names), made, exe)
			if !install.OnPath(dir) {
				fmt.Printf("That folder is not in PATH yet: export PATH=%s:$PATH\n", dir)
			}
			return nil
		},
	}
}

package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestCheckArguments(t *testing.T) {
	for _, c := range [][2]string{
		{"server –from-env", `misuse: "–from-env" has a typographic dash (U+2013)`},
		{"server —override=ssl.key.password=secret", `misuse: "—override" has a typographic dash (U+2014)`},
		{"decommission 3 –-execute", `misuse: "–-execute" has a typographic dash`},
		{"rebalance execute", `misuse: unknown command "execute"`},
	} {
		root := &cobra.Command{Use: "weir", SilenceUsage: true, SilenceErrors: true}
		root.AddCommand(serverCommand(), rebalanceCommand(), decommissionCommand())
		for _, cmd := range root.Commands() {
			cmd.Run, cmd.RunE = func(*cobra.Command, []string) {}, nil
		}
		root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return fmt.Errorf("misuse: %w", err) })
		checkArguments(root)
		root.SetArgs(strings.Fields(c[0]))
		if err := root.Execute(); err == nil || !strings.HasPrefix(err.Error(), c[1]) {
			t.Errorf("%s: %v, want %s", c[0], err, c[1])
		}
	}
}

func TestWordsAfterTwoDashesAreNoFlags(t *testing.T) {
	var got []string
	root := &cobra.Command{Use: "weir"}
	root.AddCommand(&cobra.Command{Use: "produce", Args: arguments(1, 2), Run: func(_ *cobra.Command, args []string) { got = args }})
	checkArguments(root)
	root.SetArgs([]string{"produce", "--", "t", "–x"})
	if err := root.Execute(); err != nil || strings.Join(got, " ") != "t –x" {
		t.Errorf("the arguments are %q (%v)", got, err)
	}
}

func TestDrainFlagsNeedABroker(t *testing.T) {
	for flag, isRefused := range map[string]bool{"--undo": true, "-y": true, "--dry-run": true, "-ojson": false} {
		cmd := drainCommand()
		if err := cmd.ParseFlags([]string{flag}); err != nil {
			t.Fatal(err)
		}
		if err := cmd.Args(cmd, nil); (err != nil) != isRefused {
			t.Errorf("%s alone: %v", flag, err)
		}
		if err := cmd.Args(cmd, []string{"3"}); err != nil {
			t.Errorf("%s with a broker: %v", flag, err)
		}
	}
}

package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"weir/internal/common/base/textfile"
)

// checkArguments makes the commands below parent name a flag that was pasted with a typographic dash, and treat a wrong
// argument like a wrong flag, which some commands give an exit code of its own. Apache Kafka's tools parse their own arguments.
func checkArguments(parent *cobra.Command) {
	for _, c := range parent.Commands() {
		checkArguments(c)
		validate := c.Args
		if c.DisableFlagParsing || validate == nil {
			continue
		}
		c.Args = func(cmd *cobra.Command, args []string) error {
			maybeFlags := args
			if end := cmd.ArgsLenAtDash(); end >= 0 {
				maybeFlags = args[:end]
			}
			err := findPastedFlag(maybeFlags)
			if err == nil {
				err = validate(cmd, args)
			}
			if err != nil {
				return cmd.FlagErrorFunc()(cmd, err)
			}
			return nil
		}
	}
}

func findPastedFlag(args []string) error {
	for _, arg := range args {
		flag, _, _ := strings.Cut(arg, "=") // the value may be a password
		found := textfile.Lookalike(flag)
		if found == "" || !strings.HasPrefix(strings.TrimSpace(textfile.Plain(flag)), "-") {
			continue
		}
		if _, err := os.Stat(arg); err != nil { // a file may have such a name
			return fmt.Errorf("%q has %s; type the flag again with ASCII characters, or put -- before it if it is no flag", flag, found)
		}
	}
	return nil
}

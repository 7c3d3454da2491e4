package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weir/internal/ops/cli"
)

// commandGroup is a group of commands in `weir --help`.
type commandGroup struct {
	title     string
	commands  []string
	namesOnly bool
}

// commandGroups go from what a newcomer needs to what is rarely needed.
func commandGroups() []commandGroup {
	return []commandGroup{
		{title: "Everyday work", commands: []string{
			"produce", "consume", "topic", "group", "schema", "user", "acl", "quota", "cluster",
			"apply", "export", "profile",
		}},
		{title: "Run and operate a cluster", commands: []string{
			"server", "demo", "sandbox", "console", "doctor", "top", "safe-to-stop", "drain", "rebalance",
			"decommission", "move",
		}},
		{title: "Copy and recover", commands: []string{"copy", "backup", "restore", "mirror", "recover-quorum"}},
		{title: "Other commands", namesOnly: true, commands: []string{
			"adopt", "plan", "install-tools", "completion", "man-pages", "helm-hook", "zookeeper-server", "version",
			"help",
		}},
		{title: "Apache Kafka's tools, with their usual flags", namesOnly: true, commands: listToolNames()},
	}
}

func listToolNames() []string {
	var names []string
	for _, tool := range tools() {
		if tool.Name != "cluster" { // it is among Weir's own commands
			names = append(names, tool.Name)
		}
	}
	slices.Sort(names)
	return names
}

func helpCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "help [COMMAND...]",
		Short: "Print the help of a command",
		ValidArgsFunction: func(cmd *cobra.Command, args []string, word string) (names []string, _ cobra.ShellCompDirective) {
			if parent, rest, err := cmd.Root().Find(args); err == nil && len(rest) == 0 {
				for _, c := range visibleCommands(parent) {
					if strings.HasPrefix(c.Name(), word) {
						names = append(names, c.Name()+"\t"+c.Short)
					}
				}
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			found, rest, err := cmd.Root().Find(args)
			if err != nil {
				return err
			}
			page := pageOf(found)
			if len(rest) > 0 && !found.HasParent() {
				cmd.PrintErrf("hint: there is no command %q\n", rest[0])
			}
			for _, sub := range page.Commands { // those of Apache Kafka's tools are not cobra's
				if len(rest) > 0 && sub.Name == page.Name+" "+rest[0] {
					page = sub
				}
			}
			page.WriteHelp(cmd.OutOrStdout())
			return nil
		},
	}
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
	if words := cmd.Flags().Args(); cmd.Annotations[onlyCommands] != "" && len(words) > 0 {
		return unknownCommand(cmd, words[0]) // the flag may be right for the command that was meant
	}
	if missing, ok := errors.AsType[*pflag.NotExistError](err); ok {
		if reason := explainMissingFlag(cmd, missing.GetSpecifiedName()); reason != "" {
			return fmt.Errorf("%w\nhint: %s", err, reason)
		}
	}
	name, ok := unknownLongFlag(err)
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
	if (name == "topic" || name == "group") && strings.Contains(cmd.Use, " "+strings.ToUpper(name)) {
		hint = "the " + name + " needs no flag: " + cmd.UseLine()
	}
	return fmt.Errorf("%w\nhint: %s", err, hint)
}

func unknownLongFlag(err error) (string, bool) {
	if missing, ok := errors.AsType[*pflag.NotExistError](err); ok && missing.GetSpecifiedShortnames() == "" {
		return missing.GetSpecifiedName(), true
	}
	return "", false
}

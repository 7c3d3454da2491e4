package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"weir/internal/common/base/spelling"
	"weir/internal/ops/cli"
)

// onlyCommands is the annotation of a command that does nothing without a sub-command.
const onlyCommands = "only-commands"

// refuseUnknownCommands makes a mistyped command an error at every level. By itself cobra shows the help and exits with 0.
func refuseUnknownCommands(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		refuseUnknownCommands(sub)
	}
	if cmd.Runnable() || !cmd.HasSubCommands() {
		return
	}
	cmd.Annotations = map[string]string{onlyCommands: "true"}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		return unknownCommand(cmd, args[0])
	}
}

func unknownCommand(parent *cobra.Command, word string) error {
	hint := parent.CommandPath() + " --help lists the commands"
	if meant := suggestCommands(parent, word); len(meant) > 0 {
		hint = "did you mean " + strings.Join(meant, " or ") + "?"
	}
	return &cli.Failure{Text: fmt.Sprintf("unknown command %q for %q", cli.HideSecret(word), parent.CommandPath()), Hint: hint, Code: 1}
}

// synonyms are other programs' words for our commands.
var synonyms = map[string]string{
	"producer": "produce", "write": "produce", "send": "produce", "consumer": "consume", "read": "consume", "tail": "consume",
	"start": "server", "broker": "server", "stop": "server-stop", "ui": "console", "status": "doctor", "health": "doctor",
	"context": "profile", "login": "profile", "lag": "group", "man": "man-pages",
	"grant": "allow", "revoke": "delete", "passwd": "set-password",
	"ls": "list", "rm": "delete", "remove": "delete", "add": "create", "show": "describe", "describe": "show",
}

// suggestCommands returns the commands that match a word by the first rule that any matches.
func suggestCommands(parent *cobra.Command, word string) []string {
	word = strings.ToLower(word)
	if tool, ok := cli.ToolName(word); ok {
		word = tool
	}
	var children, grandchildren []*cobra.Command
	for _, c := range visibleCommands(parent) {
		children, grandchildren = append(children, c), append(grandchildren, visibleCommands(c)...)
	}
	same := func(name string) bool { return name == word || name == synonyms[word] }
	for _, rule := range []struct {
		among   []*cobra.Command
		matches func(name string) bool
	}{
		{children, same},
		{grandchildren, same},
		{children, func(name string) bool { return spelling.IsWithin(word, name, 1) }},
		{children, func(name string) bool { return len(word) > 3 && spelling.IsWithin(word, name, 2) }},
		{children, func(name string) bool { return len(word) > 2 && strings.Contains(name, word) }},
	} {
		var paths []string
		for _, c := range rule.among {
			if rule.matches(c.Name()) || slices.ContainsFunc(c.Aliases, same) {
				paths = append(paths, c.CommandPath())
			}
		}
		if paths != nil {
			return paths
		}
	}
	return nil
}

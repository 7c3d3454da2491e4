package main

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"weir/internal/ops/cli"
)

var rewrite = flag.Bool("rewrite", false, "update docs/reference/commands.md")

const referenceIntro = `# Command reference

<!-- Generated from the commands' help by "go generate ./cmd/weir". -->

This page has the ~--help~ text of every command. [The command line](../use/command-line.md) is the introduction.
A command with a script name can also be called by that name, with or without ~.sh~, after ~weir install-tools~.
The column ~--output~ marks the commands that can print JSON, YAML or a table.
`

func TestCommandReference(t *testing.T) {
	const file = "../../docs/reference/commands.md"
	var index, details strings.Builder
	root := rootCommand()
	for _, group := range commandGroups() {
		fmt.Fprintf(&index, "\n**%s**\n\n| command | purpose | script name | `--output` |\n|---|---|---|---|\n",
			group.title)
		for _, name := range group.commands {
			cmd, _, err := root.Find([]string{name})
			if err != nil || cmd == root {
				t.Fatalf("commandGroups has %s, which is no command (%v)", name, err)
			}
			help, script, output := commandHelp(pageOf(cmd)), "", ""
			if _, ok := findTool(name); ok {
				script = "`" + cli.ProgramName(name) + "`"
			}
			if regexp.MustCompile(`(?m)^ +(-\w, )?--output[ ,]`).MatchString(help) {
				output = "yes"
			}
			fmt.Fprintf(&index, "| [%s](#weir-%s) | %s | %s | %s |\n", name, strings.ToLower(name), cmd.Short, script, output)
			fmt.Fprintf(&details, "\n## weir %s\n\n```text\n%s\n```\n", name, help)
		}
	}
	want := strings.ReplaceAll(referenceIntro, "~", "`") + index.String() + details.String()
	if *rewrite {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("docs/reference/commands.md is out of date; run go generate ./cmd/weir (%v)", err)
	}
	for _, cmd := range root.Commands() {
		if !cmd.Hidden && !strings.Contains(want, "\n## weir "+cmd.Name()+"\n") {
			t.Errorf("%s is in no group of commandGroups, so the reference lacks it", cmd.Name())
		}
	}
}

// commandHelp returns the help of a command, followed by that of each sub-command.
func commandHelp(page cli.Page) string {
	var out strings.Builder
	page.WriteHelp(&out)
	for _, sub := range page.Commands {
		out.WriteString("\n" + commandHelp(sub) + "\n")
	}
	return strings.TrimSpace(out.String())
}

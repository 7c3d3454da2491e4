package main

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/internal/cli"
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
		fmt.Fprintf(&index, "\n**%s**\n\n| command | purpose | script name | `--output` |\n|---|---|---|---|\n", strings.TrimSuffix(group.title, ":"))
		for _, name := range group.commands {
			if name == "help" {
				continue // cobra adds it when it runs
			}
			cmd, _, err := root.Find([]string{name})
			if err != nil {
				t.Fatal(err)
			}
			help, script, output := commandHelp(t, name), "", ""
			if _, ok := findTool(name); ok {
				script = "`" + cli.ProgramName(name) + "`"
			}
			if regexp.MustCompile(`(?m)^ +(-\w, )?--output[ ,]`).MatchString(help) {
				output = "yes"
			}
			fmt.Fprintf(&index, "| [%s](#weir-%s) | %s | %s | %s |\n", name, name, cmd.Short, script, output)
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

func findTool(name string) (cli.Command, bool) {
	i := slices.IndexFunc(tools(), func(c cli.Command) bool { return c.Name == name })
	if i < 0 {
		return cli.Command{}, false
	}
	return tools()[i], true
}

// commandHelp returns what `weir NAME --help` prints, followed by the help of each sub-command that it lists.
func commandHelp(t *testing.T, name string) string {
	var out strings.Builder
	root := rootCommand()
	root.SetOut(&out)
	root.SetArgs([]string{"help", name})
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}
	cmd, _, err := root.Find([]string{name})
	if err != nil {
		t.Fatal(err)
	}
	for _, sub := range cmd.Commands() {
		out.WriteString("\n" + sub.UsageString())
	}
	if tool, ok := findTool(name); ok {
		list := regexp.MustCompile(`(?s)\ncommands:\n.*?\n\n`).FindString(out.String())
		var required []string // a sub-command is parsed only after the tool's required flags
		if usage, _, _ := strings.Cut(out.String(), "\n"); strings.Contains(usage, "--bootstrap-server") {
			required = []string{"--bootstrap-server", "unused.invalid:9092"}
		}
		for _, sub := range regexp.MustCompile(`(?m)^  (\S+)`).FindAllStringSubmatch(list, -1) {
			out.WriteString("\n")
			env := cli.System("weir "+name, "")
			env.Stdout = &out
			if code := cli.Main(t.Context(), env, tool, slices.Concat(required, []string{sub[1], "--help"})); code != 0 {
				t.Errorf("weir %s %s --help exits with %d", name, sub[1], code)
			}
		}
	}
	return strings.TrimSpace(out.String())
}

package main

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weir/internal/ops/cli"
)

func findTool(name string) (cli.Command, bool) {
	all := tools()
	if i := slices.IndexFunc(all, func(c cli.Command) bool { return c.Name == name }); i >= 0 {
		return all[i], true
	}
	return cli.Command{}, false
}

func visibleCommands(parent *cobra.Command) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(parent.Commands()), func(c *cobra.Command) bool { return c.Hidden })
}

// pageOf describes a command of either kind. The root's page lists the commands but does not contain their pages.
func pageOf(cmd *cobra.Command) cli.Page {
	var page cli.Page
	if tool, ok := findTool(cmd.Name()); ok && cmd.Parent() == cmd.Root() {
		page = tool.Syntax.Page(cmd.CommandPath())
		if cmd.Long != "" { // it has short commands too
			own := cobraPage(cmd)
			page.About, page.Examples = own.About, append(own.Examples, page.Examples...)
		}
	} else {
		page = cobraPage(cmd)
	}
	if !cmd.HasParent() {
		page.Lists = append(groupLists(cmd), page.Lists...)
		return page
	}
	for _, sub := range visibleCommands(cmd) {
		page.AddCommand(sub.Name(), sub.Short, pageOf(sub))
	}
	return page
}

func cobraPage(cmd *cobra.Command) cli.Page {
	cmd.InitDefaultHelpFlag()
	cmd.InitDefaultVersionFlag()
	page := cli.Page{Name: cmd.CommandPath(), About: cmp.Or(cmd.Long, cmd.Short+".")}
	if cmd.Runnable() && cmd.Annotations[onlyCommands] == "" {
		page.Usage = append(page.Usage, cmd.UseLine())
	}
	if cmd.HasSubCommands() {
		page.Usage = append(page.Usage, cmd.CommandPath()+" COMMAND [flags]")
	}
	if len(cmd.Aliases) > 0 {
		page.About += "\n\nIt is also called " + strings.Join(cmd.Aliases, " or ") + "."
	}
	for line := range strings.Lines(cmd.Example) {
		page.Examples = append(page.Examples, strings.TrimPrefix(strings.TrimSuffix(line, "\n"), "  "))
	}
	var flags []cli.Entry
	add := func(f *pflag.Flag) {
		if !f.Hidden {
			flags = append(flags, flagEntry(f))
		}
	}
	cmd.LocalFlags().VisitAll(add)
	cmd.InheritedFlags().VisitAll(add)
	page.Lists = []cli.List{cli.FlagList(flags)}
	return page
}

func flagEntry(f *pflag.Flag) cli.Entry {
	arg, help := pflag.UnquoteUsage(f)
	switch {
	case f.Annotations[cobra.FlagSetByCobraAnnotation] != nil:
		help = map[string]string{"help": cli.HelpHelp, "version": cli.VersionHelp}[f.Name]
	case !slices.Contains([]string{"", "0", "0s", "0B", "0%", "false", "[]"}, f.DefValue):
		help += " (default: " + f.DefValue + ")"
	}
	if strings.HasPrefix(arg, "string") {
		arg = cmp.Or(map[string]string{cli.BootstrapFlag: "host:port,…", cli.ControllerFlag: "host:port,…", cli.ProfileFlag: "name", "output": "format"}[f.Name], "value")
	}
	return cli.FlagEntry(f.Name, f.Shorthand, arg, help)
}

// groupLists returns the root's commands in their groups.
func groupLists(root *cobra.Command) []cli.List {
	var lists []cli.List
	for _, group := range commandGroups() {
		list := cli.List{Title: group.title, NamesOnly: group.namesOnly}
		for _, name := range group.commands {
			if cmd, _, err := root.Find([]string{name}); err == nil {
				list.Entries = append(list.Entries, cli.Entry{Term: name, Text: cmd.Short})
			}
		}
		lists = append(lists, list)
	}
	return lists
}

func manPagesCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "man-pages DIR",
		Short:   "Write the man pages of all commands into a directory",
		Example: "  weir man-pages ~/.local/share/man/man1",
		Args:    oneArg,
		RunE:    func(cmd *cobra.Command, args []string) error { return writeManPages(cmd.Root(), args[0]) },
	}
}

func writeManPages(root *cobra.Command, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	write := func(cmd *cobra.Command, seeAlso ...string) error {
		page := pageOf(cmd)
		return os.WriteFile(filepath.Join(dir, cli.ManName(page.Name)+".1"), []byte(page.Man(cmd.Short, seeAlso)), 0o644)
	}
	var names []string
	for _, cmd := range visibleCommands(root) {
		if cmd.Name() == "help" {
			continue
		}
		if err := write(cmd, root.Name()); err != nil {
			return err
		}
		names = append(names, cli.ManName(cmd.CommandPath()))
	}
	return write(root, names...)
}

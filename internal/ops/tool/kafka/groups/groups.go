// Package groups is the command kafka-groups: a list of groups of every type.
package groups

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/groupcli"
)

func flags() *cli.Jopt {
	return &cli.Jopt{
		About: "Lists groups of every type.",
		Options: []cli.Option{
			{Name: "bootstrap-server", Arg: "host:port,…", Required: true, Help: "brokers to connect to"},
			{Name: "command-config", Arg: "file", Help: "settings of the client, for example for TLS and SASL"},
			{Name: "list", Help: "list the groups"},
			{Name: "group-type", Arg: "type", Help: "only those of a type: classic, consumer, share or streams"},
			{Name: "protocol", Arg: "protocol", Help: "only those whose members speak this protocol, for example connect"},
			{Name: "consumer", Help: "only groups of consumers, whichever way they are coordinated"},
			{Name: "share", Help: "only share groups"},
			{Name: "streams", Help: "only streams groups"},
			cli.OutputOption,
		},
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 --list",
			"--bootstrap-server 127.0.0.1:9092 --list --protocol connect",
		},
	}
}

// Command is kafka-groups.
func Command() cli.Command {
	return cli.NewCommand("groups", "List groups of every type", flags, run)
}

// types are those that there are, in the protocol's words.
var types = []string{"classic", "consumer", "share", "streams"}

func run(ctx context.Context, e *cli.Env, g *cli.Given) error {
	if !g.Has("list") {
		return cli.Failf("Command must include exactly one action: --list")
	}
	for _, rule := range [][]string{{"consumer", "share", "streams", "group-type", "protocol"}, {"share", "consumer", "streams", "group-type", "protocol"}, {"streams", "consumer", "share", "group-type", "protocol"}} {
		if err := g.Alone(rule[0], rule[1:]...); err != nil {
			return err
		}
	}
	f := group.Filter{}
	switch {
	case g.Has("group-type"):
		f.Types = []string{strings.ToLower(g.Value("group-type"))}
		if !slices.Contains(types, f.Types[0]) {
			return cli.Failf("--group-type must be a valid group type.")
		}
	case g.Has("consumer"):
		f = group.Filter{Types: []string{"classic", "consumer"}, Protocols: []string{"", "consumer"}}
	case g.Has("share"), g.Has("streams"):
		f.Types = g.Given("share", "streams")
	}
	if g.Has("protocol") {
		f.Protocols = []string{g.Value("protocol")}
	}
	c, err := groupcli.Connect(e, g)
	if err != nil {
		return err
	}
	defer c.Close()
	all, incomplete := group.List(ctx, c, f)
	if len(all) == 0 && incomplete != nil {
		return incomplete
	}
	if g.Output != "" {
		t := cli.Table{Columns: []string{"group", "type", "protocol", "state"}}
		for _, l := range all {
			t.Add(l.ID, l.Type, l.Protocol, l.State)
		}
		return cmp.Or(e.Show(g.Output, t), incomplete)
	}
	width := 20
	for _, l := range all {
		width = max(width, len(escape.Text(l.ID)))
	}
	e.Printf("%-*s %-20s %-20s\n", width, "GROUP", "TYPE", "PROTOCOL")
	for _, l := range all {
		e.Printf("%-*s %-20s %-20s \n", width, l.ID, group.Title(l.Type), l.Protocol)
	}
	return incomplete
}

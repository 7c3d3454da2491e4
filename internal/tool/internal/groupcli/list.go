package groupcli

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"weir/internal/admin/client"
	"weir/internal/admin/group"
	"weir/internal/cli"
)

// Connect connects a tool with the flags --bootstrap-server, --command-config and --timeout.
func Connect(e *cli.Env, g *cli.Given) (*client.Client, error) {
	ms, err := g.Long("timeout", 0)
	if err != nil {
		return nil, err
	}
	if ms > 0 {
		return client.ConnectWith(e, g, "default.api.timeout.ms="+strconv.FormatInt(min(ms, math.MaxInt32), 10))
	}
	return client.ConnectWith(e, g)
}

// Choices reads a list of what --state or --type wants, in any case.
func Choices(what, list string, valid []string) ([]string, error) {
	var out []string
	for _, item := range cli.Items(list) {
		item = strings.TrimSpace(item)
		if !slices.ContainsFunc(valid, func(v string) bool { return strings.EqualFold(v, item) }) {
			return nil, cli.Misusef("Invalid %s list '%s'. Valid %s are: %s", what, list, strings.TrimSuffix(what, "s")+"s", strings.Join(valid, ", "))
		}
		out = append(out, item)
	}
	return out, nil
}

// PrintStates prints the list of a kind of groups: names, with --state also their states.
func PrintStates(e *cli.Env, g *cli.Given, all []group.Listed) error {
	t := cli.Table{Columns: []string{"group", "state"}}
	var rows [][]string
	for _, l := range all {
		t.Add(l.ID, l.State)
		rows = append(rows, []string{l.ID, l.State})
	}
	switch {
	case g.Output != "":
		return e.Show(g.Output, t)
	case g.Has("state"):
		Print(e, []Column{{Title: "GROUP", Width: 15}, {Title: "STATE", Width: 0}}, rows)
	default:
		for _, l := range all {
			e.Println(l.ID)
		}
	}
	return nil
}

// Package clientmetrics is the command kafka-client-metrics: which metrics clients send to the brokers.
package clientmetrics

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/escape"
	"weir/internal/common/base/rng"
	"weir/internal/common/protocol/uuid"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func syntax() *cli.Jopt {
	return &cli.Jopt{
		About:   "Shows and changes subscriptions: which metrics clients send to the brokers, and how often.",
		Changes: []string{"alter", "delete"},
		Options: cli.WithConnection([]cli.Option{
			{Name: "list", Help: "print the names of subscriptions"},
			{Name: "describe", Help: "print subscriptions"},
			{Name: "alter", Help: "create or change a subscription"},
			{Name: "delete", Help: "delete a subscription"},
			{Name: "name", Arg: "name", Help: "the subscription; by default --describe prints all"},
			{Name: "generate-name", Help: "for --alter: a new subscription with a generated name"},
			{Name: "interval", Arg: "ms", Help: "how often clients send; empty for the default"},
			{Name: "metrics", Arg: "prefix,…", Many: true, Help: "beginnings of the names of metrics; empty for none, * for all"},
			{Name: "match", Arg: "label=pattern,…", Many: true, Help: "which clients, by client_id, client_instance_id, client_software_name, client_software_version, client_source_address or client_source_port; empty for all"},
			cli.OutputOption,
		}),
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 --alter --name producers --metrics org.apache.kafka.producer. --interval 60000",
			"--bootstrap-server 127.0.0.1:9092 --describe",
		},
	}
}

// Command is kafka-client-metrics.
func Command() cli.Command {
	return cli.NewCommand("client-metrics", "Show and change which metrics clients send", syntax, run)
}

func run(ctx context.Context, e *cli.Env, g *cli.Given) error {
	if err := check(g); err != nil {
		return err
	}
	c, err := client.ConnectWith(e, g)
	if err != nil {
		return err
	}
	defer c.Close()
	return cli.WrapStdout("Error while executing client metrics command : ", execute(ctx, e, g, c), 1)
}

// settings are the flags that change a subscription, with the names of what they set.
var settings = []struct{ flag, name string }{{"interval", "interval.ms"}, {"match", "match"}, {"metrics", "metrics"}}

func check(g *cli.Given) error {
	actions := g.Given("alter", "delete", "describe", "list")
	switch {
	case !g.Has("bootstrap-server"):
		return cli.Failf("--bootstrap-server must be specified.")
	case len(actions) != 1:
		return cli.Failf("Command must include exactly one action: --alter, --delete, --describe or --list.")
	}
	for _, a := range []string{"list", "describe", "delete"} {
		if err := g.Alone(a, "generate-name", "interval", "match", "metrics"); err != nil {
			return err
		}
	}
	if err := g.Alone("list", "name"); err != nil {
		return err
	}
	switch {
	case g.Has("alter") && len(g.Given("name", "generate-name")) != 1:
		return cli.Failf("One of --name or --generate-name must be specified with --alter.")
	case g.Has("delete") && !g.Has("name"):
		return cli.Failf("A client metrics resource name must be specified with --delete.")
	}
	if text := g.Value("interval"); text != "" {
		if _, err := strconv.ParseInt(text, 10, 32); err != nil {
			return cli.Failf("Invalid interval value. Enter an integer, or leave empty to reset.")
		}
	}
	return nil
}

func execute(ctx context.Context, e *cli.Env, g *cli.Given, c *client.Client) error {
	name := g.Value("name")
	switch {
	case g.Has("alter"):
		return alter(ctx, e, g, c, name)
	case g.Has("delete"):
		return remove(ctx, e, c, name)
	}
	names, err := c.ListConfigured(ctx, kmsg.ConfigResourceTypeClientMetrics)
	if err != nil {
		return err
	}
	if g.Has("list") {
		t := cli.Table{Columns: []string{"name"}}
		for _, n := range names {
			t.Add(n)
		}
		if g.Output != "" {
			return e.Show(g.Output, t)
		}
		e.Println(escape.Join(names))
		return nil
	}
	if g.Has("name") {
		if !slices.Contains(names, name) {
			e.Problemf("The client metric resource %s doesn't exist and doesn't have dynamic config.\n", name)
			return describe(ctx, e, g, c, nil)
		}
		names = []string{name}
	}
	return describe(ctx, e, g, c, names)
}

func describe(ctx context.Context, e *cli.Env, g *cli.Given, c *client.Client, names []string) error {
	t := cli.Table{Columns: []string{"name", "interval.ms", "match", "metrics"}}
	all, err := admin.CallEach(names, func(name string) (map[string]string, error) {
		answers, err := c.Configs(ctx, false, client.Resource{Type: kmsg.ConfigResourceTypeClientMetrics, Name: name})
		if err != nil {
			return nil, err
		}
		return client.ValuesOf(answers[0]), nil
	})
	if err != nil {
		return err
	}
	for i, name := range names {
		values := all[i]
		t.Add(name, values["interval.ms"], values["match"], values["metrics"])
		if g.Output != "" {
			continue
		}
		e.Printf("Client metrics configs for %s are:\n", name)
		for _, s := range settings {
			e.Printf("  %s=%s\n", s.name, values[s.name])
		}
	}
	if g.Output != "" {
		return e.Show(g.Output, t)
	}
	return nil
}

func alter(ctx context.Context, e *cli.Env, g *cli.Given, c *client.Client, name string) error {
	if g.Has("generate-name") {
		name = uuid.Random(rng.System()).String()
	}
	var changes []kmsg.IncrementalAlterConfigsRequestResourceConfig
	for _, s := range settings {
		switch value := strings.Join(g.Values(s.flag), ","); {
		case !g.Has(s.flag):
		case value == "":
			changes = append(changes, client.Unset(s.name))
		default:
			changes = append(changes, client.Set(s.name, value))
		}
	}
	if err := c.Alter(ctx, client.Resource{Type: kmsg.ConfigResourceTypeClientMetrics, Name: name}, changes...); err != nil {
		return err
	}
	e.Noticef("Altered client metrics config for %s.\n", name)
	return nil
}

func remove(ctx context.Context, e *cli.Env, c *client.Client, name string) error {
	var changes []kmsg.IncrementalAlterConfigsRequestResourceConfig
	for _, s := range settings {
		changes = append(changes, client.Unset(s.name))
	}
	if err := c.Alter(ctx, client.Resource{Type: kmsg.ConfigResourceTypeClientMetrics, Name: name}, changes...); err != nil {
		return err
	}
	e.Noticef("Deleted client metrics config for %s.\n", name)
	return nil
}

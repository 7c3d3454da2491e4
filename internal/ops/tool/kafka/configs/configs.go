// Package configs is the command kafka-configs: settings of topics, brokers, groups and client metrics, quotas of users,
// clients and addresses, passwords of users, levels of loggers.
//
//	configs.go    the flags, and how a failure is told
//	entities.go   whose settings are meant
//	changes.go    --add-config and --delete-config
//	resources.go  settings of topics, brokers, groups, client metrics and loggers
//	quotas.go     quotas of users, clients and addresses
//	scram.go      passwords of users
package configs

import (
	"context"
	"strings"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func syntax() *cli.Jopt {
	return &cli.Jopt{
		About:   "Shows and changes settings of topics, brokers, groups, users, clients and addresses.",
		Changes: []string{"alter"},
		Options: []cli.Option{
			{Name: "bootstrap-server", Arg: "host:port,…", Help: "brokers to connect to"},
			{Name: "bootstrap-controller", Arg: "host:port,…", Help: "controllers to connect to, when there is no broker"},
			{Name: "command-config", Arg: "file", Help: "settings of the client, for example for TLS and SASL"},
			{Name: "describe", Help: "print settings"},
			{Name: "alter", Help: "change settings"},
			{Name: "all", Help: "with --describe: also those at their defaults"},
			{Name: "add-config", Arg: "name=value,…", Help: "settings to set; values with commas go in square brackets: cleanup.policy=[compact,delete]. weir configs also takes units: 7d, 10GiB"},
			{Name: "add-config-file", Arg: "file", Help: "settings to set, from a file with name=value lines"},
			{Name: "delete-config", Arg: "name,…", Many: true, Help: "settings to put back to their defaults"},
			{Name: "topic", Arg: "name", Help: "a topic"},
			{Name: "broker", Arg: "id", Help: "a broker"},
			{Name: "broker-defaults", Help: "what counts for all brokers without a setting of their own"},
			{Name: "broker-logger", Arg: "id", Help: "the log levels of a broker"},
			{Name: "group", Arg: "id", Help: "a group of consumers"},
			{Name: "client-metrics", Arg: "name", Help: "which metrics clients send"},
			{Name: "user", Arg: "name", Help: "a user: quotas, and passwords for SCRAM"},
			{Name: "user-defaults", Help: "quotas of users without quotas of their own"},
			{Name: "client", Arg: "id", Help: "a client, by its client.id; together with --user, that client of that user"},
			{Name: "client-defaults", Help: "quotas of clients without quotas of their own"},
			{Name: "ip", Arg: "address", Help: "an address that clients come from"},
			{Name: "ip-defaults", Help: "quotas of addresses without quotas of their own"},
			{Name: "entity-type", Arg: "type", Many: true, Suggestions: kinds, Help: "the long way to say whose settings: " + strings.Join(kinds, ", ")},
			{Name: "entity-name", Arg: "name", Many: true, Help: "the name that belongs to --entity-type; by default all are described"},
			{Name: "entity-default", Help: "instead of a name: the defaults"},
			cli.OutputOption,
		},
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 --describe --topic orders",
			"--bootstrap-server 127.0.0.1:9092 --alter --topic orders --add-config retention.ms=86400000",
			"--bootstrap-server 127.0.0.1:9092 --alter --broker-defaults --add-config log.cleaner.threads=2",
			"--bootstrap-server 127.0.0.1:9092 --alter --user alice --add-config producer_byte_rate=1048576",
		},
	}
}

// Command is kafka-configs.
func Command() cli.Command {
	return cli.Command{Name: "configs", About: "Show and change settings of topics, brokers, users, clients and groups", Syntax: syntax(), Run: run}
}

// tool is one call.
type tool struct {
	*cli.Env
	*cli.Given
	*client.Client

	who   []entity // at least one
	add   []setting
	del   []string
	table cli.Table // for --output
}

func run(ctx context.Context, e *cli.Env, args []string) error {
	g, err := syntax().Parse(e, args)
	if err != nil {
		return err
	}
	t := &tool{Env: e, Given: g, table: cli.Table{Columns: []string{"entity", "name", "value", "source", "sensitive"}}}
	if err := t.check(args); err != nil {
		return err
	}
	return cli.Wrap(e.Wording("Error while executing config command with args '"+cli.HideSecrets(args)+"'\n", ""), t.execute(ctx))
}

// check reads everything that the command line says, before anything is asked.
func (t *tool) check(args []string) error {
	if len(t.Given.Given("describe", "alter")) != 1 {
		return cli.Failf("Command must include exactly one action: --describe, --alter")
	}
	if err := t.Alone("describe", "add-config", "delete-config"); err != nil {
		return err
	}
	switch len(t.Given.Given("bootstrap-server", "bootstrap-controller")) {
	case 0:
		return cli.Failf("Either --bootstrap-server or --bootstrap-controller must be specified.")
	case 2:
		return cli.Failf("Only one of --bootstrap-server or --bootstrap-controller can be specified")
	}
	var err error
	if t.who, err = entities(t.Given, args); err != nil {
		return err
	}
	if !t.Has("alter") {
		return nil
	}
	if t.Has("add-config") && t.Has("add-config-file") {
		return cli.Failf("Only one of --add-config or --add-config-file must be specified")
	}
	if len(t.Given.Given("add-config", "add-config-file", "delete-config")) == 0 {
		return cli.Failf("At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter")
	}
	if t.add, err = additions(t.Value("add-config"), t.Has("add-config")); err != nil {
		return err
	}
	t.del = deletions(t.Values("delete-config"))
	return nil
}

func (t *tool) execute(ctx context.Context) error {
	if t.Has("alter") && t.Has("add-config-file") {
		var err error
		if t.add, err = fileAdditions(t.Value("add-config-file")); err != nil {
			return err
		}
	}
	for i, s := range t.add {
		var err error
		if t.add[i].value, err = t.ExpandUnits(s.name, s.value); err != nil {
			return err
		}
	}
	if err := t.checkQuotas(); err != nil {
		return err
	}
	c, err := client.ConnectWith(t.Env, t.Given)
	if err != nil {
		return err
	}
	defer c.Close()
	t.Client = c
	quota := t.who[0].quota()
	switch {
	case t.Has("alter") && quota:
		return t.alterQuota(ctx)
	case t.Has("alter"):
		return t.alterResource(ctx)
	case quota:
		err = t.describeQuotas(ctx)
	default:
		err = t.describeResources(ctx)
	}
	if err != nil || t.Output == "" {
		return err
	}
	return t.Show(t.Output, t.table)
}

// notByController is what Apache Kafka's client says when controllers are given for what only brokers answer.
func (t *tool) notByController() error {
	if !t.Has("bootstrap-controller") {
		return nil
	}
	return &cli.Failure{
		Text: "This Admin API is not yet supported when communicating directly with the controller quorum.",
		Hint: "use --bootstrap-server and a broker", Code: 1,
	}
}

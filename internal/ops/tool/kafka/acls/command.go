// Package acls is the command kafka-acls: who may do what.
//
//	command.go    flags, and which of them go together
//	rules.go      the rules that a command line means, resource by resource
//	names.go      operations and resources by their names
//	mistakes.go   hints about rules that match no request
//	requests.go   list, add and remove
package acls

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func flags() *cli.Jopt {
	return &cli.Jopt{
		About:   "Lists, adds and removes access control lists (ACLs) of topics, groups and the cluster.",
		Changes: []string{"add", "remove"},
		Options: []cli.Option{
			{Name: "bootstrap-server", Arg: "host:port,…", Help: "brokers to connect to"},
			{Name: "bootstrap-controller", Arg: "host:port,…", Help: "controllers to connect to, instead of brokers"},
			{Name: "command-config", Arg: "file", Optional: true, Help: "settings of the client, for example for TLS and SASL"},
			{Name: "list", Help: "show what holds for the given resources, or for all"},
			{Name: "add", Help: "add rules"},
			{Name: "remove", Help: "remove rules, after a question"},
			{Name: "topic", Arg: "name", Many: true, Help: "a topic, '*' for all; may be given several times"},
			{Name: "cluster", Help: "the cluster as a whole"},
			{Name: "group", Arg: "name", Many: true, Help: "a group, '*' for all"},
			{Name: "transactional-id", Arg: "id", Many: true, Help: "a transactional id, '*' for all"},
			{Name: "delegation-token", Arg: "id", Many: true, Help: "a delegation token, '*' for all"},
			{Name: "user-principal", Arg: "User:name", Many: true, Help: "a user as a resource: whose tokens may be created or described"},
			{Name: "resource-pattern-type", Arg: "type", Help: "literal (the default) or prefixed: names are beginnings of names. To list and remove also any: both, and match: whatever concerns the name"},
			{Name: "allow-principal", Arg: "User:name", Many: true, Help: "a principal to allow"},
			{Name: "deny-principal", Arg: "User:name", Many: true, Help: "a principal to deny; deny takes precedence over allow"},
			{Name: "allow-host", Arg: "address", Many: true, Help: "only from this address; all without this flag"},
			{Name: "deny-host", Arg: "address", Many: true, Help: "not from this address"},
			{Name: "principal", Arg: "User:name", Optional: true, Many: true, Help: "with --list: only rules for this one"},
			{Name: "operation", Arg: "name", Many: true, Help: "what: Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs, ClusterAction, IdempotentWrite, CreateTokens, DescribeTokens, TwoPhaseCommit, or All, the default"},
			{Name: "producer", Help: "all that a producer needs for --topic, and --transactional-id if given"},
			{Name: "consumer", Help: "all that a consumer needs for --topic and --group"},
			{Name: "idempotent", Help: "with --producer: allow idempotence, which brokers before 2.8 want to have allowed"},
			{Name: "force", Help: "do not prompt for confirmation"},
			cli.OutputOption,
		},
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 --add --allow-principal User:shop --producer --topic orders",
			"--bootstrap-server 127.0.0.1:9092 --add --allow-principal User:stock --consumer --topic orders --group stock",
			"--bootstrap-server 127.0.0.1:9092 --list --topic orders --resource-pattern-type match",
			"--bootstrap-server 127.0.0.1:9092 --remove --allow-principal User:shop --operation Write --topic orders",
		},
	}
}

// Command is kafka-acls.
func Command() cli.Command {
	return cli.NewCommand("acls", "List, add and remove ACLs", flags, run)
}

func run(ctx context.Context, e *cli.Env, g *cli.Given) error {
	if err := check(g); err != nil {
		return err
	}
	return cli.WrapStdout("Error while executing ACL command: ", act(ctx, e, g), 1)
}

func act(ctx context.Context, e *cli.Env, g *cli.Given) error {
	pattern, err := patternType(g)
	if err != nil {
		return err
	}
	resources := named(g, pattern)
	for _, who := range trimmed(g, "principal") {
		if err := principal(who); err != nil {
			return err
		}
	}
	var rules []resourceACL
	if !g.Has("list") {
		if rules, err = wanted(g, resources); err != nil {
			return err
		}
	}
	c, err := client.ConnectWith(e, g)
	if err != nil {
		return err
	}
	defer c.Close()
	switch {
	case g.Has("list"):
		return list(ctx, e, c, g, resources)
	case g.Has("add"):
		var hints []string
		for _, r := range rules {
			hints = append(hints, likelyMistakes(r)...)
		}
		slices.Sort(hints)
		for _, hint := range slices.Compact(hints) {
			e.Hint("%s", hint)
		}
		return add(ctx, e, c, rules)
	}
	return remove(ctx, e, c, g, rules)
}

// check refuses flags that do not go together.
func check(g *cli.Given) error {
	if !g.Has("bootstrap-server") && !g.Has("bootstrap-controller") {
		return cli.Failf("One of --bootstrap-server or --bootstrap-controller must be specified")
	}
	if g.Has("bootstrap-server") && g.Has("bootstrap-controller") {
		return cli.Failf("Only one of --bootstrap-server or --bootstrap-controller must be specified")
	}
	if len(g.Given("add", "list", "remove")) != 1 {
		return cli.Failf("Command must include exactly one action: --list, --add, --remove. ")
	}
	for _, r := range [][]string{
		{"list", "producer", "consumer", "allow-host", "allow-principal", "deny-host", "deny-principal"},
		{"producer", "operation", "deny-principal", "deny-host"}, {"consumer", "operation", "deny-principal", "deny-host"},
	} {
		if err := g.Alone(r[0], r[1:]...); err != nil {
			return err
		}
	}
	switch {
	case g.Has("producer") && !g.Has("topic"):
		return cli.Failf("With --producer you must specify a --topic")
	case g.Has("idempotent") && !g.Has("producer"):
		return cli.Failf("The --idempotent option is only available if --producer is set")
	case g.Has("consumer") && (!g.Has("topic") || !g.Has("group") || !g.Has("producer") && (g.Has("cluster") || g.Has("transactional-id"))):
		return cli.Failf("With --consumer you must specify a --topic and a --group and no --cluster or --transactional-id option should be specified.")
	}
	return nil
}

// resource is a pattern of names, or a filter for patterns.
type resource struct {
	kind    kmsg.ACLResourceType
	name    string
	pattern kmsg.ACLResourcePatternType
}

func (r resource) String() string {
	return fmt.Sprintf("ResourcePattern(resourceType=%s, name=%s, patternType=%s)", admin.ACLName(admin.ACLResourceTypes, int(r.kind)), r.name, admin.ACLName(admin.ACLPatternTypes, int(r.pattern)))
}

// clusterName is what the cluster is called as a resource.
const clusterName = "kafka-cluster"

// named are the resources on the command line.
func named(g *cli.Given, pattern kmsg.ACLResourcePatternType) []resource {
	var out []resource
	for _, f := range []struct {
		flag string
		kind kmsg.ACLResourceType
	}{
		{"topic", kmsg.ACLResourceTypeTopic}, {"group", kmsg.ACLResourceTypeGroup}, {"transactional-id", kmsg.ACLResourceTypeTransactionalId},
		{"delegation-token", kmsg.ACLResourceTypeDelegationToken}, {"user-principal", kmsg.ACLResourceTypeUser},
	} {
		for _, name := range trimmed(g, f.flag) {
			out = append(out, resource{f.kind, name, pattern})
		}
	}
	if g.Has("cluster") || g.Has("idempotent") {
		out = append(out, resource{kmsg.ACLResourceTypeCluster, clusterName, kmsg.ACLResourcePatternTypeLiteral})
	}
	return out
}

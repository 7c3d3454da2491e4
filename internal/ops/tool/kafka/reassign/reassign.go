// Package reassign is the command kafka-reassign-partitions: moves partitions between brokers and directories.
//
//	reassign.go  the flags, and how a failure is told
//	file.go      the files that say what is to move
//	cluster.go   where everything stands now
//	generate.go  --generate proposes where to move topics
//	execute.go   --execute begins to move
//	review.go    warns of a plan that does not suit the cluster
//	throttle.go  the limits that --throttle sets, and how they are taken away
//	verify.go    --verify tells how far it has come, and waits with --wait
//	cancel.go    --cancel and --list
package reassign

import (
	"context"
	"errors"
	"slices"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func syntax() *cli.Jopt {
	return &cli.Jopt{
		About:   "Moves partitions to other brokers or directories while they are in use, and changes how many replicas they have.",
		Changes: []string{"execute", "cancel", "verify"},
		Options: []cli.Option{
			{Name: "bootstrap-server", Arg: "host:port,…", Help: "brokers to connect to"},
			{Name: "bootstrap-controller", Arg: "host:port,…", Help: "controllers to connect to; for --list and --cancel"},
			{Name: "command-config", Arg: "file", Help: "settings of the client, for example for TLS and SASL"},
			{Name: "generate", Help: "propose how to spread topics over brokers; nothing is changed. With --output json it prints a file for --execute"},
			{Name: "execute", Help: "begin to move what the file says; the old assignments are printed, to go back"},
			{Name: "verify", Help: "show the progress of the file's reassignments; when all are done, remove the throttles"},
			{Name: "cancel", Help: "go back to where the partitions of the file were before"},
			{Name: "list", Help: "print the moves that are under way"},
			{Name: "wait", Help: "with --verify: stay until everything has moved, with progress on a terminal"},
			{Name: "topics-to-move-json-file", Arg: "file", Help: `for --generate: {"topics": [{"topic": "orders"}], "version": 1}`},
			{Name: "broker-list", Arg: "id,…", Help: "for --generate: the brokers to spread over"},
			{Name: "disable-rack-aware", Help: "for --generate: ignore racks"},
			{Name: "reassignment-json-file", Arg: "file", Help: `what is to move where: {"partitions": [{"topic": "orders", "partition": 0, "replicas": [1, 2], "log_dirs": ["any", "/disk2"]}], "version": 1}; log_dirs may be left out`},
			{Name: "throttle", Arg: "bytes", Help: "for --execute: how many bytes a second each broker copies for the moves. --verify takes the limit away in the end"},
			{Name: "replica-alter-log-dirs-throttle", Arg: "bytes", Help: "for --execute: how many bytes a second each broker copies between its own directories"},
			{Name: "timeout", Arg: "ms", Help: "how long to wait for moves between directories to begin; 10000 without"},
			{Name: "additional", Help: "for --execute: although other partitions are moving; also changes the throttle of what is moving"},
			{Name: "disallow-replication-factor-change", Help: "for --execute: refuse a file that changes how many replicas a partition has"},
			{Name: "preserve-throttles", Help: "for --verify and --cancel: leave the throttles as they are"},
			cli.OutputOption,
		},
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 --generate --topics-to-move-json-file topics.json --broker-list 1,2,3,4",
			"--bootstrap-server 127.0.0.1:9092 --execute --reassignment-json-file move.json --throttle 50000000",
			"--bootstrap-server 127.0.0.1:9092 --verify --wait --reassignment-json-file move.json",
		},
	}
}

// Command is kafka-reassign-partitions.
func Command() cli.Command {
	return cli.NewCommand("reassign-partitions", "Move partitions between brokers and directories", syntax, run)
}

// tool is one call.
type tool struct {
	*cli.Env
	*cli.Given
	*client.Client
}

// action is one of the things to do, with the flags that it needs and takes besides.
type action struct {
	name         string
	needs, takes []string
	run          func(*tool, context.Context) error
}

func actions() []action {
	const file, server, controller = "reassignment-json-file", "bootstrap-server", "bootstrap-controller"
	return []action{
		{"generate", []string{"topics-to-move-json-file", "broker-list"}, []string{server, "disable-rack-aware", "output"}, (*tool).generate},
		{"execute", []string{file}, []string{server, "throttle", "replica-alter-log-dirs-throttle", "timeout", "additional", "disallow-replication-factor-change"}, (*tool).execute},
		{"verify", []string{file}, []string{server, "preserve-throttles", "wait", "output"}, (*tool).verify},
		{"cancel", []string{file}, []string{server, controller, "preserve-throttles", "timeout"}, (*tool).cancel},
		{"list", nil, []string{server, controller, "output"}, (*tool).list},
	}
}

func run(ctx context.Context, e *cli.Env, g *cli.Given) error {
	act, err := check(g)
	if err != nil {
		return err
	}
	c, err := client.ConnectWith(e, g)
	if err != nil {
		return failed(err)
	}
	defer c.Close()
	return failed(act.run(&tool{e, g, c}, ctx))
}

// check finds the action, and refuses flags that it does not know.
func check(g *cli.Given) (action, error) {
	var names []string
	var found []action
	for _, a := range actions() {
		if names = append(names, a.name); g.Has(a.name) {
			found = append(found, a)
		}
	}
	if len(found) != 1 {
		return action{}, cli.Failf("Command must include exactly one action: --generate, --execute, --verify, --cancel, --list")
	}
	act := found[0]
	switch len(g.Given("bootstrap-server", "bootstrap-controller")) {
	case 0:
		return act, cli.Failf("Please specify either --bootstrap-server or --bootstrap-controller")
	case 2:
		return act, cli.Failf("Please don't specify both --bootstrap-server and --bootstrap-controller")
	}
	if err := g.Need(act.needs...); err != nil {
		return act, err
	}
	for _, o := range syntax().Options {
		if g.Has(o.Name) && !slices.Contains(slices.Concat(names, act.needs, act.takes, []string{"command-config"}), o.Name) {
			return act, cli.Failf("Option \"[%s]\" can't be used with action \"[%s]\"", o.Name, act.name)
		}
	}
	return act, nil
}

// terse is a failure that the real tool tells without "Error: " before it.
type terse struct{ error }

// failed tells a failure as the real tool does: on standard output, and once more.
func failed(err error) error {
	if err == nil {
		return nil
	}
	var said terse
	if errors.As(err, &said) {
		return cli.Failf("%v", err)
	}
	return cli.WrapStdout("Error: ", err, 1)
}

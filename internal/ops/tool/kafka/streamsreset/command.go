// Package streamsreset is the command kafka-streams-application-reset: a Kafka Streams application begins anew. Its input is
// read again, and the topics that it made for itself are deleted.
//
//	command.go   flags, and the order of the work
//	offsets.go   where the input is read from
//	topics.go    the application's internal topics
//	owners.go    which of them may be another application's
//	members.go   instances that are still there
package streamsreset

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/groupcli"
	"weir/internal/ops/tool/internal/short"
)

// targets are the ways to say from where input is read.
var targets = []string{"to-offset", "to-datetime", "by-duration", "to-earliest", "to-latest", "from-file", "shift-by"}

func flags() *cli.Jopt {
	return &cli.Jopt{
		About:         "Resets a Kafka Streams application: moves the offsets of its input and deletes its internal topics. Stop all its instances first, and delete their state.dir afterwards.",
		AlwaysChanges: true,
		LocalDefault:  true,
		Options: slices.Concat([]cli.Option{
			{Name: "application-id", Arg: "id", Required: true, Help: "application.id of the application"},
			{Name: "bootstrap-server", Arg: "host:port,…", Help: "brokers to connect to; localhost:9092 without this flag"},
			{Name: "command-config", Arg: "file", Help: "settings of the client, for example for TLS and SASL"},
			{Name: "config-file", Arg: "file", Help: "the old name of --command-config"},
			{Name: "input-topics", Arg: "topic,…", Help: "topics that are read again"},
			{Name: "intermediate-topics", Arg: "topic,…", Help: "topics that the application writes and reads: the old records are skipped. Deprecated"},
			{Name: "internal-topics", Arg: "topic,…", Help: "delete only these of the application's internal topics; --dry-run shows all"},
			{Name: "dry-run", Help: "show what would change"},
			{Name: "force", Help: "throw out instances that are still in the group"},
		}, groupcli.TargetOptions(targets...)),
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 --application-id word-count --input-topics words --dry-run",
			"--bootstrap-server 127.0.0.1:9092 --application-id word-count --input-topics words --to-datetime 2026-01-31T00:00:00.000",
		},
	}
}

// Command is kafka-streams-application-reset.
func Command() cli.Command {
	return cli.NewCommand("streams-application-reset", "Reset a Kafka Streams application", flags, run)
}

func run(ctx context.Context, e *cli.Env, g *cli.Given) error {
	if len(g.Given(targets...)) > 1 {
		if err := groupcli.CheckTargets(g, targets); err != nil {
			return err
		}
	}
	if g.Has("config-file") {
		e.KafkaOnly().Println("Option --config-file has been deprecated and will be removed in a future version. Use --command-config instead.")
	}
	c, err := client.Connect(client.Options{
		Bootstrap: g.Or("bootstrap-server", "localhost:9092"), Config: g.Or("command-config", g.Value("config-file")), Name: e.ClientID(), Env: e,
	})
	if err != nil {
		return err
	}
	defer c.Close()
	return cli.WrapStdout("ERROR: ", work(ctx, e, c, g), 1)
}

// work does everything in the order of Apache Kafka's tool, but looks at all input before it changes anything.
func work(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given) error {
	id := g.Value("application-id")
	target, err := groupcli.ParseTarget(e, g, []string{id}, time.Now())
	if err != nil {
		return err
	}
	target.FromStart = true
	topics, err := existing(ctx, c)
	if err != nil {
		return err
	}
	internal, err := internalTopics(g, id, topics)
	if err != nil {
		return err
	}
	if !g.Has("internal-topics") {
		internal, err = keepOwn(ctx, &short.Session{Env: e, Client: c, DryRun: g.Has("dry-run")}, id, internal)
		if err != nil {
			return err
		}
	}
	if err := admin.CheckDeletion(ctx, c, internal...); err != nil {
		return fmt.Errorf("nothing was reset: %w", err)
	}
	if err := vacate(ctx, e, c, id, g.Has("force") && !g.Has("dry-run")); err != nil {
		return err
	}
	if g.Has("dry-run") {
		e.Println("----Dry run displays the actions which will be performed when running Streams Reset Tool----")
	}
	missing, err := seek(ctx, e, c, g, target, id, topics)
	if err != nil {
		return err
	}
	kind := "inferred"
	if g.Has("internal-topics") {
		kind = "specified"
	}
	e.Printf("Deleting %s internal topics %s\n", kind, list(internal))
	if !g.Has("dry-run") {
		if err := admin.DeleteAllOf(ctx, c, internal); err != nil {
			return err
		}
	}
	e.Println("Done.")
	if missing {
		return cli.Exit(1)
	}
	return nil
}

// vacate refuses an application whose instances are still in its group, or throws them out.
func vacate(ctx context.Context, e *cli.Env, c *client.Client, id string, force bool) error {
	groups, err := group.DescribeConsumers(ctx, c, []string{id})
	if errors.Is(err, kerr.GroupIDNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	members := groups[0].Members
	switch {
	case len(members) == 0:
		return nil
	case force:
		e.Printf("Force deleting all active members in the group: %s\n", id)
		return evict(ctx, c, id, members)
	}
	return fmt.Errorf("Consumer group '%s' is still active and has following members: %s. Make sure to stop all running application instances "+ //nolint:staticcheck // Apache Kafka's words
		"before running the reset tool. You can use option '--force' to remove active members from the group.", id, describe(e, members))
}

package legacy

import (
	"context"
	"slices"
	"strings"

	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

// runRewritten runs a line that had ZooKeeper's address, where some flags had another meaning.
func runRewritten(ctx context.Context, e *cli.Env, c, configs cli.Command, l line) error {
	switch {
	case c.Name == "topics" && l.has("alter") && l.has("topic") && (l.has("config") || l.has("delete-config")):
		return alterTopicConfigs(ctx, e, c, configs, l)
	case c.Name == "topics" && l.has("delete") && l.has("topic"):
		if err := refuseInternalTopics(ctx, e, c, l); err != nil {
			return err
		}
	case c.Name == "consumer-groups" && l.has("delete") && l.has("topic"): // it deleted only that topic's offsets
		l = append(l.without("delete"), newSwitch("delete-offsets"))
	}
	return c.Run(ctx, e, l.args())
}

// listTopics returns the topics that the line's --topic matches.
func listTopics(ctx context.Context, e *cli.Env, topics cli.Command, l line) ([]string, error) {
	var listed strings.Builder
	quiet := *e
	quiet.Stdout = &listed
	err := topics.Run(ctx, &quiet, append(l.only("bootstrap-server", "command-config", "topic"), newSwitch("list")).args())
	return strings.Fields(listed.String()), err
}

// refuseInternalTopics keeps the promise of the old tool, on which runbooks with patterns such as '.*' rely.
func refuseInternalTopics(ctx context.Context, e *cli.Env, topics cli.Command, l line) error {
	names, err := listTopics(ctx, e, topics, l)
	if err != nil {
		return err
	}
	for _, name := range names {
		if admin.InternalContent(name) != "" {
			return &cli.Failure{
				Text: "Topic " + name + " is a kafka internal topic and is not allowed to be marked for deletion.",
				Hint: "no topic was deleted; name the others with --topic 'a|b'",
				Code: 1,
			}
		}
	}
	return nil
}

// alterTopicConfigs is topics --alter with --config or --delete-config, for every topic that matches.
func alterTopicConfigs(ctx context.Context, e *cli.Env, topics, configs cli.Command, l line) error {
	known := []string{
		"bootstrap-server", "command-config", "alter", "topic", "config", "delete-config", "if-exists", "partitions", "replica-assignment",
	}
	if rest := l.without(known...); len(rest) > 0 {
		return cli.Failf("%s can't be used with --alter and --config or --delete-config", rest[0].words[0])
	}
	changes, err := configChanges(l)
	if err != nil {
		return err
	}
	connection := l.only("bootstrap-server", "command-config")
	names, err := listTopics(ctx, e, topics, l)
	if err != nil {
		return err
	}
	if len(names) == 0 && !l.has("if-exists") {
		return cli.Failf("Topic '%s' does not exist as expected", l.values("topic")[0])
	}
	for _, name := range names {
		args := slices.Concat(connection, line{newSwitch("alter"), newFlag("topic", name)}, changes).args()
		if err := configs.Run(ctx, e, args); err != nil {
			return err
		}
	}
	if !l.has("partitions") && !l.has("replica-assignment") {
		return nil
	}
	return topics.Run(ctx, e, l.without("config", "delete-config").args())
}

// configChanges returns the flags of kafka-configs for those of kafka-topics.
func configChanges(l line) (line, error) {
	var added []string
	for _, setting := range l.values("config") {
		key, value, ok := strings.Cut(setting, "=")
		if !ok {
			return nil, cli.Failf(`Invalid topic config: all configs to be added must be in the format "key=val".`)
		}
		if strings.Contains(value, ",") && !strings.HasPrefix(value, "[") {
			value = "[" + value + "]"
		}
		added = append(added, key+"="+value)
	}
	changes := l.only("delete-config")
	if added != nil {
		changes = append(changes, newFlag("add-config", strings.Join(added, ",")))
	}
	return changes, nil
}

func preferredSyntax() *cli.Jopt {
	return &cli.Jopt{
		About:         "Gives partitions back to their preferred leaders: kafka-leader-election --election-type preferred, under its old name.",
		AlwaysChanges: true,
		Options: []cli.Option{
			{Name: "zookeeper", Arg: "host:port/chroot", Help: "where to find the brokers"},
			{Name: "bootstrap-server", Arg: "host:port,…", Help: "brokers to connect to, instead of --zookeeper"},
			{Name: "command-config", Alias: "admin.config", Arg: "file", Help: "settings of the client, for example for TLS and SASL"},
			{Name: "path-to-json-file", Arg: "file", Help: `the partitions, all without it: {"partitions": [{"topic": "orders", "partition": 0}]}`},
		},
		Examples: []string{"--zookeeper localhost:2181/myKafka", "--zookeeper localhost:2181 --path-to-json-file partitions.json"},
	}
}

// PreferredElectionCommand is kafka-preferred-replica-election, which runs kafka-leader-election. Wrap resolves its --zookeeper.
func PreferredElectionCommand(election cli.Command) cli.Command {
	return cli.Command{
		Name: "preferred-replica-election", About: "Give partitions back to their preferred leaders",
		Syntax: preferredSyntax(),
		Run: func(ctx context.Context, e *cli.Env, args []string) error {
			return electPreferred(ctx, e, election, args)
		},
	}
}

func electPreferred(ctx context.Context, e *cli.Env, election cli.Command, args []string) error {
	g, err := preferredSyntax().Parse(e, args)
	if err != nil {
		return err
	}
	if g.Has("zookeeper") == g.Has("bootstrap-server") {
		return cli.Failf("Exactly one of --zookeeper and --bootstrap-server must be given")
	}
	l := line{newFlag("election-type", "preferred")}
	for _, name := range g.Given("bootstrap-server", "command-config", "path-to-json-file") {
		l = append(l, newFlag(name, g.Value(name)))
	}
	if !g.Has("path-to-json-file") {
		l = append(l, newSwitch("all-topic-partitions"))
	}
	return election.Run(ctx, e, l.args())
}

// Package topics is the command kafka-topics: lists, describes, creates, changes and deletes topics.
//
//	topics.go      the flags, and which go together
//	describe.go    --list and --describe
//	change.go      --create, --alter and --delete
//	assignment.go  --replica-assignment
package topics

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func syntax() *cli.Jopt {
	return &cli.Jopt{
		About:   "Lists, describes, creates, changes and deletes topics.",
		Changes: []string{"create", "alter", "delete"},
		Options: cli.WithConnection([]cli.Option{
			{Name: "list", Help: "print the names of topics"},
			{Name: "describe", Help: "print topics with their partitions: leader, replicas, and which of them are in sync"},
			{Name: "create", Help: "create a topic"},
			{Name: "alter", Help: "give topics more partitions; kafka-configs changes their settings"},
			{Name: "delete", Help: "delete topics with all their records"},
			{Name: "topic", Arg: "name", Help: "the topic. Except with --create, it can be a regular expression " +
				"that matches whole names, or several with commas. A valid name means only that topic"},
			{Name: "topic-id", Arg: "id", Help: "describe the topic with this id"},
			{Name: "partitions", Arg: "number", Help: "number of partitions (default: the broker's num.partitions); adding partitions changes which partition a key maps to"},
			{Name: "replication-factor", Arg: "number",
				Help: "replicas per partition (default: default.replication.factor if it is set, or up to 3)"},
			{Name: "replica-assignment", Arg: "1:2,2:3,…", Help: "the brokers of each partition, the preferred leader first, instead of --partitions and --replication-factor"},
			{Name: "config", Arg: "name=value", Many: true, Help: "a setting of the new topic, for example retention.ms=86400000 (as weir topics also 1d, or 10GiB for a size); can be given several times"},
			{Name: "delete-config", Arg: "name", Many: true, Help: "without effect: use kafka-configs"},
			{Name: "if-exists", Help: "no error when there is no such topic"},
			{Name: "if-not-exists", Help: "no error when the topic exists already"},
			{Name: "exclude-internal", Help: "leave out the topics in which the brokers keep their own state"},
			{Name: "under-replicated-partitions", Help: "only partitions with replicas that are not in sync"},
			{Name: "unavailable-partitions", Help: "only partitions without a leader, which cannot be written or read"},
			{Name: "under-min-isr-partitions",
				Help: "only partitions with fewer replicas in sync than min.insync.replicas: writes are refused"},
			{Name: "at-min-isr-partitions", Help: "only partitions with just as many in sync as they need: one more loss stops writes"},
			{Name: "topics-with-overrides", Help: "only topics with settings of their own, without partitions"},
			{Name: "partition-size-limit-per-response", Arg: "number", Help: "how many partitions a broker is asked for at once"},
			cli.OutputOption,
		}),
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 --list",
			"--bootstrap-server 127.0.0.1:9092 --create --topic orders --partitions 6 --replication-factor 3",
			"--bootstrap-server 127.0.0.1:9092 --describe --topic orders",
			"--bootstrap-server 127.0.0.1:9092 --describe --under-replicated-partitions",
		},
	}
}

// Command is kafka-topics.
func Command() cli.Command {
	return cli.Command{Name: "topics", About: "List, describe, create, change and delete topics", Syntax: syntax(), Run: run}
}

// tool is one call.
type tool struct {
	*cli.Env
	*cli.Given
	*client.Client
}

func run(ctx context.Context, e *cli.Env, args []string) error {
	g, err := syntax().Parse(e, args)
	if errors.Is(err, cli.ErrRepeated) { // the real tool notices it only at work
		return executing(err)
	}
	if err != nil {
		return err
	}
	if err := check(e, g); err != nil {
		return err
	}
	c, err := client.ConnectWith(e, g)
	if err != nil {
		return err
	}
	defer c.Close()
	t := &tool{e, g, c}
	switch {
	case g.Has("create"):
		err = t.create(ctx)
	case g.Has("alter"):
		err = t.alter(ctx)
	case g.Has("delete"):
		err = t.delete(ctx)
	case g.Has("list"):
		err = t.list(ctx)
	default:
		err = t.describe(ctx)
	}
	return executing(err)
}

// executing tells a failure as the real tool does: on standard output, and once more on standard error.
func executing(err error) error {
	return cli.WrapStdout("Error while executing topic command : ", err, 1)
}

// Which flags belong to which actions only.
var (
	filters = []string{"under-replicated-partitions", "under-min-isr-partitions", "at-min-isr-partitions", "unavailable-partitions"}
	only    = []struct {
		flag  string
		never []string
	}{
		{"config", []string{"delete", "list", "describe"}},
		{"partitions", []string{"delete", "list", "describe"}},
		{"replication-factor", []string{"alter", "delete", "list", "describe"}},
		{"replica-assignment", []string{"delete", "list", "describe"}},
		{"topics-with-overrides", []string{"create", "alter", "delete", "list"}},
		{"if-exists", []string{"create", "list"}},
		{"if-not-exists", []string{"alter", "delete", "list", "describe"}},
		{"exclude-internal", []string{"create", "alter", "delete"}},
	}
)

func check(e *cli.Env, g *cli.Given) error {
	actions := g.Given("list", "describe", "create", "alter", "delete")
	switch {
	case !g.Has("bootstrap-server"):
		return cli.Failf("--bootstrap-server must be specified")
	case len(actions) != 1:
		return cli.Failf("Command must include exactly one action: --list, --describe, --create, --alter or --delete")
	}
	if g.Has("delete-config") {
		e.KafkaOnly().Errorf("delete-config option is no longer supported and deprecated since version 4.0. The config will be fully removed in future releases.")
		e.Hint("--delete-config has no effect here; weir configs --alter --delete-config removes a setting")
	}
	if g.Has("describe") && g.Has("if-exists") && !g.Has("topic") && !g.Has("topic-id") {
		return cli.Failf("--topic or --topic-id is required to describe a topic")
	}
	if g.Has("alter") && g.Has("config") {
		return cli.Failf(`Option combination "[[bootstrap-server], [config]]" can't be used with option "[alter]" (To alter topic configurations, the kafka-configs tool can be used.)`)
	}
	if g.Has("alter") && g.Has("replication-factor") {
		e.Hint("weir topic set-replicas TOPIC NUMBER changes the replication factor")
	}
	needed := map[string][]string{"create": {"topic"}, "delete": {"topic"}, "alter": {"topic", "partitions"}}
	if err := g.Need(needed[actions[0]]...); err != nil {
		return err
	}
	if g.Has("create") {
		if err := g.Alone("replica-assignment", "partitions", "replication-factor"); err != nil {
			return err
		}
	}
	for _, o := range only {
		if err := g.Alone(o.flag, o.never...); err != nil {
			return err
		}
	}
	for _, f := range filters {
		if err := g.Alone(f, "create", "alter", "delete", "list", "topics-with-overrides"); err != nil {
			return err
		}
	}
	return nil
}

// find lists the topics that the flags mean, sorted. When there is none but one was asked for, that is an error.
func (t *tool) find(ctx context.Context) ([]kmsg.MetadataResponseTopic, error) {
	topic := t.Value("topic")
	named := func(string) bool { return true }
	if t.Has("topic") {
		var err error
		if named, err = client.Pattern(topic); err != nil {
			return nil, err
		}
	}
	all, err := t.AllTopics(ctx, !t.Has("exclude-internal"))
	if err != nil {
		return nil, err
	}
	var found []kmsg.MetadataResponseTopic
	for _, a := range all {
		if named(*a.Topic) {
			found = append(found, a)
		}
	}
	if found == nil && topic != "" && !t.Has("if-exists") && !t.Has("list") {
		return nil, &cli.Failure{Text: "Topic '" + topic + "' does not exist as expected", Hint: similar(topic, all), Code: 1}
	}
	return found, nil
}

// similar names the topic that was probably meant.
func similar(name string, all []kmsg.MetadataResponseTopic) string {
	for _, t := range all {
		if cli.Similar(name, *t.Topic) || strings.EqualFold(name, *t.Topic) {
			return "did you mean " + *t.Topic + "?"
		}
	}
	return ""
}

// Package consoleconsumer holds the commands kafka-console-consumer and kafka-console-share-consumer: they print records.
//
//	consoleconsumer.go  flags and settings of the first
//	share.go            those of the second
//	acquired.go         reading a share group without fetching ahead
//	flags.go            what both commands have
//	print.go            reading and printing
//	progress.go         why no records arrive
package consoleconsumer

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func syntax() *cli.Jopt {
	return &cli.Jopt{
		About:   "Prints the records of topics.",
		Changes: []string{"group"},
		Options: slices.Concat(shared("print.key, print.offset, print.partition, print.timestamp, print.headers"), []cli.Option{
			{Name: "topic", Arg: "topic", Help: "the topic to read"},
			{Name: "include", Arg: "regex", Help: "read all topics whose whole name matches"},
			{Name: "from-beginning", Help: "a group without offsets begins with the oldest record, not with the next one"},
			{Name: "partition", Arg: "n", Help: "read one partition, without a group"},
			{Name: "offset", Arg: "offset", Help: "where to begin in the partition of --partition: a number, earliest or latest (latest)"},
			{Name: "isolation-level", Arg: "level", Help: "read_uncommitted, or read_committed to leave out transactions that were not committed"},
			{Name: "skip-message-on-error", Help: "skip a record that cannot be printed"},
			{Name: "consumer.config", Arg: "file", Help: "the old name of --command-config"},
		}),
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 --topic orders --from-beginning --formatter-property print.key=true",
			"--bootstrap-server 127.0.0.1:9092 --topic orders --partition 3 --offset 1200 --max-messages 10",
			"--bootstrap-server 127.0.0.1:9092 --topic __consumer_offsets --from-beginning --formatter org.apache.kafka.tools.consumer.OffsetsMessageFormatter",
		},
	}
}

// Command is kafka-console-consumer.
func Command() cli.Command {
	return cli.NewCommand("console-consumer", "Print the records of topics", syntax, run)
}

func run(ctx context.Context, e *cli.Env, g *cli.Given) error {
	if err := check(g); err != nil {
		return err
	}
	props, err := settings(e, g, "consumer.config")
	if err != nil {
		return err
	}
	what, err := subscription(g, props)
	if err != nil {
		return err
	}
	p, err := newPrinter(e, g)
	if err != nil {
		return err
	}
	p.skip, p.skipping = g.Has("skip-message-on-error"), "skipping"
	options := client.Options{Bootstrap: g.Value("bootstrap-server"), Name: "console-consumer", Observe: p.progress.observe}
	c, err := client.NewConsumer(e, options, props, what, kgo.WithHooks(p.progress))
	if err != nil {
		return unknown(e, err)
	}
	if c.Classic {
		e.KafkaOnly().Errorf("The consumer rebalance protocol (KIP-848) is production-ready! Set group.protocol=consumer to try it out. See https://kafka.apache.org/documentation/#consumer_rebalance_protocol")
	}
	// As with Apache Kafka's tool, a record that the formatter has refused counts as read.
	err = p.run(ctx, c, func(r *kgo.Record, _ error) { c.MarkCommitRecords(r) })
	if stopped := c.Stop(); err == nil {
		err = stopped
	}
	return err
}

func check(g *cli.Given) error {
	switch {
	case g.Has("topic") == g.Has("include"):
		return cli.Failf("Exactly one of the following arguments is required: [topic], [include]")
	case g.Has("partition") && !g.Has("topic"):
		return cli.Failf("The topic is required when partition is specified.")
	case g.Has("offset") && !g.Has("partition"):
		return cli.Failf("The partition is required when offset is specified.")
	case g.Has("from-beginning") && g.Has("offset"):
		return cli.Failf("Options from-beginning and offset cannot be specified together.")
	case g.Has("group") && g.Has("partition"):
		return cli.Failf("Options group and partition cannot be specified together.")
	}
	return g.Need("bootstrap-server")
}

// subscription says what is read and from where on, and completes the settings for it.
func subscription(g *cli.Given, props client.Properties) (client.Subscription, error) {
	if reset, ok := props["auto.offset.reset"]; g.Has("from-beginning") && ok && strings.TrimSpace(reset) != "earliest" {
		return client.Subscription{}, cli.Failf("Can't simultaneously specify --from-beginning and 'auto.offset.reset=%s', please remove one option", reset)
	}
	if g.Has("from-beginning") {
		props["auto.offset.reset"] = "earliest"
	}
	if _, ok := props["isolation.level"]; !ok || g.Has("isolation-level") {
		props["isolation.level"] = g.Or("isolation-level", "read_uncommitted")
	}
	if !g.Has("partition") {
		if props["group.id"] == "" {
			props["group.id"] = fmt.Sprintf("console-consumer-%d", rand.N(100000))
			if _, ok := props["enable.auto.commit"]; !ok {
				props["enable.auto.commit"] = "false"
			}
		}
		return client.Subscription{Topic: g.Value("topic"), Include: g.Value("include"), Marked: true}, nil
	}
	partition, err := g.Int("partition", 0)
	if err != nil {
		return client.Subscription{}, err
	}
	var offset kgo.Offset
	switch text := strings.ToLower(g.Or("offset", "latest")); {
	case text == "earliest" || g.Has("from-beginning"):
		offset = kgo.NewOffset().AtStart()
	case text == "latest":
		offset = kgo.NewOffset().AtEnd()
	default:
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil || n < 0 {
			return client.Subscription{}, cli.Failf("The provided offset value '%s' is incorrect. Valid values are 'earliest', 'latest', or a non-negative long.", text)
		}
		offset = kgo.NewOffset().At(n)
	}
	return client.Subscription{Partitions: map[string]map[int32]kgo.Offset{g.Value("topic"): {int32(partition): offset}}}, nil
}

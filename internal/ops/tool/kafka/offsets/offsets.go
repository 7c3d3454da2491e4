// Package offsets is the command kafka-get-offsets: how far partitions go.
//
//	offsets.go  the flags, the question and the answer
//	filter.go   which partitions are meant
package offsets

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

func syntax() *cli.Jopt {
	return &cli.Jopt{
		About: "Prints offsets of partitions: the end of their logs, their beginning, or where they stood at some time.",
		Needs: []string{"bootstrap-server"},
		Options: cli.WithConnection([]cli.Option{
			{Name: "topic", Arg: "name", Help: "the topic, or a regular expression that matches whole names (default: all topics)"},
			{Name: "partitions", Arg: "number,…", Help: "only these partitions"},
			{Name: "topic-partitions", Arg: "pattern,…", Help: "instead of --topic and --partitions: topic:partition, where the topic is a regular expression or missing, and the partition a number, 2-5 (without 5), 2- or -5"},
			{Name: "time", Arg: "time", Help: "latest (the default), earliest, max-timestamp, earliest-local, latest-tiered, earliest-pending-upload, or milliseconds since 1970: the first record at that time or later"},
			{Name: "exclude-internal-topics", Help: "leave out the topics in which the brokers keep their own state"},
			cli.OutputOption,
		}),
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 --topic orders",
			"--bootstrap-server 127.0.0.1:9092 --topic orders --time earliest",
			"--bootstrap-server 127.0.0.1:9092 --topic-partitions 'orders:0-3,audit.*'",
		},
	}
}

// Command is kafka-get-offsets.
func Command() cli.Command {
	return cli.Command{Name: "get-offsets", About: "Print how far partitions go", Syntax: syntax(), Run: run}
}

func run(ctx context.Context, e *cli.Env, args []string) error {
	return cli.Wrap(e.Wording("Error occurred: ", ""), get(ctx, e, args))
}

func get(ctx context.Context, e *cli.Env, args []string) error {
	g, err := syntax().Parse(e, args)
	if err != nil {
		return err
	}
	if err := client.CheckAddresses(g.Value("bootstrap-server")); err != nil {
		e.Errorf("%v", err)
		return cli.Exit(1)
	}
	wanted, err := filter(g)
	if err != nil {
		return err
	}
	at, err := timestamp(g.Or("time", "latest"))
	if err != nil {
		return err
	}
	c, err := client.ConnectWith(e, g)
	if err != nil {
		return err
	}
	defer c.Close()
	topics, err := c.AllTopics(ctx, !g.Has("exclude-internal-topics"))
	if err != nil {
		return err
	}
	found := chosen(topics, wanted)
	if len(found) == 0 {
		return cli.Failf("Could not match any topic-partitions with the specified filters")
	}
	offsets, failed, err := group.ListOffsets(ctx, c, found, at)
	if err != nil {
		return err
	}
	return show(e, g, offsets, failed)
}

func chosen(topics []kmsg.MetadataResponseTopic, wanted func(string, int32) bool) []client.Partition {
	var out []client.Partition
	for _, t := range topics {
		for _, p := range t.Partitions {
			if wanted(*t.Topic, p.Partition) {
				out = append(out, client.Partition{Topic: *t.Topic, Partition: p.Partition})
			}
		}
	}
	return out
}

// show tells of the partitions whose leader has not responded, and leaves out those where no record is meant.
func show(e *cli.Env, g *cli.Given, offsets group.Offsets, failed map[client.Partition]error) error {
	for _, p := range group.Sorted(failed) {
		e.MarkFailed()
		e.Errorf("Skip getting offsets for topic-partition %s due to error: %v", p, failed[p])
	}
	table := cli.Table{Columns: []string{"topic", "partition", "offset"}}
	var b strings.Builder
	for _, p := range group.Sorted(offsets) {
		if offsets[p] < 0 {
			continue
		}
		table.Add(p.Topic, p.Partition, offsets[p])
		fmt.Fprintf(&b, "%s:%d:%d\n", p.Topic, p.Partition, offsets[p])
	}
	if g.Output != "" {
		return e.Show(g.Output, table)
	}
	e.Printf("%s", escape.Lines(b.String()))
	return nil
}

// Times with a meaning of their own, in the order of their numbers: -1, -2, …
var times = []string{"latest", "earliest", "max-timestamp", "earliest-local", "latest-tiered", "earliest-pending-upload"}

func timestamp(text string) (int64, error) {
	if i := slices.Index(times, text); i >= 0 {
		return int64(-1 - i), nil
	}
	at, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		var known []string
		for i, name := range times {
			known = append(known, fmt.Sprintf("%d or %s", -1-i, name))
		}
		return 0, cli.Failf("Malformed time argument %s. Please use %s, or a specified long format timestamp", text, strings.Join(known, " / "))
	}
	return at, nil
}

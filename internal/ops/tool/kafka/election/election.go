// Package election is the command kafka-leader-election: gives partitions back to their preferred leaders, or a leader at all.
package election

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/partitionfile"
)

func syntax() *cli.Jopt {
	return &cli.Jopt{
		About:         "Has leaders of partitions elected: the preferred ones, or any replica when none in sync is left, which loses records.",
		AlwaysChanges: true,
		Options: cli.WithConnection([]cli.Option{
			{Name: "admin.config", Arg: "file", Help: "the old name of --command-config"},
			{Name: "election-type", Arg: "type", Help: "preferred: the first replica leads again, when it is in sync. " +
				"unclean: in a partition without a leader the most complete live replica is elected (by Apache Kafka, the first live one), " +
				"and what only the others had is lost"},
			{Name: "topic", Arg: "name", Help: "the topic of the one partition that is meant"},
			{Name: "partition", Arg: "number", Help: "the number of a partition of --topic"},
			{Name: "path-to-json-file", Arg: "file", Help: `the partitions that are meant: {"partitions": [{"topic": "orders", "partition": 0}]}`},
			{Name: "all-topic-partitions", Help: "all partitions that need it"},
		}),
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 --election-type preferred --all-topic-partitions",
			"--bootstrap-server 127.0.0.1:9092 --election-type unclean --topic orders --partition 3",
		},
	}
}

// Command is kafka-leader-election.
func Command() cli.Command {
	return cli.NewCommand("leader-election", "Trigger a preferred or unclean leader election", syntax, run)
}

func run(ctx context.Context, e *cli.Env, g *cli.Given) error {
	unclean, err := check(g)
	if err != nil {
		return err
	}
	if g.Has("admin.config") {
		e.KafkaOnly().Println("Option --admin.config has been deprecated and will be removed in a future version. Use --command-config instead.")
	}
	meant, err := partitions(e, g)
	if err != nil {
		return err
	}
	c, err := client.ConnectWith(e, g)
	if err != nil {
		return err
	}
	defer c.Close()
	return elect(ctx, e, c, unclean, meant)
}

func check(g *cli.Given) (unclean bool, err error) {
	if err := g.Alone("admin.config", "command-config"); err != nil {
		return false, err
	}
	var missing []string
	for _, name := range []string{"bootstrap-server", "election-type"} {
		if !g.Has(name) {
			missing = append(missing, name)
		}
	}
	kind, err := g.One("election-type")
	switch {
	case err != nil:
		return false, err
	case g.Has("election-type") && !strings.EqualFold(kind, "preferred") && !strings.EqualFold(kind, "unclean"):
		return false, &cli.Failure{Text: "Cannot parse argument '" + kind + "' of option election-type", Hint: "it can be preferred or unclean", Code: 1}
	case missing != nil:
		return false, cli.Failf("Missing required option(s): %s", strings.Join(missing, ", "))
	case len(g.Given("topic", "all-topic-partitions", "path-to-json-file")) != 1:
		return false, cli.Failf("One and only one of the following options is required: topic, all-topic-partitions, path-to-json-file")
	case g.Has("topic") && !g.Has("partition"):
		return false, cli.Failf("Missing required option(s): partition")
	case !g.Has("topic") && g.Has("partition"):
		return false, cli.Failf("Option partition is only allowed if topic is used")
	}
	return strings.EqualFold(kind, "unclean"), nil
}

// partitions are those that the flags mean, nil for all.
func partitions(e *cli.Env, g *cli.Given) ([]client.Partition, error) {
	if g.Has("all-topic-partitions") {
		return nil, nil
	}
	if g.Has("topic") {
		n, err := g.Int("partition", 0)
		return []client.Partition{{Topic: g.Value("topic"), Partition: int32(n)}}, err
	}
	file, err := partitionfile.Read(e, g.Value("path-to-json-file"), "partitions", "topic", "partition")
	if errors.Is(err, partitionfile.ErrJSON) {
		return nil, &cli.Failure{Text: "Replica election data is empty", Hint: err.Error(), Code: 1}
	}
	if err != nil {
		return nil, err
	}
	list, ok, err := file.Objects("partitions")
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, cli.Failf(`Replica election data is missing "partitions" field`)
	}
	out := []client.Partition{}
	for _, o := range list {
		p, err := o.Partition()
		if err != nil {
			return nil, err
		}
		out = append(out, p)
	}
	if twice := partitionfile.Duplicates(out); twice != nil {
		return nil, cli.Failf("Replica election data contains duplicate partitions: [%s]", strings.Join(twice, ", "))
	}
	return out, nil
}

func elect(ctx context.Context, e *cli.Env, c *client.Client, unclean bool, meant []client.Partition) error {
	kind := "PREFERRED"
	if unclean {
		kind = "UNCLEAN"
	}
	results, err := admin.ElectLeaders(ctx, c, unclean, meant)
	if err != nil {
		return err
	}
	var done, needless, unavailable []client.Partition
	var failed []string
	for _, r := range results {
		switch {
		case r.Err == nil:
			done = append(done, r.Partition)
		case errors.Is(r.Err, kerr.ElectionNotNeeded):
			needless = append(needless, r.Partition)
		default:
			if errors.Is(r.Err, kerr.PreferredLeaderNotAvailable) {
				unavailable = append(unavailable, r.Partition)
			}
			failed = append(failed, fmt.Sprintf("Error completing leader election (%s) for partition: %s: %v", kind, r.Partition, r.Err))
		}
	}
	if done != nil {
		e.Printf("Successfully completed leader election (%s) for partitions %s\n", kind, join(done))
	}
	if needless != nil {
		e.Printf("Valid replica already elected for partitions %s\n", join(needless))
	}
	if failed == nil {
		return nil
	}
	e.Println(escape.Join(failed))
	for _, id := range findDrained(ctx, c, unavailable) {
		e.Hint("the preferred leader, broker %d, is drained; weir drain %[1]d --return ends that", id)
	}
	return cli.Failf("%d replica(s) could not be elected", len(failed))
}

// findDrained returns the drained ones among the partitions' preferred leaders. It only explains a failure, so it
// returns none if the cluster does not tell in time.
func findDrained(ctx context.Context, c *client.Client, partitions []client.Partition) []int32 {
	const timeout = 3 * time.Second
	if len(partitions) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	drainer, err := admin.OpenDrainer(ctx, c, -1)
	if err != nil {
		return nil
	}
	defer drainer.Close()
	isFailed := map[client.Partition]bool{}
	topics := map[string]bool{}
	for _, p := range partitions {
		isFailed[p] = true
		topics[p.Topic] = true
	}
	resp, err := c.Metadata(ctx, "describeTopics", slices.Collect(maps.Keys(topics))...)
	if err != nil {
		return nil
	}
	drained := map[int32]bool{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			name := client.Partition{Topic: *cmp.Or(t.Topic, new("")), Partition: p.Partition}
			if isFailed[name] && len(p.Replicas) > 0 && drainer.Drained[p.Replicas[0]] != "" {
				drained[p.Replicas[0]] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(drained))
}

func join(list []client.Partition) string {
	return cli.Join(slices.SortedFunc(slices.Values(list), client.Partition.Compare), ", ")
}

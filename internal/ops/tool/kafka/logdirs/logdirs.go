// Package logdirs is the command kafka-log-dirs: which partitions stand in which directories of brokers, and how large.
package logdirs

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func syntax() *cli.Jopt {
	return &cli.Jopt{
		About: "Shows which partitions are in which log directories of the brokers, and how large they are.",
		Needs: []string{"bootstrap-server", "describe"},
		Options: cli.WithConnection([]cli.Option{
			{Name: "describe", Help: "has to be there: there is nothing else to do"},
			{Name: "broker-list", Arg: "id,…", Help: "only these brokers"},
			{Name: "topic-list", Arg: "name,…", Help: "only these topics"},
			cli.OutputOption,
		}),
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 --describe --topic-list orders",
			"--bootstrap-server 127.0.0.1:9092 --describe --output table",
		},
	}
}

// Command is kafka-log-dirs.
func Command() cli.Command {
	return cli.NewCommand("log-dirs", "Show log directories of brokers and the partitions in them", syntax, run)
}

// What is printed, in the order of Apache Kafka's tool.
type (
	report struct {
		Brokers []broker `json:"brokers"`
		Version int      `json:"version"`
	}
	broker struct {
		Broker  int32 `json:"broker"`
		LogDirs []dir `json:"logDirs"`
	}
	dir struct {
		Partitions []replica `json:"partitions"`
		Error      *string   `json:"error"`
		LogDir     string    `json:"logDir"`
	}
	replica struct {
		Partition string `json:"partition"`
		Size      int64  `json:"size"`
		OffsetLag int64  `json:"offsetLag"`
		IsFuture  bool   `json:"isFuture"`

		id client.Partition
	}
)

func run(ctx context.Context, e *cli.Env, g *cli.Given) error {
	var ids []int32
	for _, word := range cli.Items(g.Value("broker-list")) {
		id, err := strconv.ParseInt(strings.TrimSpace(word), 10, 32)
		if err != nil {
			return cli.NotANumber(word, "--broker-list takes ids of brokers: 1,2,3")
		}
		ids = append(ids, int32(id))
	}
	c, err := client.ConnectWith(e, g)
	if err != nil {
		return err
	}
	defer c.Close()
	all := ids == nil
	if ids, err = existing(ctx, c, ids); err != nil {
		return err
	}
	if g.Output == "" {
		e.Println("Querying brokers for log directories information")
	}
	r := report{Version: 1}
	var received []int32
	topics := cli.Items(g.Value("topic-list"))
	brokers, errs := admin.TryEach(ids, func(id int32) (broker, error) { return ask(ctx, c, id, topics) })
	for i, id := range ids {
		b, err := brokers[i], errs[i]
		if err != nil && all && isFenced(ctx, c, id) {
			e.Hint("broker %d is left out, because it has just gone down", id)
			continue
		}
		if err != nil {
			return err
		}
		r.Brokers, received = append(r.Brokers, b), append(received, id)
	}
	if g.Output != "" {
		return e.Show(g.Output, r.table())
	}
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	e.Printf("Received log directory information from brokers %s\n%s\n", cli.Join(received, ","), text)
	return nil
}

func isFenced(ctx context.Context, c *client.Client, id int32) bool {
	live, err := c.NodeIDs(ctx, "describeCluster")
	return err == nil && !slices.Contains(live, id)
}

// existing are the brokers that were asked for, or all.
func existing(ctx context.Context, c *client.Client, ids []int32) ([]int32, error) {
	all, err := c.NodeIDs(ctx, "describeCluster")
	if err != nil || ids == nil {
		return all, err
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	missing := slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(all, id) })
	if len(missing) > 0 {
		text := fmt.Sprintf("The given brokers do not exist from --broker-list: %s. Current existent brokers: %s", cli.Join(missing, ","), cli.Join(all, ","))
		return nil, &cli.Failure{Text: "ERROR: " + text, Plain: text, Code: 1}
	}
	return ids, nil
}

func ask(ctx context.Context, c *client.Client, id int32, topics []string) (broker, error) {
	b := broker{Broker: id}
	resp, err := admin.ReadLogDirs(ctx, c, id, nil)
	if err != nil {
		return b, err
	}
	slices.SortFunc(resp.Dirs, func(x, y kmsg.DescribeLogDirsResponseDir) int { return strings.Compare(x.Dir, y.Dir) })
	for _, d := range resp.Dirs {
		one := dir{Partitions: []replica{}, LogDir: d.Dir}
		if d.ErrorCode != 0 {
			text := client.Meaning(d.ErrorCode)
			one.Error = &text
		}
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				id := client.Partition{Topic: t.Topic, Partition: p.Partition}
				one.Partitions = append(one.Partitions, replica{id.String(), p.Size, p.OffsetLag, p.IsFuture, id})
			}
		}
		slices.SortFunc(one.Partitions, func(x, y replica) int { return x.id.Compare(y.id) })
		if len(topics) > 0 {
			one.Partitions = slices.DeleteFunc(one.Partitions, func(r replica) bool { return !slices.Contains(topics, r.id.Topic) })
		}
		b.LogDirs = append(b.LogDirs, one)
	}
	return b, nil
}

func (r report) table() cli.Table {
	t := cli.Table{Columns: []string{"broker", "logDir", "topic", "partition", "size", "offsetLag", "isFuture", "error"}}
	for _, b := range r.Brokers {
		for _, d := range b.LogDirs {
			if d.Error != nil {
				t.Add(b.Broker, d.LogDir, nil, nil, nil, nil, nil, *d.Error)
			}
			for _, p := range d.Partitions {
				t.Add(b.Broker, d.LogDir, p.id.Topic, p.id.Partition, p.Size, p.OffsetLag, p.IsFuture, nil)
			}
		}
	}
	return t
}

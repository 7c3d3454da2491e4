// Package replicaverification is the command kafka-replica-verification: it reads every replica of partitions, says where
// they hold different batches, and how far they lag behind each other.
//
//	command.go  flags, and the rounds of fetching, comparing and reporting
//	fetch.go    one fetch from each broker
//	compare.go  what the replicas of one partition have sent, batch by batch
package replicaverification

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

func flags() *cli.Jopt {
	return &cli.Jopt{
		About: "Reads all replicas of topics and says where they differ, until Ctrl-C.",
		Needs: []string{"broker-list"},
		Options: []cli.Option{
			{Name: "broker-list", Arg: "host:port,…", Help: "brokers to connect to"},
			{Name: "command-config", Arg: "file", Help: "client properties, such as those for TLS and SASL"},
			{Name: "topics-include", Arg: "pattern", Help: "the topics to verify; all without this flag"},
			{Name: "time", Arg: "ms", Help: "begin at the records of this time; -2 for the earliest, -1 (the default) for the latest"},
			{Name: "report-interval-ms", Arg: "ms", Help: "how often the largest lag is reported; 30000 without this flag"},
			{Name: "fetch-size", Arg: "bytes", Help: "how much of a partition is fetched at a time; 1048576 without this flag"},
			{Name: "max-wait-ms", Arg: "ms", Help: "how long a fetch waits for records; 1000 without this flag"},
		},
		Examples: []string{"--broker-list 127.0.0.1:9092 --topics-include 'orders.*' --time -2 --report-interval-ms 5000"},
	}
}

// Command is kafka-replica-verification.
func Command() cli.Command {
	return cli.NewCommand("replica-verification", "Check that all replicas hold the same records", flags, run)
}

// verifier is one run of the tool.
type verifier struct {
	env         *cli.Env
	client      *client.Client
	partitions  []*partition
	fetchBytes  int32 // of one partition
	maxWait     time.Duration
	reportEvery time.Duration
}

func run(ctx context.Context, e *cli.Env, g *cli.Given) error {
	pattern := g.Or("topics-include", ".*")
	wanted, err := client.Pattern(pattern)
	if err != nil {
		return cli.Failf("%s is an invalid regex", pattern)
	}
	from, badTime := g.Long("time", group.Latest)
	size, badSize := g.Int("fetch-size", 1<<20)
	waitMs, badWait := g.Int("max-wait-ms", 1000)
	reportMs, badReport := g.Long("report-interval-ms", 30_000)
	if err := cmp.Or(client.CheckAddresses(g.Value("broker-list")), badTime, badSize, badWait, badReport); err != nil {
		return err
	}
	c, err := client.Connect(client.Options{Bootstrap: g.Value("broker-list"), Config: g.Value("command-config"), Name: e.ClientID(), Env: e})
	if err != nil {
		return err
	}
	defer c.Close()
	v := &verifier{
		env: e, client: c, fetchBytes: int32(size),
		maxWait: time.Duration(waitMs) * time.Millisecond, reportEvery: time.Duration(reportMs) * time.Millisecond,
	}
	if v.partitions, err = choose(ctx, c, wanted, from); err != nil {
		return err
	}
	return v.verify(ctx)
}

// choose finds the partitions of the wanted topics, each at the offset of a time, or at its end when no record is that young.
func choose(ctx context.Context, c *client.Client, wanted func(topic string) bool, from int64) ([]*partition, error) {
	topics, err := c.AllTopics(ctx, true)
	if err != nil {
		return nil, err
	}
	var out []*partition
	var names []client.Partition
	for _, t := range topics {
		if !wanted(*t.Topic) {
			continue
		}
		for _, described := range t.Partitions {
			p := &partition{name: client.Partition{Topic: *t.Topic, Partition: described.Partition}, topicID: t.TopicID}
			for _, broker := range slices.Sorted(slices.Values(described.Replicas)) {
				p.replicas = append(p.replicas, &replica{broker: broker})
			}
			out, names = append(out, p), append(names, p.name)
		}
	}
	if out == nil {
		const text = "No topics found. [topics-include] if specified, is either filtering out all topics or there is no topic."
		return nil, &cli.Failure{Text: "ERROR " + text, Plain: text, Code: 1}
	}
	ends, err := group.Known(ctx, c, names, group.Latest)
	if err != nil {
		return nil, err
	}
	starts, err := group.Known(ctx, c, names, from)
	if err != nil {
		return nil, err
	}
	for _, p := range out {
		if p.offset = starts[p.name]; p.offset < 0 {
			p.offset = ends[p.name]
		}
	}
	return out, nil
}

// verify goes on until the context ends, or replicas cannot be compared any further.
func (v *verifier) verify(ctx context.Context) error {
	v.say("verification process is started")
	for reported := time.Now(); ; {
		idle := time.After(v.maxWait)
		if v.fetch(ctx); ctx.Err() != nil {
			return nil
		}
		advanced := false
		for _, p := range v.partitions {
			before := p.offset
			if err := p.compare(v.say); err != nil {
				v.say("%v", err)
				if f, ok := errors.AsType[*cli.Failure](err); ok {
					return &cli.Failure{Hint: f.Hint, Code: f.Code}
				}
				return cli.Exit(1)
			}
			advanced = advanced || p.offset > before
		}
		if time.Since(reported) > v.reportEvery {
			v.report()
			reported = time.Now()
		}
		if !advanced { // a fetch that is refused comes back at once
			select {
			case <-idle:
			case <-ctx.Done():
			}
		}
	}
}

// report tells the largest lag, and of a replica that cannot be read: silence about it would pass for agreement.
func (v *verifier) report() {
	worst := slices.MaxFunc(v.partitions, func(a, b *partition) int { return cmp.Compare(a.lag(), b.lag()) })
	v.say("max lag is %d for partition %s at offset %d among %d partitions", worst.lag(), worst.name, worst.offset, len(v.partitions))
	for _, p := range v.partitions {
		if i := slices.IndexFunc(p.replicas, func(r *replica) bool { return r.err != nil }); i >= 0 {
			v.env.Hint("%s is not verified from offset %d on: broker %d: %v", p.name, p.offset, p.replicas[i].broker, p.replicas[i].err)
			return
		}
	}
}

func (v *verifier) say(format string, args ...any) {
	v.env.Printf("%s: %s\n", time.Now().Format("2006-01-02 15:04:05,000"), fmt.Sprintf(format, args...))
}

package verifiable

import (
	"context"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func consumerSyntax() *cli.Argparse {
	return &cli.Argparse{
		Prog:  "verifiable-consumer",
		About: "Reads a topic as a member of a group, and prints its assignments, records and commits as JSON.",
		Flags: []cli.Flag{
			{Long: "topic", Value: "TOPIC", Required: true, Help: "the topic to read"},
			{Long: "group-protocol", Value: "GROUP-PROTOCOL", Help: "classic or consumer (classic)"},
			{Long: "group-remote-assignor", Value: "GROUP-REMOTE-ASSIGNOR", Help: "the server-side assignor with --group-protocol consumer: uniform or range"},
			{Long: "group-id", Value: "GROUP-ID", Required: true, Help: "the group"},
			{Long: "group-instance-id", Value: "GROUP-INSTANCE-ID", Help: "the name of a static member"},
			{Long: "max-messages", Value: "MAX-MESSAGES", Number: true, Help: "end after so many records; -1 for no end (-1)"},
			{Long: "session-timeout", Value: "TIMEOUT-MS", Number: true, Help: "how long the group waits for a member that is silent, with the classic protocol"},
			{Long: "verbose", Help: "print an event for each record"},
			{Long: "enable-autocommit", Help: "commit from time to time, not after each poll"},
			{Long: "close-timeout", Value: "CLOSE-TIMEOUT-MS", Number: true, Help: "how long to wait at the end for the last commit and for leaving the group (30000)"},
			{Long: "reset-policy", Value: "RESET-POLICY", Help: "where a group without offsets begins: earliest, latest or none (earliest)"},
			{Long: "assignment-strategy", Value: "ASSIGNMENT-STRATEGY", Help: "a class of Apache Kafka that assigns partitions with the classic protocol (RangeAssignor)"},
			{Long: "consumer.config", Value: "CONFIG-FILE", Help: "the old name of --command-config"},
			{Long: "command-config", Value: "CONFIG-FILE", Help: "a file with settings of the consumer"},
			{Long: "bootstrap-server", Value: "HOST1:PORT1[,HOST2:PORT2[...]]", Required: true, Help: "brokers to connect to"},
		},
		Examples: []string{"--bootstrap-server 127.0.0.1:9092 --topic numbers --group-id readers --max-messages 1000"},
	}
}

// ConsumerCommand is kafka-verifiable-consumer.
func ConsumerCommand() cli.Command {
	return cli.Command{Name: "verifiable-consumer", About: "Consume as a member of a group, printing events as JSON", Syntax: consumerSyntax(), Run: consume}
}

type partition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

type assignment struct {
	Partitions []partition `json:"partitions"`
}

type span struct {
	partition
	Count int64 `json:"count"`
	Min   int64 `json:"minOffset"`
	Max   int64 `json:"maxOffset"`
}

type consumed struct {
	Count      int    `json:"count"`
	Partitions []span `json:"partitions"`
}

type position struct {
	partition
	Offset int64 `json:"offset"`
}

type committed struct {
	Offsets []position `json:"offsets"`
	Success bool       `json:"success"`
	Error   string     `json:"error,omitempty"`
}

type record struct {
	Key   *string `json:"key"`
	Value *string `json:"value"`
	partition
	Offset int64 `json:"offset"`
}

// member reads.
type member struct {
	out     events
	c       *client.Consumer
	left    int64 // records until the end
	verbose bool
	commits bool
}

func consume(ctx context.Context, e *cli.Env, args []string) error {
	p, props, err := parse(e, consumerSyntax(), args, "consumer.config")
	if err != nil {
		return err
	}
	protocol := strings.ToUpper(p.Or("group-protocol", "classic"))
	if protocol != "CLASSIC" && protocol != "CONSUMER" {
		return cli.Failf(e.Wording("No enum constant org.apache.kafka.clients.consumer.GroupProtocol.%s", "The group protocol can be classic or consumer, not %s"), protocol)
	}
	closeTimeout := time.Duration(p.LongOr("close-timeout", 30000)) * time.Millisecond
	if closeTimeout < 0 {
		return cli.Failf("--close-timeout cannot be negative.")
	}
	connected, disconnect := context.WithCancel(context.WithoutCancel(ctx))
	defer disconnect()
	settings(p, props, protocol)
	m := &member{out: events{e: e}, left: math.MaxInt64, verbose: p.Has("verbose"), commits: !p.Has("enable-autocommit")}
	if n := p.Number("max-messages"); p.Has("max-messages") && n >= 0 {
		m.left = int64(n)
	}
	// The client joins its group in the background, and may have partitions before NewConsumer returns.
	announceStart := sync.OnceFunc(func() { m.out.say("startup_complete", nil) })
	owned := func(event string) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, parts map[string][]int32) {
			announceStart()
			m.out.say(event, assignment{list(parts)})
		}
	}
	m.c, err = client.NewConsumer(e, client.Options{Bootstrap: p.Value("bootstrap-server"), Name: "consumer-" + p.Value("group-id") + "-" + p.Or("group-instance-id", "1")},
		props, client.Subscription{Topic: p.Value("topic")}, kgo.BlockRebalanceOnPoll(), kgo.WithContext(client.WithoutMetadata(connected)),
		kgo.OnPartitionsAssigned(owned("partitions_assigned")), kgo.OnPartitionsRevoked(owned("partitions_revoked")))
	if err != nil {
		return err
	}
	announceStart()
	if err = m.read(ctx); err != nil {
		e.MarkFailed()
		e.Errorf(e.Wording("ERROR Error during processing, terminating consumer process:\n%v", "Cannot read records: %v"), err)
		err = nil
	}
	if ctx.Err() != nil {
		m.out.say("shutdown_requested", nil)
	}
	m.c.AllowRebalance()
	defer time.AfterFunc(closeTimeout, disconnect).Stop()
	if stopped := m.c.Stop(); err == nil {
		err = stopped
	}
	m.out.say("shutdown_complete", nil)
	if ctx.Err() == nil {
		m.out.say("shutdown_requested", nil)
	}
	if err == nil {
		err = m.out.err
	}
	return err
}

func settings(p *cli.Parsed, props client.Properties, protocol string) {
	props["group.protocol"], props["group.id"] = protocol, p.Value("group-id")
	props["auto.offset.reset"] = p.Or("reset-policy", "earliest")
	props["enable.auto.commit"] = "false"
	if p.Has("enable-autocommit") {
		props["enable.auto.commit"] = "true"
	}
	for flag, key := range map[string]string{"group-instance-id": "group.instance.id", "session-timeout": "session.timeout.ms"} {
		if p.Has(flag) {
			props[key] = p.Value(flag)
		}
	}
	if protocol == "CLASSIC" {
		props["partition.assignment.strategy"] = p.Or("assignment-strategy", "org.apache.kafka.clients.consumer.RangeAssignor")
	} else if p.Has("group-remote-assignor") {
		props["group.remote.assignor"] = p.Value("group-remote-assignor")
	}
}

// list is a set of partitions in order.
func list(parts map[string][]int32) []partition {
	out := []partition{}
	for topic, numbers := range parts {
		for _, n := range numbers {
			out = append(out, partition{topic, n})
		}
	}
	slices.SortFunc(out, func(a, b partition) int {
		if a.Topic != b.Topic {
			return strings.Compare(a.Topic, b.Topic)
		}
		return int(a.Partition - b.Partition)
	})
	return out
}

// read polls and commits until there are enough records, or the tool is to end.
func (m *member) read(ctx context.Context) error {
	for m.left > 0 && ctx.Err() == nil {
		f := m.c.PollRecords(ctx, int(min(m.left, int64(m.c.MaxPoll))))
		if err := client.FatalFetchError(f); err != nil && ctx.Err() == nil {
			return err
		}
		if f.NumRecords() > 0 {
			m.tell(ctx, f)
		}
		m.c.AllowRebalance()
	}
	return nil
}

func (m *member) tell(ctx context.Context, f kgo.Fetches) {
	all := consumed{Count: f.NumRecords()}
	var positions []position
	f.EachPartition(func(p kgo.FetchTopicPartition) {
		if len(p.Records) == 0 {
			return
		}
		where := partition{p.Topic, p.Partition}
		if m.verbose {
			for _, r := range p.Records {
				m.out.say("record_data", record{text(r.Key), text(r.Value), where, r.Offset})
			}
		}
		first, last := p.Records[0].Offset, p.Records[len(p.Records)-1].Offset
		all.Partitions = append(all.Partitions, span{where, int64(len(p.Records)), first, last})
		positions = append(positions, position{where, last + 1})
	})
	m.left -= int64(all.Count)
	m.out.say("records_consumed", all)
	if !m.commits {
		return
	}
	done := committed{Offsets: positions, Success: true}
	if err := m.c.CommitUncommittedOffsets(client.WithoutMetadata(context.WithoutCancel(ctx))); err != nil {
		done.Success, done.Error = false, err.Error()
	}
	m.out.say("offsets_committed", done)
}

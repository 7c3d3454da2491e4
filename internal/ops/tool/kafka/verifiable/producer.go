package verifiable

import (
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/perf"
)

func producerSyntax() *cli.Argparse {
	return &cli.Argparse{
		Prog:  "verifiable-producer",
		About: "Writes the numbers 0, 1, 2, … to a topic, and prints the result of each as JSON.",
		Flags: []cli.Flag{
			{Long: "topic", Value: "TOPIC", Required: true, Help: "where the numbers go"},
			{Long: "max-messages", Value: "MAX-MESSAGES", Number: true, Help: "how many; -1 for no end (-1)"},
			{Long: "throughput", Value: "THROUGHPUT", Number: true, Help: "numbers a second at most; -1 for no limit (-1)"},
			{Long: "acks", Value: "ACKS", Number: true, Choices: []string{"0", "1", "-1"}, Help: "-1 for all in-sync replicas, 1 for the leader, 0 for none (-1)"},
			{Long: "producer.config", Value: "CONFIG-FILE", Help: "the old name of --command-config"},
			{Long: "message-create-time", Value: "CREATE-TIME", Kind: cli.Long, Help: "the timestamp that the first record has, in milliseconds since 1970; others follow as time passes"},
			{Long: "value-prefix", Value: "VALUE-PREFIX", Number: true, Help: "a number to put before each value, followed by a dot"},
			{Long: "repeating-keys", Value: "REPEATING-KEYS", Number: true, Help: "give records the keys 0, 1, … below this number, again and again"},
			{Long: "command-config", Value: "CONFIG-FILE", Help: "a file with settings of the producer"},
			{Long: "bootstrap-server", Value: "HOST1:PORT1[,HOST2:PORT2[...]]", Required: true, Help: "brokers to connect to"},
		},
		Examples: []string{"--bootstrap-server 127.0.0.1:9092 --topic numbers --max-messages 1000"},
	}
}

// ProducerCommand is kafka-verifiable-producer.
func ProducerCommand() cli.Command {
	return cli.Command{Name: "verifiable-producer", About: "Produce numbers, printing each result as JSON", Syntax: producerSyntax(), Run: produce}
}

type sent struct {
	Key       *string `json:"key"`
	Value     string  `json:"value"`
	Offset    int64   `json:"offset"`
	Partition int32   `json:"partition"`
	Topic     string  `json:"topic"`
}

type notSent struct {
	Topic     string  `json:"topic"`
	Key       *string `json:"key"`
	Value     string  `json:"value"`
	Exception string  `json:"exception"`
	Message   string  `json:"message"`
}

type summary struct {
	Sent   int64  `json:"sent"`
	Acked  int64  `json:"acked"`
	Target int32  `json:"target_throughput"`
	Rate   double `json:"avg_throughput"`
}

func produce(ctx context.Context, e *cli.Env, args []string) error {
	p, props, err := parse(e, producerSyntax(), args, "producer.config")
	if err != nil {
		return err
	}
	props["acks"] = p.Or("acks", "-1")
	newProducer := client.NewProducer
	if p.Has("message-create-time") {
		newProducer = client.NewTimestampProducer
	}
	out, err := newProducer(e, client.Options{Bootstrap: p.Value("bootstrap-server"), Name: "producer-1"}, props)
	if err != nil {
		return err
	}
	defer func() { out.Close() }()
	n := &numbers{out: events{e: e}, topic: p.Value("topic"), prefix: p.Value("value-prefix"), keys: p.Number("repeating-keys"), created: p.LongOr("message-create-time", -1)}
	n.out.say("startup_complete", nil)
	start := time.Now()
	most, target := int64(-1), int32(-1)
	if p.Has("max-messages") {
		most = int64(p.Number("max-messages"))
	}
	if p.Has("throughput") {
		target = p.Number("throughput")
	}
	pace := perf.NewPace(float64(target))
	sending, cancel := client.WithGrace(ctx)
	defer cancel()
	var i int64
	for ; (most < 0 || i < most) && pace.Wait(ctx) == nil; i++ {
		out.Produce(sending, n.record(i, start), n.answered)
	}
	out.AwaitResponses(sending)
	took := time.Since(start)
	n.out.say("shutdown_complete", nil)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.out.say("tool_data", summary{i, n.acked, target, double(perf.Rate(float64(n.acked), took))})
	return n.out.err
}

// numbers are the records.
type numbers struct {
	out     events
	topic   string
	prefix  string
	keys    int32 // 0: no keys
	created int64 // -1: now

	mu    sync.Mutex // guards acked: answers come from another goroutine
	acked int64
}

func (n *numbers) record(i int64, start time.Time) *kgo.Record {
	r := &kgo.Record{Topic: n.topic}
	if n.prefix != "" {
		r.Value = append([]byte(n.prefix), '.')
	}
	r.Value = strconv.AppendInt(r.Value, i, 10)
	if n.keys > 0 {
		r.Key = strconv.AppendInt(nil, i%int64(n.keys), 10)
	}
	if n.created >= 0 {
		r.Timestamp = time.UnixMilli(n.created).Add(time.Since(start))
	}
	return r
}

func (n *numbers) answered(r *kgo.Record, err error) {
	if err != nil {
		n.out.e.MarkFailed()
		n.out.say("producer_send_error", notSent{r.Topic, text(r.Key), string(r.Value), javaClass(err), err.Error()})
		return
	}
	n.out.say("producer_send_success", sent{text(r.Key), string(r.Value), r.Offset, r.Partition, r.Topic})
	n.mu.Lock()
	defer n.mu.Unlock()
	n.acked++
}

// text is null for no bytes.
func text(b []byte) *string {
	if b == nil {
		return nil
	}
	s := string(b)
	return &s
}

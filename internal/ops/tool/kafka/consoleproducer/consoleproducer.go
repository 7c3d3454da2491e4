// Package consoleproducer is the command kafka-console-producer: each line of standard input becomes a record.
//
//	reader.go    what a line means
//	replicas.go  the warning about too few in-sync replicas
package consoleproducer

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

const (
	oldReaderProperty = "the old name of --reader-property"
	lineReader        = "org.apache.kafka.tools.LineMessageReader"
)

func syntax() *cli.Jopt {
	return &cli.Jopt{
		About:         "Writes each line of standard input to a topic.",
		AlwaysChanges: true,
		Needs:         []string{"topic"},
		Options: []cli.Option{
			{Name: "bootstrap-server", Arg: "host:port,…", Help: "(required) brokers to connect to"},
			{Name: "topic", Arg: "topic", Help: "(required) where the records go"},
			{Name: "partition", Arg: "number", Help: "write to this partition, whatever the key"},
			{Name: "whole-input", Help: "read all of standard input as one line, line breaks included"},
			{Name: "reader-property", Arg: "key=value", Many: true, Help: "how a line is read: parse.key and parse.headers (false), key.separator and headers.delimiter (tab), " +
				"headers.separator (,), headers.key.separator (:), null.marker (a text that stands for null), ignore.error (false)"},
			{Name: "reader-config", Arg: "file", Help: "a file with settings like those of --reader-property"},
			{Name: "property", Arg: "key=value", Many: true, Help: oldReaderProperty},
			{Name: "line-reader", Arg: "class", Help: "only Apache Kafka's " + lineReader + " is known"},
			{Name: "command-property", Arg: "key=value", Many: true, Help: "a setting of the producer"},
			{Name: "command-config", Arg: "file", Help: "a file with settings of the producer, for example for TLS and SASL"},
			{Name: "producer-property", Arg: "key=value", Many: true, Help: "the old name of --command-property"},
			{Name: "producer.config", Arg: "file", Help: "the old name of --command-config"},
			{Name: "sync", Help: "wait for each record's acknowledgement before reading the next"},
			{Name: "compression-codec", Arg: "codec", Optional: true, Help: "none, gzip, snappy, lz4 or zstd; gzip without a value"},
			{Name: "request-required-acks", Arg: "acks", Help: "all, 1 or 0 (all)"},
			{Name: "timeout", Arg: "ms", Help: "how long a record may wait for others of its batch (1000)"},
			{Name: "batch-size", Arg: "bytes", Help: "size of a batch (16384)"},
			{Name: "max-partition-memory-bytes", Arg: "bytes", Help: "the old name of --batch-size"},
			{Name: "max-memory-bytes", Arg: "bytes", Help: "records that wait to be sent (33554432)"},
			{Name: "max-block-ms", Arg: "ms", Help: "how long a topic may be unknown (60000)"},
			{Name: "message-send-max-retries", Arg: "n", Help: "retries; by default a record is retried until delivery.timeout.ms has passed"},
			{Name: "retry-backoff-ms", Arg: "ms", Help: "backoff between retries (100)"},
			{Name: "request-timeout-ms", Arg: "ms", Help: "how long the in-sync replicas may take for a request (1500)"},
			{Name: "metadata-expiry-ms", Arg: "ms", Help: "maximum age of cached metadata (300000)"},
			{Name: "socket-buffer-size", Arg: "bytes", Help: "without effect: the system sizes the buffer"},
		},
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 --topic orders < orders.txt",
			"--bootstrap-server 127.0.0.1:9092 --topic orders --reader-property parse.key=true --reader-property key.separator=:",
		},
	}
}

// Command is kafka-console-producer.
func Command() cli.Command {
	return cli.NewCommand("console-producer", "Write lines of text to a topic", syntax, run)
}

func run(ctx context.Context, e *cli.Env, g *cli.Given) error {
	if err := checkFlags(e, g); err != nil {
		return err
	}
	props, err := settings(g)
	if err != nil {
		return err
	}
	reading, err := client.Load(g.Value("reader-config"), g.Properties("reader-property", "property"))
	if err != nil {
		return err
	}
	lines, err := newReader(e, g.Value("topic"), reading)
	if err != nil {
		return err
	}
	if g.Has("whole-input") {
		lines.in.Split(splitAtEnd)
	}
	if e.Dialogue {
		lines.ask = func() { e.Printf(">") }
	}
	warning := &replicaWarning{env: e, refused: map[string]bool{}}
	options := client.Options{Bootstrap: g.Value("bootstrap-server"), Name: "console-producer", Observe: warning.observe}
	var more []kgo.Opt
	if g.Has("partition") {
		partition, err := g.Int("partition", 0)
		if err != nil || partition < 0 {
			return cli.Failf("--partition takes a number from 0, not %q", g.Value("partition"))
		}
		lines.partition, more = int32(partition), append(more, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	p, err := client.NewProducer(e, options, props, more...)
	if err != nil {
		return err
	}
	defer func() { p.Close() }()
	if g.Has("sync") {
		return warning.explain(inTurn(ctx, lines, p))
	}
	return send(ctx, e, lines, p, warning)
}

func checkFlags(e *cli.Env, g *cli.Given) error {
	if !g.Has("bootstrap-server") {
		return cli.Failf("Error while validating the bootstrap address")
	}
	if err := client.CheckAddresses(g.Value("bootstrap-server")); err != nil {
		return err
	}
	for _, old := range [][2]string{{"reader-property", "property"}, {"command-property", "producer-property"}, {"command-config", "producer.config"}} {
		if g.Has(old[0]) && g.Has(old[1]) {
			return cli.Failf("Options --%s and --%s cannot be specified together.", old[0], old[1])
		}
		if g.Has(old[1]) {
			e.KafkaOnly().Printf("Warning: --%s is deprecated and will be removed in a future version. Use --%s instead.\n", old[1], old[0])
		}
	}
	if g.Has("max-partition-memory-bytes") {
		e.KafkaOnly().Println("Warning: --max-partition-memory-bytes is deprecated and will be removed in Apache Kafka 5.0. Use --batch-size instead.")
	}
	if r := g.Or("line-reader", lineReader); r != lineReader {
		return &cli.Failure{Text: r, Hint: "no Java class can be loaded here; there is " + lineReader, Code: 1}
	}
	return nil
}

// flags are settings with a flag of their own; it wins over a file, and its default over nothing.
var flags = []struct {
	name, key, without string
	number             bool
}{
	{"request-required-acks", "acks", "-1", false},
	{"timeout", "linger.ms", "1000", true},
	{"max-partition-memory-bytes", "batch.size", "16384", true},
	{"batch-size", "batch.size", "16384", true},
	{"max-memory-bytes", "buffer.memory", "33554432", true},
	{"max-block-ms", "max.block.ms", "60000", true},
	{"message-send-max-retries", "retries", "", true},
	{"retry-backoff-ms", "retry.backoff.ms", "100", true},
	{"request-timeout-ms", "request.timeout.ms", "1500", true},
	{"metadata-expiry-ms", "metadata.max.age.ms", "300000", true},
	{"socket-buffer-size", "send.buffer.bytes", "", true},
}

func settings(g *cli.Given) (client.Properties, error) {
	props, err := client.Load(g.Value("command-config")+g.Value("producer.config"), g.Properties("command-property", "producer-property"))
	if err != nil {
		return nil, err
	}
	for _, f := range flags {
		if f.number {
			if _, err := g.Long(f.name, 0); err != nil {
				return nil, err
			}
		}
		if _, there := props[f.key]; g.Has(f.name) || !there && f.without != "" {
			props[f.key] = g.Or(f.name, f.without)
		}
	}
	if g.Has("compression-codec") {
		props["compression.type"] = g.Or("compression-codec", "gzip")
	}
	return props, nil
}

// send writes lines as fast as they come. What fails is told and does not stop the others.
func send(ctx context.Context, e *cli.Env, lines *reader, p *client.Producer, warning *replicaWarning) error {
	told := func(r *kgo.Record, err error) {
		if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, kgo.ErrClientClosed) { // Drain tells of these at once
			return
		}
		err = warning.explain(err)
		e.MarkFailed()
		e.Errorf(e.Wording("ERROR Error when sending message to topic %s with key: %s, value: %s with error:\n%v",
			"A record for topic %s (key: %s, value: %s) failed: %v"), r.Topic, size(r.Key), size(r.Value), err)
	}
	sending, cancel := client.WithGrace(ctx)
	defer cancel()
	f := follow(lines)
	for r := f.next(ctx); r != nil; r = f.next(ctx) {
		p.Produce(sending, r, told)
	}
	p.AwaitResponses(sending)
	return f.end(ctx)
}

// feed are the lines that were read beside the caller, who would otherwise not notice Ctrl-C while nothing is typed.
type feed struct {
	records chan *kgo.Record
	err     error // what ended the reading, once records is closed
}

func follow(lines *reader) *feed {
	const ahead = 1024
	f := &feed{records: make(chan *kgo.Record, ahead)}
	go func() {
		defer close(f.records)
		for {
			r, err := lines.next()
			if err != nil {
				if !errors.Is(err, io.EOF) {
					f.err = err
				}
				return
			}
			f.records <- r
		}
	}()
	return f
}

// end is what ended the reading, nil for the last line or when the tool was to end.
func (f *feed) end(ctx context.Context) error {
	if ctx.Err() != nil {
		return nil
	}
	return f.err
}

// next is nil at the end, or when the tool is to end.
func (f *feed) next(ctx context.Context) *kgo.Record {
	select {
	case <-ctx.Done():
		return nil
	case r := <-f.records:
		return r
	}
}

func size(b []byte) string {
	if b == nil {
		return "null"
	}
	return fmt.Sprintf("%d bytes", len(b))
}

// inTurn waits for each answer; the first that is an error ends it.
func inTurn(ctx context.Context, lines *reader, p *client.Producer) error {
	sending, cancel := client.WithGrace(ctx)
	defer cancel()
	f := follow(lines)
	for r := f.next(ctx); r != nil; r = f.next(ctx) {
		answer := make(chan error, 1)
		p.Produce(sending, r, func(_ *kgo.Record, err error) { answer <- err })
		p.AwaitResponses(sending)
		if sending.Err() != nil {
			return sending.Err()
		}
		if err := <-answer; err != nil {
			return err
		}
	}
	return f.end(ctx)
}

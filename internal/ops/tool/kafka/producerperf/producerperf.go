// Package producerperf is the command kafka-producer-perf-test: how fast a cluster takes records.
//
//	payload.go  what is sent
//	report.go   what is printed
package producerperf

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/base/rng"
	"weir/internal/common/protocol/uuid"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/perf"
)

func syntax() *cli.Argparse {
	const payload = "payload"
	return &cli.Argparse{
		About: "Measures how fast records are written.",
		Flags: []cli.Flag{
			{Long: "bootstrap-server", Value: "BOOTSTRAP-SERVER", Help: "brokers to connect to, host:port,…"},
			{Long: "topic", Value: "TOPIC", Required: true, Help: "where the records go"},
			{Long: "num-records", Value: "NUM-RECORDS", Required: true, Kind: cli.Long, Help: "how many"},
			{Long: "payload-delimiter", Value: "PAYLOAD-DELIMITER", Help: `the delimiter between the values in the file of --payload-file (\n)`},
			{Long: "throughput", Value: "THROUGHPUT", Required: true, Kind: cli.Double, Help: "records a second at most; -1 for no limit"},
			{Long: "producer-props", Value: "PROP-NAME=PROP-VALUE", Nargs: "+", Help: "the old name of --command-property"},
			{Long: "command-property", Value: "PROP-NAME=PROP-VALUE", Nargs: "+", Help: "settings of the producer, for example linger.ms=10 batch.size=32768"},
			{Long: "producer.config", Value: "CONFIG-FILE", Help: "the old name of --command-config"},
			{Long: "command-config", Value: "CONFIG-FILE", Help: "a file with settings of the producer"},
			{Long: "print-metrics", Help: "print at the end what went over the network"},
			{Long: "transactional-id", Value: "TRANSACTIONAL-ID", Help: "write in transactions under this id"},
			{Long: "transaction-duration-ms", Value: "TRANSACTION-DURATION", Kind: cli.Long, Help: "commit after so long; without it after 3000, if there is a transactional id"},
			{Long: "warmup-records", Value: "WARMUP-RECORDS", Kind: cli.Long, Help: "so many at the beginning are left out of a second summary (0)"},
			{Long: "reporting-interval", Value: "INTERVAL-MS", Kind: cli.Long, Help: "time between lines about the progress (5000)"},
			{Long: "record-key-range", Value: "KEY-RANGE", Number: true, Yields: true, Help: "keys are the numbers from 0 up to, but not including, this one"},
			{Long: "key-distribution", Value: "KEY-DISTRIBUTION", Choices: []string{"none", "range", "random"}, Help: "send no keys, or those of --record-key-range in turn or at random (none)"},
			{Long: "random-seed", Value: "RANDOM-SEED", Kind: cli.Long, Help: "runs with the same seed send the same random keys and values (0)"},
			{Long: "record-size", Value: "RECORD-SIZE", Number: true, Group: payload, Required: true, Help: "send random letters of this length"},
			{Long: "payload-file", Value: "PAYLOAD-FILE", Group: payload, Required: true, Help: "send values from this file, chosen at random"},
			{Long: "payload-monotonic", Group: payload, Required: true, Help: "send the numbers 0, 1, 2, …"},
		},
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 --topic load --num-records 1000000 --record-size 1000 --throughput -1",
			"--bootstrap-server 127.0.0.1:9092 --topic load --num-records 60000 --record-size 1000 --throughput 1000 --command-property acks=1",
		},
	}
}

// Command is kafka-producer-perf-test.
func Command() cli.Command {
	return cli.Command{Name: "producer-perf-test", About: "Measure how fast records are written", Syntax: syntax(), Run: run}
}

const clientID = "perf-producer-client"

func run(ctx context.Context, e *cli.Env, args []string) error {
	s := syntax()
	if len(args) == 0 {
		s.Help(e.Stdout, e.Name)
		return nil
	}
	p, err := s.Parse(e, args)
	if err != nil {
		return err
	}
	if why := wrong(p); why != "" {
		return s.Refuse(p, why)
	}
	props, err := settings(e, p)
	if err != nil {
		return err
	}
	txn := transactions(p, props)
	traffic := perf.NewTraffic()
	var watch []kgo.Opt
	if p.Has("print-metrics") {
		watch = append(watch, traffic.Hook())
	}
	producer, err := client.NewProducer(e, client.Options{Bootstrap: props["bootstrap.servers"], Name: clientID}, props, watch...)
	if err != nil {
		return err
	}
	defer func() { producer.Close() }()
	start := func() *report {
		return newReport(e, p.Long("num-records"), p.Long("warmup-records"), time.Duration(p.LongOr("reporting-interval", 5000))*time.Millisecond)
	}
	if p.Has("record-size") {
		if err := producer.CheckSize(client.Shape{Value: int(p.Number("record-size"))}.Size()); err != nil {
			r := start() // every record would fail, so none is allocated
			r.failed(p.Long("num-records"), err)
			r.end()
			return nil
		}
	}
	random := rng.New(uint64(p.Long("random-seed")))
	keys, longestKey := newKeys(p, random.Split())
	values, longest, err := newPayload(e, p, random)
	if err != nil {
		return err
	}
	r := start()
	l := &load{topic: p.Value("topic"), keys: keys, values: values, report: r, producer: producer, txn: txn}
	if err := producer.Reserve(ctx, l.topic, client.Shape{Key: longestKey, Value: longest}); err != nil {
		return err
	}
	if err := l.send(ctx, p.Long("num-records"), perf.NewPace(p.Double("throughput"))); err != nil {
		return err
	}
	r.end()
	if p.Has("print-metrics") {
		traffic.Print(e, "producer", clientID)
	}
	return nil
}

// wrong says what does not go together.
func wrong(p *cli.Parsed) string {
	keyed := p.Or("key-distribution", "none") != "none"
	switch {
	case p.Long("num-records") <= 0:
		return "--num-records should be greater than zero."
	case p.Has("record-size") && p.Number("record-size") <= 0:
		return "--record-size should be greater than zero."
	case p.Has("warmup-records") && p.Long("warmup-records") >= p.Long("num-records"):
		return "The value for --warmup-records must be strictly fewer than the number of records in the test, --num-records."
	case p.Has("transaction-duration-ms") && p.Long("transaction-duration-ms") <= 0:
		return "--transaction-duration-ms should be greater than zero."
	case p.Has("reporting-interval") && p.Long("reporting-interval") <= 0:
		return "--reporting-interval should be greater than zero."
	case p.Has("record-key-range") && p.Number("record-key-range") <= 0:
		return "--record-key-range should be greater than zero."
	case keyed && !p.Has("record-key-range"):
		return "--record-key-range is required when --key-distribution is 'range' or 'random'."
	case !keyed && p.Has("record-key-range"):
		return "--key-distribution must be 'range' or 'random' when --record-key-range is specified."
	case p.Has("command-property") && p.Has("producer-props"):
		return "--command-property and --producer-props cannot be specified together."
	case p.Has("command-config") && p.Has("producer.config"):
		return "--command-config and --producer.config cannot be specified together."
	case !p.Has("bootstrap-server") && !p.Has("command-property") && !p.Has("producer-props") && !p.Has("producer.config") && !p.Has("command-config"):
		return "At least one of --bootstrap-server, --command-property, --producer-props, --producer.config or --command-config must be specified."
	}
	return ""
}

func settings(e *cli.Env, p *cli.Parsed) (client.Properties, error) {
	for _, old := range [][2]string{{"producer-props", "command-property"}, {"producer.config", "command-config"}} {
		if p.Has(old[0]) {
			e.KafkaOnly().Printf("Option --%s has been deprecated and will be removed in a future version. Use --%s instead.\n", old[0], old[1])
		}
	}
	pairs := append(p.Values("command-property"), p.Values("producer-props")...)
	for _, s := range pairs {
		if !strings.Contains(s, "=") {
			return nil, cli.Failf("Invalid property: %s", s)
		}
	}
	props, err := client.Load(p.Value("command-config")+p.Value("producer.config"), pairs)
	if err == nil && p.Has("bootstrap-server") {
		props["bootstrap.servers"] = p.Value("bootstrap-server")
	}
	return props, err
}

// transactions completes the settings, and says how long each one lasts; 0 for none.
func transactions(p *cli.Parsed, props client.Properties) time.Duration {
	if p.Has("transactional-id") {
		props["transactional.id"] = p.Value("transactional-id")
	}
	if props["transactional.id"] == "" && !p.Has("transaction-duration-ms") {
		return 0
	}
	if props["transactional.id"] == "" {
		props["transactional.id"] = "performance-producer-" + uuid.Random(rng.System()).String()
	}
	return time.Duration(p.LongOr("transaction-duration-ms", 3000)) * time.Millisecond
}

// load sends the records.
type load struct {
	topic    string
	keys     payload
	values   payload
	report   *report
	producer *client.Producer
	txn      time.Duration
	records  sync.Pool // those whose answers have come

	committed bool // at least once
}

func (l *load) send(ctx context.Context, n int64, pace *perf.Pace) error {
	sending, cancel := client.WithGrace(ctx)
	defer cancel()
	var began time.Time // the open transaction
	for i := range n {
		if pace.Wait(ctx) != nil {
			break
		}
		now := time.Now()
		if l.txn > 0 && began.IsZero() {
			if err := l.producer.BeginTransaction(); err != nil {
				return err
			}
			began = now
		}
		r, ok := l.records.Get().(*kgo.Record)
		if !ok {
			r = new(kgo.Record)
		}
		*r = kgo.Record{Topic: l.topic, Key: l.keys.at(i), Value: l.values.at(i), Timestamp: now}
		l.producer.Produce(sending, r, l.answered)
		if l.txn > 0 && now.Sub(began) >= l.txn {
			if err := l.commit(sending); err != nil {
				return err
			}
			began = time.Time{}
		}
	}
	if !began.IsZero() {
		return l.commit(sending)
	}
	l.producer.AwaitResponses(sending)
	return nil
}

func (l *load) commit(ctx context.Context) error {
	if err := l.producer.Flush(ctx); err != nil {
		return err
	}
	if !l.committed {
		// franz-go sends a topic's first records before it stores the topic's partitions, and turns a commit in
		// between into an abort. A producer has nothing to purge, so this only waits for that metadata update.
		client.Library(l.producer.Client).PurgeTopicsFromConsuming(l.topic)
		l.committed = true
	}
	return l.producer.EndTransaction(ctx, kgo.TryCommit)
}

func (l *load) answered(r *kgo.Record, err error) {
	if err != nil {
		l.report.failed(1, err)
	} else {
		l.report.done(len(r.Value), r.Timestamp)
	}
	l.records.Put(r)
}

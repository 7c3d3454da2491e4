// Package produce is weir produce. It writes idempotently with acks=all, and never creates a topic.
//
//	produce.go  sends records
//	input.go    turns lines into records;  json.go  the lines of weir consume -o json
//	encode.go   encodes their JSON by a schema
//	place.go    chooses their partitions
//	tally.go    reports what became of them
package produce

import (
	"context"
	"errors"
	"io"
	"maps"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/keyed"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/admin/setting"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

const (
	// A partition gets five batches in each round trip, so their size decides the speed over a long link.
	largeBatchSize = 512 << 10
	smallBatchSize = 16 << 10 // the clients' default, which every topic must take
)

// Options say what is written.
type Options struct {
	Topic          string
	Value          []byte // the value of the only record; nil to read lines
	Key            []byte
	Headers        []kgo.RecordHeader // added to every record
	Partition      *int32
	Partitioner    keyed.Hash // "" for that of the settings, or else of the topic's records
	KeySeparator   string
	Tombstone      bool // a null value instead of an empty one; with Key, one record and no input
	JSON           bool // the lines are those of weir consume -o json
	KeepPartitions bool // of the JSON lines
	Acknowledge    bool // print a JSON line for each record that was written
	Typed          bool // standard input is a terminal

	KeySchema, ValueSchema schemas.Choice // without a subject, the bytes are written as they are
	Registry               string         // URLs; "" for those of the settings or the cluster
	encoders               encoders
	decoder                *decode.Decoder // checks JSON lines for edits
}

// Run writes records. It stops reading at the first bad line or refused record, and fails unless all were acknowledged.
func Run(ctx context.Context, e *cli.Env, cluster client.Options, o Options) error {
	c, err := client.Connect(cluster)
	if err != nil {
		return err
	}
	defer c.Close()
	topic, err := o.prepare(ctx, c)
	if err != nil {
		return err
	}
	lacks := readMissingRights(ctx, c, topic.Name)
	placer, release, err := o.newPlacer(e, c, cluster, topic, !lacks(kmsg.ACLOperationRead))
	if err != nil {
		return err
	}
	defer release()
	t := &tally{env: e, acknowledge: o.Acknowledge, failed: make(chan struct{})}
	cluster.Observe = t.observe
	props := chooseSettings(ctx, c, topic.Name, !lacks(kmsg.ACLOperationDescribeConfigs))
	if o.Tombstone && !lacks(kmsg.ACLOperationDescribeConfigs) {
		explainTombstone(ctx, e, c, topic.Name)
	}
	partitioner := client.NewPresetPartitioner(props, smallBatchSize)
	newProducer := client.NewProducer
	if o.JSON {
		newProducer = client.NewTimestampProducer
	}
	p, err := newProducer(e, cluster, props, kgo.RecordPartitioner(partitioner), client.LimitRequests(props))
	if err != nil {
		return err
	}
	defer func() { p.Close() }() // a large record replaces the producer's client
	sending, cancel := client.WithGrace(ctx)
	defer cancel()
	go t.watch(sending, topic.Name)
	write := func(line int64, r *kgo.Record) {
		t.add(line)
		p.Produce(sending, r, func(r *kgo.Record, err error) { t.done(line, r, err) })
	}
	inputErr := send(ctx, o.readRecords(sending, e, topic), t, func(in input) error {
		if !needsPlace(in.record) {
			write(in.line, in.record)
			return nil
		}
		records, err := o.place(ctx, placer, partitioner.Count(), in)
		if err != nil {
			return err
		}
		for _, r := range records {
			write(in.line, r)
		}
		return nil
	})
	p.AwaitResponses(sending)
	return t.result(topic.Name, inputErr)
}

func (o *Options) prepare(ctx context.Context, c *client.Client) (admin.Topic, error) {
	topic, err := short.FindTopic(ctx, c, o.Topic)
	if err == nil && o.Partition != nil {
		_, err = topic.SelectPartitions([]int32{*o.Partition})
	}
	if err == nil {
		o.encoders, err = newEncoders(ctx, c, *o)
	}
	if err == nil && o.JSON {
		o.decoder, err = decode.New(o.Registry, c.Props)
	}
	if err == nil && o.JSON {
		o.decoder = o.decoder.WithCluster(c)
	}
	return topic, err
}

// explainTombstone says so if a tombstone will erase nothing. It is still written, because consumers may act on it.
func explainTombstone(ctx context.Context, e *cli.Env, c *client.Client, topic string) {
	const key = "cleanup.policy"
	configs, err := c.TopicConfigs(ctx, client.AnyNode, []string{topic}, key)
	policy, isKnown := configs[topic][key]
	if err == nil && isKnown && !strings.Contains(policy, "compact") {
		e.Errorf("Warning: %s is not compacted, so a tombstone erases nothing there. The key's earlier records stay, "+
			"and consumers get one more with a null value.", topic)
	}
}

// chooseSettings returns those of the producer. Without the topic's max.message.bytes, it keeps the clients' limits.
func chooseSettings(ctx context.Context, c *client.Client, topic string, mayReadLimit bool) client.Properties {
	props := client.Properties{}
	var limit int
	var known bool
	if mayReadLimit {
		limit, known = readSizeLimit(ctx, c, topic)
	}
	if known {
		large := min(limit/2, largeBatchSize) // a broker that compresses a batch can enlarge it
		props["max.request.size"] = strconv.Itoa(limit)
		props["batch.size"] = strconv.Itoa(max(min(limit, smallBatchSize), large))
		props["buffer.memory"] = strconv.Itoa(max(min(limit, MaxInput), client.DefaultBufferMemory))
	}
	maps.Copy(props, c.Props)
	props["acks"], props["enable.idempotence"] = "all", "true"
	delete(props, "transactional.id")
	delete(props, "partitioner") // the placer has it
	return props
}

// readSizeLimit returns the topic's max.message.bytes.
func readSizeLimit(ctx context.Context, c *client.Client, topic string) (limit int, known bool) {
	settings, err := setting.Read(ctx, c, client.TopicResource(topic))
	if err != nil {
		return 0, false
	}
	setting, err := short.FindSetting(settings, "max.message.bytes")
	if err != nil || setting.Value == nil {
		return 0, false
	}
	limit, err = strconv.Atoi(*setting.Value)
	return limit, err == nil
}

// readMissingRights returns a test for the rights on a topic that the client is known to lack. Brokers would log an
// attempt to use one as a denial.
func readMissingRights(ctx context.Context, c *client.Client, topic string) (lacks func(kmsg.ACLOperation) bool) {
	req := client.MetadataRequest(topic)
	req.IncludeTopicAuthorizedOperations = true
	resp, err := client.Send[*kmsg.MetadataResponse](ctx, c, "describeTopics", req)
	var allowed int32 // positive only if the broker has filled it in
	if err == nil && len(resp.Topics) == 1 {
		allowed = resp.Topics[0].AuthorizedOperations
	}
	return func(operation kmsg.ACLOperation) bool { return allowed > 0 && allowed&(1<<operation) == 0 }
}

// send returns why it stopped before the end of the input, unless a record failed.
func send(ctx context.Context, groups <-chan []input, t *tally, produce func(input) error) error {
	for group := []input(nil); ; {
		select {
		case <-t.failed: // first, so that no record is sent once a failure is known
			return nil
		default:
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if len(group) == 0 {
			select {
			case <-ctx.Done():
			case <-t.failed:
			case group = <-groups:
			}
			continue
		}
		in := group[0]
		group = group[1:]
		if errors.Is(in.err, io.EOF) {
			return nil
		}
		if in.err != nil {
			return in.err
		}
		if err := produce(in); err != nil {
			return err
		}
	}
}

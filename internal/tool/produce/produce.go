// Package produce is weir produce. It writes idempotently with acks=all, and never creates a topic.
//
//	produce.go  sends records and counts their acknowledgements
//	input.go    turns lines into records
//	encode.go   encodes their JSON by a schema
package produce

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/admin/schemas"
	"weir/internal/admin/setting"
	"weir/internal/base/clock"
	"weir/internal/cli"
	"weir/internal/tool/internal/short"
)

const (
	hintDelay        = 3 * time.Second
	defaultBatchSize = 16 << 10
)

// Options say what is written.
type Options struct {
	Topic          string
	Value          []byte // the value of the only record; nil to read lines
	Key            []byte
	Headers        []kgo.RecordHeader // added to every record
	Partition      *int32
	KeySeparator   string
	Tombstone      bool // a null value instead of an empty one; with Key, one record and no input
	JSON           bool // the lines are those of weir consume -o json
	KeepPartitions bool // of the JSON lines
	Acknowledge    bool // print a JSON line for each record that was written
	Typed          bool // standard input is a terminal

	KeySchema, ValueSchema schemas.Choice // without a subject, the bytes are written as they are
	Registry               string         // URLs; "" for those of the settings or the cluster
	encoders               encoders
}

// Run writes records. It stops reading at the first bad line or refused record, and fails unless all were acknowledged.
func Run(ctx context.Context, e *cli.Env, cluster client.Options, o Options) error {
	topic, props, err := o.prepare(ctx, cluster)
	if err != nil {
		return err
	}
	var more []kgo.Opt
	if o.Partition != nil || o.KeepPartitions {
		more = append(more, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	newProducer := client.NewProducer
	if o.JSON {
		newProducer = client.NewTimestampProducer
	}
	p, err := newProducer(e, cluster, props, more...)
	if err != nil {
		return err
	}
	defer func() { p.Close() }() // a large record replaces the producer's client
	sending, cancel := client.WithGrace(ctx)
	defer cancel()
	t := &tally{env: e, acknowledge: o.Acknowledge, failed: make(chan struct{})}
	go t.watch(sending, topic.Name)
	inputErr := send(ctx, o.readRecords(sending, e, topic), t, func(in input) {
		t.add()
		p.Produce(sending, in.record, func(r *kgo.Record, err error) { t.done(in.line, r, err) })
	})
	p.AwaitResponses(sending)
	return t.result(topic.Name, inputErr)
}

func (o *Options) prepare(ctx context.Context, cluster client.Options) (admin.Topic, client.Properties, error) {
	c, err := client.Connect(cluster)
	if err != nil {
		return admin.Topic{}, nil, err
	}
	defer c.Close()
	topic, err := short.FindTopic(ctx, c, o.Topic)
	if err == nil && o.Partition != nil {
		_, err = topic.SelectPartitions([]int32{*o.Partition})
	}
	if err == nil {
		o.encoders, err = newEncoders(ctx, c, *o)
	}
	if err != nil {
		return topic, nil, err
	}
	props := client.Properties{}
	if limit, known := readSizeLimit(ctx, c, topic.Name); known {
		props["max.request.size"] = strconv.Itoa(limit)
		props["batch.size"] = strconv.Itoa(min(limit, defaultBatchSize))
		props["buffer.memory"] = strconv.Itoa(max(min(limit, MaxInput), client.DefaultBufferMemory))
	}
	maps.Copy(props, c.Props)
	props["acks"], props["enable.idempotence"] = "all", "true"
	delete(props, "transactional.id")
	return topic, props, nil
}

// readSizeLimit returns the topic's max.message.bytes. A producer need not be allowed to read it, and then keeps the
// clients' default limit.
func readSizeLimit(ctx context.Context, c *client.Client, topic string) (limit int, known bool) {
	if hidesSettings(ctx, c, topic) { // brokers would log the attempt as a denial
		return 0, false
	}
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

// hidesSettings reports whether the client is known to lack DESCRIBE_CONFIGS on the topic.
func hidesSettings(ctx context.Context, c *client.Client, topic string) bool {
	req := client.MetadataRequest(topic)
	req.IncludeTopicAuthorizedOperations = true
	resp, err := client.Send[*kmsg.MetadataResponse](ctx, c, "describeTopics", req)
	if err != nil || len(resp.Topics) != 1 {
		return false
	}
	allowed := resp.Topics[0].AuthorizedOperations // positive only if the broker has filled it in
	return allowed > 0 && allowed&(1<<kmsg.ACLOperationDescribeConfigs) == 0
}

// send returns why it stopped before the end of the input, unless a record failed.
func send(ctx context.Context, inputs <-chan input, t *tally, produce func(input)) error {
	for {
		select {
		case <-t.failed: // first, so that no record is sent once a failure is known
			return nil
		default:
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-t.failed:
			return nil
		case in := <-inputs:
			if errors.Is(in.err, io.EOF) {
				return nil
			}
			if in.err != nil {
				return in.err
			}
			produce(in)
		}
	}
}

// tally counts what became of the records.
type tally struct {
	env         *cli.Env
	acknowledge bool
	failed      chan struct{} // closed at the first failure

	mu                     sync.Mutex
	sent, settled, written int64
	failure                error // of the earliest line that failed
	failedLine             int64
	last                   *kgo.Record
}

func (t *tally) add() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sent++
}

func (t *tally) done(line int64, r *kgo.Record, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.settled++
	switch {
	case err == nil:
		t.written, t.last = t.written+1, r
		if t.acknowledge {
			fmt.Fprintf(t.env.Stdout, `{"line":%d,"topic":%q,"partition":%d,"offset":%d}`+"\n", line, r.Topic, r.Partition, r.Offset)
		}
	case t.failure == nil:
		close(t.failed)
		fallthrough
	case line < t.failedLine:
		t.failure, t.failedLine = err, line
	}
}

// watch explains a stall, because the client library retries in silence.
func (t *tally) watch(ctx context.Context, topic string) {
	for waiting := int64(-1); ; {
		if !clock.WaitAtMost(ctx, clock.System{}, nil, hintDelay) {
			return
		}
		t.mu.Lock()
		sent, settled := t.sent, t.settled
		t.mu.Unlock()
		if settled == waiting {
			t.env.Hint("waiting for acknowledgements; weir topic describe %s shows whether enough replicas are in sync", topic)
			return
		}
		if waiting = -1; sent > settled {
			waiting = settled
		}
	}
}

func (t *tally) result(topic string, inputErr error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	var interrupted error
	if errors.Is(inputErr, context.Canceled) { // it is not reported, and would hide the count
		interrupted, inputErr = inputErr, nil
	}
	if t.written < t.sent {
		text := fmt.Sprintf("%d of %s acknowledged", t.written, cli.Count(t.sent, "record"))
		failure := &cli.Failure{Code: 1, Text: text}
		if t.failure != nil {
			failure.Text += fmt.Sprintf("; the first that failed is from line %d: %v", t.failedLine, t.failure)
		}
		switch {
		case errors.Is(t.failure, kerr.UnknownTopicOrPartition), errors.Is(t.failure, kerr.UnknownTopicID):
			failure.Hint = "topic " + topic + " was probably deleted, together with the acknowledged records"
		case errors.Is(t.failure, kerr.InvalidRecord):
			failure.Hint = "a compacted topic needs a key in every record; weir topic config shows cleanup.policy"
		case errors.Is(t.failure, kerr.PolicyViolation):
			failure.Hint = "a mirror topic refuses producers; weir topic describe shows whether this is one"
		case errors.Is(t.failure, kerr.MessageTooLarge):
			failure.Hint = "the limit is the topic's max.message.bytes, unless the client's settings have max.request.size or buffer.memory"
		}
		return short.Failures(failure, inputErr)
	}
	if inputErr != nil {
		return cli.Wrap("stopped after writing "+cli.Count(t.written, "record")+": ", inputErr)
	}
	switch {
	case t.acknowledge:
	case t.written == 1:
		t.env.Errorf("Wrote 1 record to %s-%d at offset %d.", topic, t.last.Partition, t.last.Offset)
	default:
		t.env.Errorf("Wrote %d records to %s.", t.written, topic)
	}
	return interrupted
}

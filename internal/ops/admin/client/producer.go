package client

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/cli"
)

// Producer sends records with the settings, and without them the defaults, of Apache Kafka's producers: acks=all, idempotent,
// batches of 16 KiB that wait 5 ms for more, keys hashed with murmur2, records without a key staying with a partition for the
// size of a batch.
type Producer struct {
	*Client
	// MaxBlock is how long a topic may be unknown.
	MaxBlock time.Duration

	env        Command
	o          Options
	props      Properties
	opts       []kgo.Opt
	batch      int // the most bytes of a batch now
	maxRequest int // the most bytes of a record
	memory     int // the most bytes that wait to be sent
	topics     map[string]error
	timeout    time.Duration // of each record, if the client library does not apply it
}

// DefaultBufferMemory is the default of buffer.memory.
const DefaultBufferMemory = 32 << 20

// NewProducer prepares a producer. Settings that have no effect are told about in one hint.
func NewProducer(e Command, o Options, props Properties, more ...kgo.Opt) (*Producer, error) {
	s := &settings{props: props}
	o.Env = e
	p := &Producer{env: e, o: o, props: props, topics: map[string]error{}}
	p.MaxBlock = s.millis("max.block.ms", time.Minute)
	p.maxRequest = int(s.int("max.request.size", 1<<20, 0))
	p.batch = int(s.int("batch.size", 16384, 0))
	p.memory = int(max(1, s.long("buffer.memory", DefaultBufferMemory, 0)))
	partitioner := kgo.RecordPartitioner(s.partitioner(p.batch, true))
	p.opts = slices.Concat(s.delivery(), s.pace(), []kgo.Opt{partitioner}, s.connections(), more)
	p.opts = append(p.opts, kgo.MaxBufferedBytes(p.memory), kgo.WithHooks(newConnectWarning(e, props)))
	s.classes("interceptor.classes", nil)
	s.known = append(s.known, "key.serializer", "value.serializer") // bytes are bytes
	if s.err != nil {
		return nil, s.err
	}
	s.hint(e)
	e.AnnounceCluster() // before the user types a record
	return p, p.open()
}

// NewTimestampProducer is NewProducer for records that bring their own timestamps. The client library counts delivery.timeout.ms
// from a record's timestamp, so it would fail old records at once and retry future ones for too long.
func NewTimestampProducer(e Command, o Options, props Properties, more ...kgo.Opt) (*Producer, error) {
	p, err := NewProducer(e, o, props, slices.Concat(more, []kgo.Opt{kgo.RecordDeliveryTimeout(0)})...)
	if err != nil {
		return nil, err
	}
	p.timeout = (&settings{props: props}).deliveryTimeout()
	return p, nil
}

// smallestBatch is the least that the client takes for a limit.
const smallestBatch = 512

func (p *Producer) open() error {
	limit := int32(min(max(p.batch, smallestBatch), math.MaxInt32/4))
	c, err := Open(p.o, p.props, slices.Concat(p.opts, []kgo.Opt{kgo.ProducerBatchMaxBytes(limit)})...)
	if err != nil {
		return err
	}
	p.Client = c
	for topic, err := range p.topics {
		if err == nil {
			p.watch(topic)
		}
	}
	return nil
}

func (p *Producer) watch(topic string) {
	c := p.Client
	go c.watchTopic(topic, func() bool { return Library(c).BufferedProduceRecords() > 0 })
}

// delivery are the settings that say when a record counts as written.
func (s *settings) delivery() []kgo.Opt {
	acks := s.word("acks", "all", "all", "-1", "0", "1")
	_, asked := s.props["enable.idempotence"]
	idempotent := s.bool("enable.idempotence", true)
	inFlight := s.int("max.in.flight.requests.per.connection", 5, 1)
	var out []kgo.Opt
	switch acks {
	case "0":
		out = append(out, kgo.RequiredAcks(kgo.NoAck()))
	case "1":
		out = append(out, kgo.RequiredAcks(kgo.LeaderAck()))
	default:
		out = append(out, kgo.RequiredAcks(kgo.AllISRAcks()))
	}
	waits := acks == "all" || acks == "-1"
	if asked && idempotent && !waits && s.err == nil {
		s.err = cli.Failf("Must set acks to all in order to use the idempotent producer. Otherwise we cannot guarantee idempotence.")
	}
	if idempotent = idempotent && waits; !idempotent {
		out = append(out, kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(int(inFlight)))
	}
	if id, ok := s.get("transactional.id"); ok && id != "" {
		out = append(out, kgo.TransactionalID(id), kgo.TransactionTimeout(s.millis("transaction.timeout.ms", time.Minute)))
	} else if idempotent {
		out = append(out, kgo.AllowIdempotentProduceCancellation()) // so that delivery.timeout.ms holds
	}
	if n := s.int("retries", math.MaxInt32, 0); n < math.MaxInt32 {
		out = append(out, kgo.RecordRetries(int(n)))
	}
	const least = 100 * time.Millisecond // the client takes no less
	return append(out,
		kgo.RecordDeliveryTimeout(s.deliveryTimeout()),
		kgo.ProduceRequestTimeout(s.millisWithin("request.timeout.ms", 30*time.Second, least, unlimited)),
	)
}

func (s *settings) deliveryTimeout() time.Duration {
	return s.millisWithin("delivery.timeout.ms", 2*time.Minute, time.Second, unlimited)
}

// pace are the settings for how much is gathered before it is sent.
func (s *settings) pace() []kgo.Opt {
	return []kgo.Opt{
		kgo.ProducerLinger(s.millisWithin("linger.ms", 5*time.Millisecond, 0, time.Minute)),
		kgo.ProducerBatchCompression(s.codec()),
	}
}

func (s *settings) codec() kgo.CompressionCodec {
	name := s.word("compression.type", "none", "none", "gzip", "snappy", "lz4", "zstd")
	level := func(codec kgo.CompressionCodec) kgo.CompressionCodec {
		key := "compression." + name + ".level"
		if _, ok := s.props[key]; !ok {
			return codec
		}
		return codec.WithLevel(int(s.int(key, 0, math.MinInt32)))
	}
	switch name {
	case "gzip":
		return level(kgo.GzipCompression())
	case "snappy":
		return kgo.SnappyCompression()
	case "lz4":
		return level(kgo.Lz4Compression())
	case "zstd":
		return level(kgo.ZstdCompression())
	}
	return kgo.NoCompression()
}

// LimitRequests keeps requests near max.request.size. With large batches for many partitions, one could otherwise
// carry the whole buffer, and time out on a slow link.
func LimitRequests(props Properties) kgo.Opt {
	const least, most, head = 1 << 20, 1 << 30, 64 << 10
	s := &settings{props: props}
	largest := max(s.int("max.request.size", 0, 0), s.int("batch.size", 0, 0), least)
	return kgo.BrokerMaxWriteBytes(int32(min(largest+head, most)))
}

// Find waits until a topic is there, which makes brokers create it where that is allowed.
func (p *Producer) Find(ctx context.Context, topic string) error {
	if err, ok := p.topics[topic]; ok {
		return err
	}
	return p.await(ctx, topic)
}

// await is apart from Find, which runs for each record, because it moves its arguments to the heap.
func (p *Producer) await(ctx context.Context, topic string) error {
	limit, cancel := context.WithTimeout(ctx, p.MaxBlock)
	defer cancel()
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}, AllowAutoTopicCreation: true}
	c := p.Client
	slow := time.AfterFunc(hintDelay, func() { c.hintTopic(limit, topic) })
	defer slow.Stop()
	for {
		resp, err := Send[*kmsg.MetadataResponse](limit, c, "listTopics", req)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case IsRejection(err):
			err = errors.Unwrap(err) // with the broker's reason
			if hint := p.props.handshakeHint(err); hint != "" {
				p.env.Hint("%s", hint)
			}
			p.topics[topic] = err
			return err
		case err == nil && len(resp.Topics) == 1 && resp.Topics[0].ErrorCode == 0:
			p.topics[topic] = nil
			p.watch(topic)
			return nil
		case err == nil && len(resp.Topics) == 1 && !kerr.IsRetriable(kerr.ErrorForCode(resp.Topics[0].ErrorCode)):
			err := &Error{resp.Topics[0].ErrorCode, Meaning(resp.Topics[0].ErrorCode)}
			if errors.Is(err, kerr.InvalidTopicException) {
				err.Text = fmt.Sprintf("Invalid topics: [%s]", topic)
			}
			p.topics[topic] = err
			return err
		}
		select {
		case <-limit.Done():
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return &Error{kerr.RequestTimedOut.Code, fmt.Sprintf("Topic %s not present in metadata after %d ms.", topic, p.MaxBlock.Milliseconds())}
		case <-time.After(50 * time.Millisecond): // brokers hear of a new topic a little later
		}
	}
}

// Reserve makes ready for records up to this shape: no batch has to be made larger on the way, which a
// transaction would not survive. A topic that is not there now will not be looked for again: each record fails at once.
func (p *Producer) Reserve(ctx context.Context, topic string, largest Shape) error {
	p.topics[topic] = p.Find(ctx, topic)
	if size := largest.Size(); p.CheckSize(size) == nil {
		return p.fit(ctx, size)
	}
	return nil
}

// Produce sends a record; done is told what became of it, from another goroutine or from this one. Records
// longer than a batch get batches of their size.
func (p *Producer) Produce(ctx context.Context, r *kgo.Record, done func(*kgo.Record, error)) {
	if err := p.Find(ctx, r.Topic); err != nil {
		done(r, err)
		return
	}
	if err := p.fit(ctx, Size(r)); err != nil {
		done(r, err)
		return
	}
	if p.timeout == 0 {
		p.Client.Produce(ctx, r, done)
		return
	}
	limit, cancel := context.WithTimeout(ctx, p.timeout)
	p.Client.Produce(limit, r, func(r *kgo.Record, err error) {
		cancel()
		if errors.Is(err, context.DeadlineExceeded) {
			err = kgo.ErrRecordTimeout
		}
		done(r, err)
	})
}

// gracePeriod is how long records that are on their way are waited for after Ctrl-C.
const gracePeriod = 2 * time.Second

// WithGrace is the context to produce with: it ends a little after its parent, so that what was taken before Ctrl-C is still
// written, but dead brokers do not hold the tool.
func WithGrace(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() { time.AfterFunc(gracePeriod, cancel) })
	return ctx, func() { stop(); cancel() }
}

// AwaitResponses waits for all records. If the context ends first, the producer is closed and the rest fail.
func (p *Producer) AwaitResponses(ctx context.Context) {
	if p.Flush(ctx) == nil {
		return
	}
	p.env.Hint("interrupted before all records were acknowledged: the last ones may not be written")
	p.Close()
	told, cancel := WithGrace(ctx)
	defer cancel()
	_ = p.Flush(told) // only so that the failures are told before the tool's summary
}

// CheckSize refuses a record of this Size if it is too large to be sent.
func (p *Producer) CheckSize(size int) error {
	if size > p.maxRequest {
		return &Error{kerr.MessageTooLarge.Code, fmt.Sprintf(
			"The message is %d bytes when serialized which is larger than %d, which is the value of the max.request.size configuration.", size, p.maxRequest)}
	}
	if size > p.memory { // the client would refuse it too, but Flush does not wait until it has said so
		return &Error{kerr.MessageTooLarge.Code, fmt.Sprintf("The record has %d bytes, and buffer.memory holds only %d.", size, p.memory)}
	}
	return nil
}

// fit refuses a record or makes room for it. Before batches grow, all earlier records are written, so that the order stays.
func (p *Producer) fit(ctx context.Context, size int) error {
	if err := p.CheckSize(size); err != nil || size <= p.batch {
		return err
	}
	if err := p.Flush(ctx); err != nil {
		return err
	}
	p.Close()
	p.batch = min(2*size, p.maxRequest)
	return p.open()
}

// Size is what Apache Kafka's producers take a record for, alone in a batch: an upper bound.
func Size(r *kgo.Record) int {
	n := overhead + sized(len(r.Key)) + sized(len(r.Value)) + varint(len(r.Headers))
	for _, h := range r.Headers {
		n += sized(len(h.Key)) + sized(len(h.Value))
	}
	return n
}

// overhead is the room for the heads of a batch and of a record.
const overhead = 61 + 21

// Shape is a record that is not allocated yet: its lengths, and its number of headers.
type Shape struct{ Key, Value, Headers, HeaderKey, HeaderValue int }

// Size is the Size of such a record.
func (s Shape) Size() int {
	header := min(sized(s.HeaderKey)+sized(s.HeaderValue), math.MaxInt32) // the product must not overflow
	return overhead + sized(s.Key) + sized(s.Value) + varint(s.Headers) + s.Headers*header
}

// sized is the room for n bytes behind their length; null, -1, takes as much as none.
func sized(n int) int {
	n = max(n, 0)
	return varint(n) + n
}

// varint is the room for a number that is not negative, in zigzag form.
func varint(n int) int {
	size := 1
	for n >= 64 {
		n >>= 7
		size++
	}
	return size
}

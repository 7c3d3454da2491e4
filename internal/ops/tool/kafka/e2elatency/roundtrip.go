package e2elatency

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// roundTrips are the records to send: their number, and lengths.
type roundTrips struct {
	topic, acks string
	records     int
	shape       client.Shape
}

// patience is how long a record may take to come back.
const patience = time.Minute

func (r *roundTrips) run(ctx context.Context, e *cli.Env, bootstrap string, props client.Properties) error {
	o := client.Options{Bootstrap: bootstrap, Name: "e2e-latency"}
	sending := maps.Clone(props)
	maps.Copy(sending, client.Properties{"acks": r.acks, "linger.ms": "0"})
	p, err := client.NewProducer(e, o, sending)
	if err != nil {
		return err
	}
	defer func() { p.Close() }()
	if err := p.CheckSize(r.shape.Size()); err != nil {
		return err
	}
	if err := r.create(ctx, e, p); err != nil {
		return err
	}
	topic, err := admin.DescribeTopic(ctx, p.Client, r.topic)
	if err != nil {
		return err
	}
	var partitions []client.Partition
	for _, one := range topic.Partitions {
		partitions = append(partitions, client.Partition{Topic: r.topic, Partition: one.ID})
	}
	ends, err := group.Known(ctx, p.Client, partitions, group.Latest)
	if err != nil {
		return err
	}
	from := map[int32]kgo.Offset{}
	for at, end := range ends {
		from[at.Partition] = kgo.NewOffset().At(end)
	}
	c, err := client.NewConsumer(e, o, props, client.Subscription{Partitions: map[string]map[int32]kgo.Offset{r.topic: from}})
	if err != nil {
		return err
	}
	defer c.Close()
	return r.measure(ctx, e, p, c)
}

// create makes the topic if it is not there.
func (r *roundTrips) create(ctx context.Context, e *cli.Env, p *client.Producer) error {
	if _, err := admin.DescribeTopic(ctx, p.Client, r.topic); !errors.Is(err, admin.ErrNoTopic) {
		return err
	}
	e.Printf("Topic \"%s\" does not exist. Will create topic with 1 partition(s) and replication factor = 1\n", r.topic)
	shape := kmsg.CreateTopicsRequestTopic{Topic: r.topic, NumPartitions: 1, ReplicationFactor: 1}
	if err := admin.CreateTopic(ctx, p.Client, shape, false); err != nil {
		return err
	}
	return p.Find(ctx, r.topic)
}

func (r *roundTrips) measure(ctx context.Context, e *cli.Env, p *client.Producer, c *client.Consumer) error {
	var took []time.Duration
	var sum time.Duration
	progress := e.Progress("records", int64(r.records))
	defer progress.End()
	for i := range r.records {
		progress.At(int64(i))
		one, err := r.send(ctx, p, c)
		if ctx.Err() != nil {
			break
		}
		if err != nil {
			return err
		}
		took = append(took, one)
		if sum += one; i%1000 == 0 {
			progress.End()
			e.Printf("%d\t%s\n", i, cli.Decimal(ms(one), 64))
		}
	}
	progress.End()
	if len(took) == 0 {
		return nil
	}
	e.Printf("Avg latency: %.4f ms\n", ms(sum)/float64(len(took)))
	slices.Sort(took)
	at := func(part float64) int64 { return took[int(part*float64(len(took)))].Milliseconds() }
	e.Printf("Percentiles: 50th = %d, 99th = %d, 99.9th = %d\n", at(0.5), at(0.99), at(0.999))
	return nil
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// send sends a record and waits until it has come back.
func (r *roundTrips) send(ctx context.Context, p *client.Producer, c *client.Consumer) (time.Duration, error) {
	rec := &kgo.Record{Topic: r.topic, Value: letters(r.shape.Value)}
	if r.shape.Key > 0 {
		rec.Key = letters(r.shape.Key)
	}
	for range r.shape.Headers {
		h := kgo.RecordHeader{Key: string(letters(r.shape.HeaderKey))}
		if r.shape.HeaderValue >= 0 {
			h.Value = letters(r.shape.HeaderValue)
		}
		rec.Headers = append(rec.Headers, h)
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	start := time.Now()
	answer := make(chan error, 1)
	p.Produce(ctx, rec, func(_ *kgo.Record, err error) { answer <- err })
	if err := <-answer; err != nil {
		return 0, err
	}
	f := c.PollRecords(ctx, c.MaxPoll)
	took := time.Since(start)
	got := f.Records()
	switch err := client.FatalFetchError(f); {
	case err != nil:
		return 0, err
	case len(got) == 0:
		return 0, fmt.Errorf("poll() timed out before finding a result (timeout:[%dms])", patience.Milliseconds())
	case len(got) > 1:
		return 0, fmt.Errorf("Only one result was expected during this test. We found [%d]", len(got)) //nolint:staticcheck // Apache Kafka's words
	case !bytes.Equal(got[0].Value, rec.Value) || !bytes.Equal(got[0].Key, rec.Key):
		return 0, errors.New("the record that came back is not the one that was sent: is another producer writing to the topic?")
	}
	return took, nil
}

// letters are random capitals.
func letters(n int) []byte {
	out := make([]byte, n)
	for i := range out {
		out[i] = 'A' + byte(rand.IntN(26))
	}
	return out
}

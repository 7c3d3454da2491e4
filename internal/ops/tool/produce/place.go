package produce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/keyed"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/cli"
)

// readTimeout outlasts a failover.
const readTimeout = 15 * time.Second

// newPlacer returns a placer, and a function that releases it.
func (o Options) newPlacer(
	e *cli.Env, c *client.Client, cluster client.Options, topic admin.Topic, mayRead bool,
) (_ *keyed.Placer, release func(), err error) {
	configured, err := keyed.ParseHash(c.Props["partitioner"])
	if err != nil {
		return nil, nil, err
	}
	if c.Props.IgnoresKeys() {
		configured = keyed.Random
	}
	release = func() {}
	if _, isNamed := c.Props["client.id"]; isNamed { // under that id, a sample would count as a use of the topic
		props := maps.Clone(c.Props)
		delete(props, "client.id")
		if c, err = client.Open(cluster, props); err != nil {
			return nil, nil, err
		}
		release = c.Close
	}
	timeout := c.Props.Duration("default.api.timeout.ms", readTimeout)
	p := &keyed.Placer{
		Reader: &reader.Reader{Client: c, Topic: topic, RetryFor: timeout}, MayRead: mayRead,
		Hash: cmp.Or(o.Partitioner, configured), SkipsSearch: o.Partitioner != "",
		OnSlowSearch: func() {
			e.Hint("reading all of %s to find the partitions that hold the key; --partitioner skips this", topic.Name)
		},
	}
	if o.KeySchema.Subject == "" {
		p.OnlyKey = o.Key
	}
	return p, release, nil
}

func needsPlace(r *kgo.Record) bool { return r.Key != nil && r.Partition == keyed.Anywhere }

// place returns a record that needsPlace in its partition, or a tombstone's copy for each of them. count is the
// topic's number of partitions as the producer last saw it.
func (o Options) place(ctx context.Context, p *keyed.Placer, count int, in input) ([]*kgo.Record, error) {
	r := in.record
	if count > len(p.Reader.Topic.Partitions) {
		if err := p.Reload(ctx); err != nil {
			return nil, err
		}
	}
	if r.Value != nil {
		var err error
		r.Partition, err = p.Place(ctx, r.Key)
		return []*kgo.Record{r}, o.explainPlacing(in.line, err)
	}
	if !o.JSON { // a copy has the topic's own keys, also of tombstones whose values are gone
		origin := keyed.FindOrigin(o.encoders.key != nil, o.KeySchema.Version != 0)
		if err := p.CheckForm(ctx, r.Key, origin); err != nil {
			return nil, o.explainPlacing(in.line, err)
		}
	}
	partitions, err := p.PlaceTombstone(ctx, r.Key)
	var copies []*kgo.Record
	for _, partition := range partitions {
		tombstone := *r
		tombstone.Partition = partition
		copies = append(copies, &tombstone)
	}
	return copies, o.explainPlacing(in.line, err)
}

func (o Options) explainPlacing(line int64, err error) error {
	if err == nil {
		return nil
	}
	if _, isMiss := errors.AsType[keyed.FormError](err); isMiss {
		const hint = "--key-subject and --key-version name the key's schema; --partitioner skips this check"
		return &cli.Failure{Code: 1, Text: fmt.Sprintf("line %d: %v", line, err), Hint: hint}
	}
	if _, isUnknown := errors.AsType[*keyed.UnknownError](err); !isUnknown {
		return fmt.Errorf("line %d: finding the key's partition: %w", line, err)
	}
	flags := "--partition"
	if o.JSON {
		flags = "--keep-partitions"
	}
	const choices = "murmur2 for Java, crc32 for librdkafka, fnv1a for Sarama and kafka-go"
	return &cli.Failure{
		Code: 1, Text: fmt.Sprintf("line %d: %v", line, err),
		Hint: "name the producers' hash with --partitioner (" + choices + "), or use " + flags,
	}
}

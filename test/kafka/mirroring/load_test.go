package mirroring

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/load"
)

const (
	events     = "events" // transactions and plain records, interleaved
	state      = "state"  // the same, and compacted
	partitions = 2
)

// sourceLoad writes to a source until it is stopped. What the source holds in the end is what the mirror must hold, so errors only restart a writer.
type sourceLoad struct {
	source *site
	topics []*load.Load
}

func startLoad(t *testing.T, source *site) *sourceLoad {
	writer := func(id string, abortEvery int, codec kgo.CompressionCodec) load.Writer {
		return load.Writer{
			TransactionalID: id, AbortEvery: abortEvery, Options: []kgo.Opt{kgo.ProducerBatchCompression(codec)},
			Sync: true, MayFail: true, Timeout: 15 * time.Second,
		}
	}
	start := func(topic, id, otherID string) *load.Load {
		return load.Start(t, load.Config{
			Topic: topic, Partitions: partitions, Client: source.clientOptions(), Batch: 4, Interval: 50 * time.Millisecond, Patience: patience,
			Compacted: true, // both topics get keys and tombstones
			Writers:   []load.Writer{writer(id, 3, kgo.GzipCompression()), writer(otherID, 3, kgo.NoCompression()), writer("", 0, kgo.Lz4Compression())},
		})
	}
	return &sourceLoad{source, []*load.Load{start(events, "first", "second"), start(state, "third", "fourth")}}
}

// awaitProgress waits until every writer has finished some more rounds.
func (l *sourceLoad) awaitProgress(t *testing.T) {
	t.Helper()
	for _, topic := range l.topics {
		topic.AwaitAcks(t, patience, 5*partitions*topic.Batch)
	}
}

// stop ends the writers, commits a transaction that spans both topics, and has the coordinator abort another.
func (l *sourceLoad) stop(t *testing.T) {
	for _, topic := range l.topics {
		topic.Stop(t)
	}
	l.source.retry(t, "a committed transaction", func(ctx context.Context, client *kgo.Client) error {
		text := []byte("both")
		records := []kgo.Record{{Topic: events, Key: text, Value: text}, {Topic: state, Key: text, Value: text}}
		if err := errors.Join(client.BeginTransaction(), send(ctx, client, records)); err != nil {
			return err
		}
		return client.EndTransaction(ctx, kgo.TryCommit)
	}, kgo.TransactionalID("second"))
	l.source.retry(t, "an open transaction", func(ctx context.Context, client *kgo.Client) error {
		key, headers := []byte("1"), []kgo.RecordHeader{{Key: load.AbortedHeader}}
		records := []kgo.Record{{Topic: events, Key: key, Headers: headers}, {Topic: state, Key: key, Headers: headers}}
		return errors.Join(client.BeginTransaction(), send(ctx, client, records))
	}, kgo.TransactionalID("first"))
	for _, id := range []string{"first", "second", "third", "fourth"} {
		l.source.fence(t, id)
	}
}

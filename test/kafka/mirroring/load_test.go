package mirroring

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

const (
	events     = "events" // transactions and plain records, interleaved
	state      = "state"  // the same, and compacted
	partitions = 2
	// abortedHeader marks the records of a transaction that its writer will abort.
	abortedHeader = "aborted"
)

// writer is one producer of the load. An empty id stands for one without transactions.
type writer struct {
	id     string
	codec  kgo.CompressionCodec
	rounds atomic.Int64
	failed atomic.Value // the text of its last error
}

// load writes to a source until it is stopped. What the source holds in the end is what the mirror must hold, so errors only restart a writer.
type load struct {
	source  *site
	writers []*writer
	cancel  context.CancelFunc
	running sync.WaitGroup
}

func startLoad(t *testing.T, source *site) *load {
	ctx, cancel := context.WithCancel(t.Context())
	l := &load{source: source, cancel: cancel, writers: []*writer{
		{id: "first", codec: kgo.GzipCompression()}, {id: "second", codec: kgo.NoCompression()}, {codec: kgo.Lz4Compression()},
	}}
	for i, w := range l.writers {
		l.running.Go(func() {
			random := rand.New(rand.NewPCG(uint64(i), 0))
			for ctx.Err() == nil {
				w.failed.Store(fmt.Sprint(w.run(ctx, source, random)))
				pause(ctx)
			}
		})
	}
	t.Cleanup(l.running.Wait)
	return l
}

// pause limits the rate.
func pause(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(50 * time.Millisecond):
	}
}

func (w *writer) run(ctx context.Context, source *site, random *rand.Rand) error {
	opts := []kgo.Opt{kgo.ProducerBatchCompression(w.codec)}
	if w.id != "" {
		opts = append(opts, kgo.TransactionalID(w.id))
	}
	client, err := source.connect(opts...)
	if err != nil {
		return err
	}
	defer client.Close()
	defer context.AfterFunc(ctx, client.Close)() // an idempotent producer does not give up by itself
	for ctx.Err() == nil {
		if err := w.writeRound(ctx, client, random); err != nil {
			return err
		}
		w.rounds.Add(1)
	}
	return nil
}

func (w *writer) writeRound(ctx context.Context, client *kgo.Client, random *rand.Rand) error {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	if w.id != "" {
		if err := client.BeginTransaction(); err != nil {
			return err
		}
	}
	headers, commit := []kgo.RecordHeader{{Key: "writer", Value: []byte(w.id)}}, w.id == "" || random.IntN(3) > 0
	if !commit {
		headers = append(headers, kgo.RecordHeader{Key: abortedHeader})
	}
	var records []kgo.Record
	for i := range 16 {
		r := kgo.Record{
			Topic: []string{events, state}[i%2], Partition: random.Int32N(partitions), Key: fmt.Append(nil, "key-", random.IntN(200)),
			Headers: headers,
		}
		if random.IntN(10) > 0 { // else a tombstone
			r.Value = fmt.Appendf(nil, "round %064d", w.rounds.Load())
		}
		records = append(records, r)
	}
	err := send(ctx, client, records)
	if pause(ctx); err != nil || w.id == "" {
		return err
	}
	return client.EndTransaction(ctx, kgo.TransactionEndTry(commit))
}

// awaitProgress waits until every writer has finished some more rounds.
func (l *load) awaitProgress(t *testing.T) {
	t.Helper()
	for _, w := range l.writers {
		want := w.rounds.Load() + 5
		testnode.Until(t, patience, "progress of the writer "+w.id, func() error {
			if w.rounds.Load() < want {
				return errors.New(fmt.Sprint("its last error: ", w.failed.Load()))
			}
			return nil
		})
	}
}

// stop ends the writers wherever they are, and aborts what they leave open.
func (l *load) stop(t *testing.T) {
	l.cancel()
	l.running.Wait()
	for _, w := range l.writers {
		if w.id != "" {
			l.source.fence(t, w.id)
		}
	}
}

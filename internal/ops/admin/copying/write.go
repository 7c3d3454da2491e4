package copying

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/poll"
	"weir/internal/common/protocol/batch"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

const (
	// roundTime is how long a round takes records. Readers of committed records see none of them until it ends.
	roundTime = time.Second
	// transactionTimeout is for how long a killed copy can hold up those readers.
	transactionTimeout = 30 * time.Second
	// commitTimeout bounds the end of a round. It outlasts the death of a broker's machine.
	commitTimeout = 2 * time.Minute
	// A round's size adapts between these bounds, so that it ends well before its timeout over a slow link too.
	leastRoundBytes, mostRoundBytes = 256 << 10, 32 << 20
	// usualBatchBytes fits a topic with the default limit.
	usualBatchBytes = 1_000_000
)

// Progress is what a run has copied and stored.
type Progress struct {
	Records   int64
	Left      int64 // offsets
	Omissions       // only in the result
}

// Run copies the records, and calls show after each round. It also returns its progress with an error.
func (plan *Plan) Run(ctx context.Context, show func(Progress)) (Progress, error) {
	w, err := plan.openWriter(ctx, show)
	if err != nil {
		return Progress{Left: plan.CountOffsets()}, err
	}
	defer w.producer.Close()

	reading, stopReading := context.WithCancel(ctx)
	defer stopReading()
	chunks := make(chan chunk, 4)
	var omitted Omissions
	var readErr error
	go func() {
		defer close(chunks)
		omitted, readErr = plan.readChunks(reading, chunks)
	}()
	// After an interrupt, the open round gets a moment to end.
	writing, cancel := client.WithGrace(ctx)
	defer cancel()
	err = w.writeAll(ctx, writing, chunks)
	if err != nil {
		w.abortRound(ctx)
	} else {
		// A transaction's offsets appear shortly after its commit. A run that follows at once should see them.
		admin.Await(writing, func() bool { return plan.checkAlone(writing, w.stored) == nil })
	}
	stopReading()
	for range chunks { // This waits for the reader to return.
	}
	w.progress.Omissions = omitted
	return w.progress, explainFencing(cmp.Or(err, ctx.Err(), readErr))
}

func explainFencing(err error) error {
	if errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidProducerEpoch) {
		return fmt.Errorf("another run of this copy has taken over, or its transaction has timed out: %w", err)
	}
	return err
}

// writer writes records in rounds. Only failure is used by other goroutines.
type writer struct {
	plan     *Plan
	producer *client.Client
	show     func(Progress)
	failure  atomic.Pointer[error] // the first record that was refused

	stored, left ranges // as of the last round, and once the open round has ended
	progress     Progress
	nextRecordAt time.Time // by the rate

	roundStart   time.Time
	roundRecords int64 // 0 while no round is open
	roundBytes   int
	roundLimit   int
}

func (plan *Plan) openWriter(ctx context.Context, show func(Progress)) (*writer, error) {
	opts := []kgo.Opt{
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(chooseCodec(plan.codec)),
		kgo.ProducerBatchMaxBytesFn(func(topic string) int32 {
			return cmp.Or(plan.targets[topic].batchBytes, usualBatchBytes) // The library also asks for the topic "".
		}),
		kgo.MaxBufferedRecords(math.MaxInt32), // The size of a round bounds the buffer.
	}
	if plan.isWithinCluster() {
		opts = append(opts, kgo.TransactionalID(plan.Name), kgo.TransactionTimeout(transactionTimeout))
	}
	producer, err := plan.Target.OpenAgain(opts...)
	if err != nil {
		return nil, err
	}
	if err := plan.takeOver(ctx, producer); err != nil {
		producer.Close()
		return nil, err
	}
	return &writer{
		plan: plan, producer: producer, show: show, stored: maps.Clone(plan.ranges), left: maps.Clone(plan.ranges),
		progress: Progress{Left: plan.CountOffsets()}, roundLimit: leastRoundBytes,
	}, nil
}

// takeOver ends the transaction that an earlier run has left open, and stores the ranges.
func (plan *Plan) takeOver(ctx context.Context, producer *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	err := poll.Until(ctx, retryInterval, func() (bool, error) {
		_, _, err := client.Library(producer).ProducerID(ctx)
		if kerr.IsRetriable(err) { // A new cluster first has to create the topic of its transactions.
			return false, nil
		}
		return true, err
	})
	if errors.Is(err, kerr.TransactionalIDAuthorizationFailed) {
		return fmt.Errorf("a copy within one cluster needs WRITE on the transactional id %s: %w", plan.Name, err)
	}
	if err != nil {
		return err
	}
	if err := plan.reloadProgress(ctx); err != nil || plan.IsResumed {
		return err
	}
	return plan.storeProgress(ctx, plan.ranges)
}

// writeAll writes until the chunks end or ctx does. Requests use the context writing, which lasts a little longer.
func (w *writer) writeAll(ctx, writing context.Context, chunks <-chan chunk) error {
	for ctx.Err() == nil {
		var roundEnd <-chan time.Time
		if w.roundRecords > 0 {
			roundEnd = time.After(time.Until(w.roundStart.Add(roundTime)))
		}
		var err error
		select {
		case <-roundEnd:
			err = w.endRound(writing)
		case c, isOpen := <-chunks:
			if !isOpen {
				return w.endRound(writing)
			}
			err = w.writeChunk(ctx, writing, c)
		}
		if err != nil {
			return err
		}
	}
	return w.endRound(writing)
}

func (w *writer) writeChunk(ctx, writing context.Context, c chunk) error {
	for _, it := range c.items {
		if err := w.keepRate(ctx, writing); err != nil || ctx.Err() != nil {
			return err
		}
		if err := w.write(writing, it); err != nil {
			return err
		}
	}
	for p, next := range c.after {
		w.pass(p.Partition, next)
	}
	if w.roundRecords == 0 { // A filter may find nothing for long.
		w.show(Progress{Records: w.progress.Records, Left: w.left.count()})
	}
	return nil
}

// keepRate waits until the next record is due. It makes up for a short delay, but not for an outage.
func (w *writer) keepRate(ctx, writing context.Context) error {
	const mostBurst = 100 * time.Millisecond
	if w.plan.Rate == 0 {
		return nil
	}
	now := time.Now()
	due := w.nextRecordAt
	if due.IsZero() {
		due = now
	} else if now.Sub(due) > mostBurst {
		due = now.Add(-mostBurst)
	}
	w.nextRecordAt = due.Add(time.Duration(float64(time.Second) / w.plan.Rate))
	if w.roundRecords > 0 && due.Sub(w.roundStart) >= roundTime {
		if err := w.endRound(writing); err != nil {
			return err
		}
	}
	if wait := time.Until(due); wait > 0 {
		clock.Sleep(ctx, clock.System{}, wait)
	}
	return nil
}

func (w *writer) write(ctx context.Context, it item) error {
	if failure := w.failure.Load(); failure != nil {
		return *failure
	}
	if w.roundRecords == 0 {
		if err := w.beginRound(); err != nil {
			return err
		}
	}
	w.roundRecords++
	w.roundBytes += client.Size(it.record)
	w.pass(it.partition, it.offset+1)
	w.producer.Produce(ctx, it.record, func(r *kgo.Record, err error) {
		if err != nil {
			err = fmt.Errorf("writing its batch to %s-%d: %w", r.Topic, r.Partition, err)
			w.failure.CompareAndSwap(nil, new(describeFailure(w.plan.From.Name, it.partition, it.offset, err)))
		}
	})
	if w.roundBytes >= w.roundLimit {
		return w.endRound(ctx)
	}
	return nil
}

// pass notes that a partition has been handled up to an offset.
func (w *writer) pass(partition int32, next int64) {
	s := w.left[partition]
	s.next = next
	w.left[partition] = s
}

func (w *writer) beginRound() error {
	w.roundStart = time.Now()
	if !w.plan.isWithinCluster() {
		return nil
	}
	return w.producer.BeginTransaction()
}

// endRound waits for the acknowledgements of all records, and only then stores the progress.
func (w *writer) endRound(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	if err := w.producer.Flush(ctx); err != nil {
		return fmt.Errorf("waiting for the target's acknowledgements: %w", err)
	}
	if failure := w.failure.Load(); failure != nil {
		return *failure
	}
	if err := w.commit(ctx); err != nil {
		return err
	}
	if time.Since(w.roundStart) > 2*roundTime {
		w.roundLimit = max(w.roundLimit/2, leastRoundBytes)
	} else if w.roundBytes >= w.roundLimit {
		w.roundLimit = min(w.roundLimit*4, mostRoundBytes)
	}
	w.stored = maps.Clone(w.left)
	w.progress = Progress{Records: w.progress.Records + w.roundRecords, Left: w.left.count()}
	w.roundRecords, w.roundBytes = 0, 0
	w.show(w.progress)
	return nil
}

func (w *writer) commit(ctx context.Context) error {
	changed := maps.Clone(w.left)
	maps.DeleteFunc(changed, func(id int32, s span) bool { return s == w.stored[id] })
	switch {
	case !w.plan.isWithinCluster():
		if err := w.plan.checkAlone(ctx, w.stored); err != nil {
			return err
		}
		return w.plan.storeProgress(ctx, changed)
	case w.roundRecords > 0:
		if err := w.plan.addProgress(ctx, w.producer, changed); err != nil {
			return fmt.Errorf("storing the copy's progress in group %s: %w", w.plan.Name, err)
		}
		return w.producer.EndTransaction(ctx, kgo.TryCommit)
	case w.left.count() == 0:
		return w.plan.storeProgress(ctx, changed)
	}
	// Outside a transaction, a run that has been replaced could move the offsets back. Only the ends are safe to store.
	return nil
}

// abortRound ends the open transaction, so that it does not hold up the target's readers until its timeout.
func (w *writer) abortRound(ctx context.Context) {
	const timeout = 3 * time.Second
	if !w.plan.isWithinCluster() || w.roundRecords == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	err := client.Library(w.producer).AbortBufferedRecords(ctx)
	if err == nil {
		err = w.producer.EndTransaction(ctx, kgo.TryAbort)
	}
	if err != nil {
		w.plan.Notify("the last transaction could not be aborted, and ends within %v: %v", transactionTimeout, err)
	}
}

// chooseBatchBytes returns the largest batch for a topic with these settings, which may be unknown.
func chooseBatchBytes(limit, codec string) int32 {
	const least, most = 512, 64 << 20 // The client library takes none outside the bounds.
	bytes, err := strconv.Atoi(limit)
	if err != nil {
		return usualBatchBytes
	}
	if codec != "producer" && codec != "uncompressed" {
		bytes -= bytes / 32 // A broker that compresses a batch can enlarge it.
	}
	return int32(min(max(bytes, least), most))
}

// chooseCodec keeps a compressed topic from taking several times its space.
func chooseCodec(source batch.Codec) kgo.CompressionCodec {
	switch source {
	case batch.Gzip:
		return kgo.GzipCompression()
	case batch.Snappy:
		return kgo.SnappyCompression()
	case batch.Lz4:
		return kgo.Lz4Compression()
	case batch.Zstd:
		return kgo.ZstdCompression()
	}
	return kgo.NoCompression()
}

package load

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/base/clock"
)

// backoff spares a node that is down or starting.
const backoff = 50 * time.Millisecond

func sleep(ctx context.Context, d time.Duration) { clock.Sleep(ctx, clock.System{}, d) }

// producer runs a Writer.
type producer struct {
	Writer
	load   *Load
	id     int
	client *kgo.Client
}

func (p *producer) run() {
	if p.Client == nil {
		p.Client = p.load.Client
	}
	for p.awaitTurn() {
		err := p.runClient(p.load.t.Context())
		if err == nil {
			continue
		}
		p.noteError(err)
		sleep(p.load.stopping, backoff)
	}
}

// awaitTurn waits while the load is paused, and reports whether another round should begin.
func (p *producer) awaitTurn() bool {
	l := p.load
	for l.stopping.Err() == nil && l.Paused != nil && l.Paused() {
		sleep(l.stopping, backoff)
	}
	return l.stopping.Err() == nil
}

// runClient writes with one client. The next one aborts a transaction that this one leaves open.
func (p *producer) runClient(ctx context.Context) (err error) {
	opts := []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(time.Millisecond)}
	if p.Plain {
		opts = append(opts, kgo.DisableIdempotentWrite())
	}
	if p.isTransactional() {
		opts = append(opts, kgo.TransactionalID(p.TransactionalID))
	}
	if p.client, err = kgo.NewClient(slices.Concat(opts, p.Client, p.Options)...); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	closeClient := sync.OnceFunc(p.client.Close)
	defer closeClient()
	context.AfterFunc(ctx, closeClient) // an idempotent producer does not give up a record that is in flight

	if !p.Sync && !p.isTransactional() {
		return p.writePipelined(ctx)
	}
	for p.awaitTurn() {
		if err := p.writeRound(ctx, cancel); err != nil || p.Reconnect {
			return err
		}
	}
	return nil
}

func (p *producer) beginRound() (ids []recordID, records []*kgo.Record) {
	l, now := p.load, time.Now().Truncate(time.Millisecond)
	l.withLock(func() { ids = l.history.beginRound(p.id, now) })
	for _, id := range ids {
		r := l.makeRecord(id)
		r.Timestamp = now // the broker and the checker must agree on a record's age
		records = append(records, r)
	}
	return ids, records
}

// writePipelined spreads each round over the interval, so that a fault is likely to meet a request in flight.
func (p *producer) writePipelined(ctx context.Context) error {
	l := p.load
	pace := time.Tick(l.Interval / time.Duration(l.Partitions))
	for p.awaitTurn() {
		_, records := p.beginRound()
		for batch := range slices.Chunk(records, l.Batch) {
			for _, r := range batch {
				p.client.Produce(ctx, r, p.noteResult)
			}
			<-pace
		}
	}
	return p.client.Flush(ctx)
}

func (p *producer) writeRound(ctx context.Context, giveUp func()) error {
	l := p.load
	if p.Timeout > 0 {
		defer time.AfterFunc(p.Timeout+l.Interval, giveUp).Stop()
	}
	if p.isTransactional() {
		if err := p.client.BeginTransaction(); err != nil {
			return err
		}
	}
	ids, records := p.beginRound()
	if err := p.send(ctx, records); err != nil {
		return err
	}
	sleep(l.stopping, l.Interval)
	if !p.isTransactional() {
		return nil
	}
	if p.aborts(ids[0].number / l.Batch) {
		return p.client.EndTransaction(ctx, kgo.TryAbort)
	}
	l.withLock(func() { l.history.roundOf(ids[0]).outcome = inDoubt })
	if err := p.client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return err
	}
	l.withLock(func() { l.history.commit(ids) })
	return nil
}

func (p *producer) send(ctx context.Context, records []*kgo.Record) (err error) {
	if p.Send == nil {
		results := p.client.ProduceSync(ctx, records...)
		for _, r := range results {
			p.noteResult(r.Record, r.Err)
		}
		return results.FirstErr()
	}
	for _, r := range records {
		if r.Offset, err = p.Send(ctx, p.client, r); err != nil {
			return err
		}
		p.noteResult(r, nil)
	}
	return nil
}

func (p *producer) noteResult(r *kgo.Record, err error) {
	id, _ := parseLabel(r)
	if err != nil {
		p.noteError(fmt.Errorf("record %d in partition %d: %w", id.number, id.partition, err))
		return
	}
	p.load.withLock(func() { err = p.load.history.acknowledge(id, r.Offset) })
	p.load.failOn(err)
}

func (p *producer) noteError(err error) {
	err = fmt.Errorf("writer %d: %w", p.id, err)
	if p.MayFail {
		p.load.withLock(func() { p.load.tolerated = err })
	} else {
		p.load.failOn(err)
	}
}

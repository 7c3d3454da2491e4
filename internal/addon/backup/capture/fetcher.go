package capture

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/addon/mirror/source"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
)

const (
	fetchTimeout = 40 * time.Second
	// fetchWaitMs matters only where records are slow to come, as from remote storage.
	fetchWaitMs = 2000
	// lastFetchOfNames is the last version of Fetch that needs no topic ids.
	lastFetchOfNames = 12
	// maxSeries ends a run whose store keeps damaging what the run has just written.
	maxSeries = 8
)

var errResumed = errors.New("the backup already has the next chunk")

// fetcher stores one response while it fetches the next. It has one connection at a time.
type fetcher struct {
	*run
	conn   source.Conn
	broker int32
	// unreachable keeps each job of a silent broker from waiting for its own timeout.
	unreachable map[int32]error

	buffer  []byte // holds the entries of the writes
	writes  []write
	writing clock.WaitGroup
}

// write is a chunk on its way to the store. It has its own log, because the fetcher reads the partition's meanwhile.
type write struct {
	part    *partition
	log     backup.Log
	entries []byte
	end     int64
	err     error
}

type fetchRow = kmsg.FetchResponseTopicPartition

// response has a row for each partition that was asked for, or nil. Its records are valid until the next fetch.
type response struct {
	rows     []*fetchRow
	askedAt  time.Time
	bytes    int
	throttle time.Duration
}

// copyJob returns when each partition is copied, redirected, or has an err.
func (f *fetcher) copyJob(ctx context.Context, parts []*partition) {
	broker := parts[0].replica
	defer f.finishWrites()
	for len(parts) > 0 && ctx.Err() == nil {
		res, err := f.fetch(ctx, broker, parts)
		f.finishWrites()
		if err != nil {
			f.disconnect()
			f.unreachable[broker] = err
			for _, p := range parts {
				p.err = err
			}
			return
		}
		f.receive(ctx, parts, res)
		f.startWrites(ctx)
		wait := max(res.throttle, f.chargeRate(res.askedAt, res.bytes))
		if wait > 0 {
			clock.Sleep(ctx, f.Clock, wait)
		}
		parts = keep(parts, func(p *partition) bool { return p.needsFetch() && p.replica == broker })
	}
}

func (f *fetcher) connect(ctx context.Context, broker int32) (err error) {
	if f.conn != nil && f.broker == broker {
		return nil
	}
	if err := f.unreachable[broker]; err != nil {
		return err
	}
	f.disconnect()
	f.broker = broker
	f.conn, err = f.Client.Open(ctx, broker)
	return err
}

func (f *fetcher) disconnect() {
	if f.conn != nil {
		f.conn.Close()
		f.conn = nil
	}
}

func (f *fetcher) newFetchRequest(parts []*partition) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID = -1
	req.SessionEpoch = -1
	req.MaxWaitMillis = fetchWaitMs
	req.MinBytes = 1
	req.MaxBytes = f.FetchBytes
	for _, some := range splitByTopic(parts) {
		t := kmsg.FetchRequestTopic{Topic: some[0].topic.Name, TopicID: some[0].topic.ID}
		if !some[0].topic.hasID {
			req.Version = lastFetchOfNames
		}
		for _, p := range some {
			q := kmsg.NewFetchRequestTopicPartition()
			q.Partition = p.index
			q.CurrentLeaderEpoch = p.epoch
			q.PartitionMaxBytes = f.FetchBytes
			q.FetchOffset = p.next
			if p.needsCheck() {
				q.FetchOffset = p.log.Last.LastOffset
			}
			t.Partitions = append(t.Partitions, q)
		}
		req.Topics = append(req.Topics, t)
	}
	return req
}

func (f *fetcher) fetch(ctx context.Context, broker int32, parts []*partition) (response, error) {
	out := response{askedAt: f.Clock.Now()}
	if err := f.connect(ctx, broker); err != nil {
		return out, err
	}
	got, err := source.Call(ctx, f.Clock, fetchTimeout, f.conn, f.newFetchRequest(parts))
	if err != nil {
		return out, err
	}
	res := got.(*kmsg.FetchResponse)
	names := map[uuid.UUID]string{}
	for _, p := range parts {
		names[p.topic.ID] = p.topic.Name
	}
	rows := make(map[partitionKey]*fetchRow, len(parts))
	for _, t := range res.Topics {
		for i, q := range t.Partitions {
			rows[partitionKey{cmp.Or(t.Topic, names[t.TopicID]), q.Partition}] = &t.Partitions[i]
			out.bytes += len(q.RecordBatches)
		}
	}
	for _, p := range parts {
		out.rows = append(out.rows, rows[p.key()])
	}
	out.throttle = source.Throttle(res)
	return out, kerr.ErrorForCode(res.ErrorCode)
}

// queueWrite makes entries the partition's next chunk, which ends at end.
func (f *fetcher) queueWrite(p *partition, entries []byte, end int64) {
	from := len(f.buffer)
	f.buffer = append(f.buffer, entries...)
	f.writes = append(f.writes, write{part: p, log: p.log, entries: f.buffer[from:], end: end})
	p.next = end
}

func (f *fetcher) startWrites(ctx context.Context) {
	f.writing.Go(f.Clock, func() {
		clock.All(f.Clock, len(f.writes), parallelWrites, func(i int) {
			f.writes[i].err = f.store(ctx, &f.writes[i])
		})
	})
}

func (f *fetcher) store(ctx context.Context, w *write) error {
	if _, err := clock.Receive(ctx, f.Clock, f.writeSlots, nil); err != nil {
		return err
	}
	defer func() { f.writeSlots <- struct{}{} }()
	t := &w.part.topic.Topic
	var err error
	w.log, err = f.writer.Append(ctx, t, w.log, w.entries, w.end)
	switch {
	case err == nil:
		f.countCopied(len(w.entries))
		return nil
	case errors.As(err, new(*batch.CorruptError)):
		return err
	case backup.AsDamage(err) != nil && (w.log.Run != f.writer.Number || w.log.Attempt < maxSeries):
		f.notes.add("Partitions were copied afresh, because objects of earlier runs cannot be read", w.part.String())
		w.log = f.writer.Restart(w.log, w.log.Start)
		return err
	case errors.Is(err, store.ErrExists):
		hadChunks := !w.log.IsEmpty()
		w.log, err = f.writer.Resume(ctx, t, w.log)
		if hadChunks && w.log.IsEmpty() {
			const note = "Partitions were copied afresh, because an interrupted run left objects that do not fit"
			f.notes.add(note, w.part.String())
		}
		w.log.SourceEpoch = unchecked
		if err == nil {
			return errResumed
		}
	}
	f.abort(err)
	return err
}

func (f *fetcher) finishWrites() {
	f.writing.Wait(f.Clock)
	for _, w := range f.writes {
		p := w.part
		if w.log.End > p.log.End {
			p.failures = 0
		}
		p.log = w.log
		p.err = w.err
	}
	f.writes = f.writes[:0]
	f.buffer = f.buffer[:0]
}

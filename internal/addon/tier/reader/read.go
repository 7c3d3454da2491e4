package reader

import (
	"errors"
	"fmt"
	"math"
	"sort"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/quota"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/storage"
	"weir/internal/node/storage/segment"
)

// Read is Replica.Read for both tiers, for a consumer. With ErrPending the result has the partition's offsets.
// Other errors are ErrNotLoaded, ErrUnavailable and those of Replica.Read.
func (r *Reader) Read(replica *partition.Replica, q partition.ReadRequest) (partition.Read, error) {
	for {
		got, err := replica.Read(q)
		if !isRemote(err) {
			return got, err
		}
		query := storage.BatchQuery{First: q.Offset, Last: math.MaxInt64, UpTo: got.HighWatermark, MaxBytes: q.MaxBytes, MinOne: q.MinOne}
		if q.Isolation == partition.ReadCommitted {
			query.UpTo, query.FindAborted = got.LastStable, true
		}
		found, err := r.readRemote(replica, query)
		if found.retry {
			q.Offset, q.LastFetchedEpoch = found.next, partition.None
			continue
		}
		got.ReadResult = found.ReadResult
		got.Empty = found.findEmpty()
		for _, a := range found.aborted {
			got.Aborted = append(got.Aborted, storage.AbortedTxn{ProducerID: a.producer, FirstOffset: a.first})
		}
		return got, err
	}
}

// ReadBatches is Replica.ReadBatches for both tiers. Its errors are those of Read.
func (r *Reader) ReadBatches(
	replica *partition.Replica, epoch int32, q storage.BatchQuery, list []storage.BatchInfo,
) (storage.ReadResult, []storage.BatchInfo, error) {
	for {
		read, infos, err := replica.ReadBatches(epoch, q, list)
		if !isRemote(err) {
			return read, infos, err
		}
		found, err := r.readRemote(replica, q)
		if found.retry {
			q.First, q.Last = found.next, max(q.Last, found.next)
			continue
		}
		return found.ReadResult, found.describe(q.First, list[:0]), err
	}
}

func isRemote(err error) bool {
	_, is := errors.AsType[*storage.MovedError](err)
	return is
}

// remoteRead is the result of a read below the local log.
type remoteRead struct {
	storage.ReadResult
	batches []byte
	aborted []abortedRange
	// retry asks to read again at offset next, which may be local.
	retry bool
	next  int64
}

// findEmpty locates the batches without records.
func (f *remoteRead) findEmpty() (spans segment.Spans) {
	for e, rest, err := batch.NextEntry(f.batches); err == nil; e, rest, err = batch.NextEntry(rest) {
		if e.IsEmpty() {
			end := int64(len(f.batches) - len(rest))
			spans.Add(segment.Span{From: end - int64(e.Len()), To: end})
		}
	}
	return spans
}

// describe appends the batches to list.
func (f *remoteRead) describe(first int64, list []storage.BatchInfo) []storage.BatchInfo {
	byProducer := map[int64][]abortedRange{}
	for _, a := range f.aborted {
		byProducer[a.producer] = append(byProducer[a.producer], a)
	}
	for e, rest, err := batch.NextEntry(f.batches); err == nil; e, rest, err = batch.NextEntry(rest) {
		info := storage.BatchInfo{First: first, Last: e.LastOffset(), Pos: int64(len(f.batches) - len(rest) - len(e)), Size: int64(len(e))}
		if b, ok := e.Batch(); ok {
			info.First, info.NoData = b.BaseOffset(), b.IsControl() || b.Count() == 0
			txns := byProducer[b.ProducerID()]
			i := sort.Search(len(txns), func(i int) bool { return txns[i].marker >= info.Last })
			info.Aborted = b.IsTransactional() && i < len(txns) && txns[i].first <= info.Last
		}
		list, first = append(list, info), info.Last+1
	}
	return list
}

// readRemote reads from one piece.
func (r *Reader) readRemote(replica *partition.Replica, q storage.BatchQuery) (remoteRead, error) {
	found := remoteRead{ReadResult: storage.ReadResult{FirstBatchOffset: q.First}, next: q.First}
	if q.First >= q.UpTo {
		return found, nil
	}
	src, err := r.sourceOf(replica)
	if err != nil {
		return found, err
	}
	r.mu.Lock()
	sel, err := r.selectBatches(src, q)
	r.unlock()
	if sel.buffer != nil {
		defer sel.buffer.release()
	}
	if err == nil && q.FindAborted {
		found.aborted, err = sel.outcomes.complete(replica.Log())
	}
	switch {
	case errors.Is(err, wholelog.ErrPending):
		return found, wholelog.ErrPending
	case err == errMoved, err != nil && q.First < replica.Log().LogStart(): // retention was faster: the local read says so
		found.retry = true
	case err != nil:
		r.countError(replica, err)
		return found, err
	case len(sel.batches) == 0:
		found.retry, found.next, found.FirstBatchCut = sel.next > q.First, sel.next, sel.cut
	default:
		file := newMemoryFile(sel)
		found.batches, found.Size, found.LaterSegment = file.Bytes(), int64(len(sel.batches)), true
		found.Regions, found.FirstBatchOffset = []vfs.Region{{File: vfs.NewShared(file), N: found.Size}}, sel.firstOffset
	}
	return found, nil
}

// selection is the batches of a piece that a read returns.
type selection struct {
	batches     []byte
	buffer      *buffer // holds batches, if there are any; the caller releases it
	firstOffset int64
	next        int64 // the offset after them, or after a gap
	cut         bool  // the first batch is too large
	pieceSize   int64
	outcomes    outcomes
}

// selectBatches chooses and counts the batches of a read. mu is held.
func (r *Reader) selectBatches(src source, q storage.BatchQuery) (selection, error) {
	now := clock.Millis(r.o.Clock.Now())
	if limit := r.settings().bytesPerSecond; limit != quota.Unlimited && r.rate.PerSecond(now) > float64(limit) {
		r.stats.Throttled++
		return selection{}, wholelog.ErrPending
	}
	if end, isGap := src.gapEnd(q.First); isGap {
		notice.Report(r.o.Logger, notice.RemoteSegmentDamaged, src.replica.Topic(), "partition", src.replica.ID(),
			"cause", fmt.Sprintf("offsets %d to %d are in neither tier, and reads go on after them", q.First, end-1))
		return selection{next: end}, nil
	}
	at, err := r.locate(src, q.First)
	if err != nil {
		return selection{}, err
	}
	if at.first >= at.end {
		r.advance(src, at)
		return selection{next: at.next}, nil
	}
	p := at.piece
	wanted := min(at.end, p.find(q.UpTo), p.find(max(q.Last, q.First))+1)
	if q.FindAborted { // only a local read checks the outcome of a transaction that begins locally
		if wanted = min(wanted, p.find(src.localStart)); p.find(src.localStart) <= at.first {
			return selection{next: src.localStart}, nil
		}
	}
	end := at.first + sort.Search(wanted-at.first, func(n int) bool { return int(p.starts[at.first+n+1]-p.starts[at.first]) > q.MaxBytes })
	if end == at.first && wanted > end && q.MinOne {
		end++
	}
	if end <= at.first {
		return selection{next: q.First, cut: wanted > at.first}, nil
	}
	p.buffer.retain() // the search and the read-ahead below may evict the piece
	sel := selection{
		batches: p.data[p.starts[at.first]:p.starts[end]], buffer: p.buffer, pieceSize: at.size,
		firstOffset: p.batch(at.first).HeaderOffset(), next: p.batch(end-1).LastOffset() + 1,
	}
	if q.FindAborted {
		t, err := r.searchRemote(src, at, sel.next)
		if err != nil {
			p.buffer.release()
			return selection{}, err
		}
		sel.outcomes = t.overlapping(q.First, sel.next)
	}
	if r.markUsed(at.entry); end == at.end {
		r.advance(src, at)
	}
	r.rate.Record(now, float64(len(sel.batches)))
	t := r.topics[src.replica.Topic()]
	t.Requests, t.Bytes = t.Requests+1, t.Bytes+int64(len(sel.batches))
	r.topics[src.replica.Topic()] = t
	return sel, nil
}

func (r *Reader) countError(replica *partition.Replica, err error) {
	if gap, ok := errors.AsType[*missingError](err); ok && replica.Status().Leading {
		notice.Report(r.o.Logger, notice.RemoteReadFailed, replica.Topic(), "partition", replica.ID(), "cause", gap.Error())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.topics[replica.Topic()]
	t.Requests, t.Errors = t.Requests+1, t.Errors+1
	r.topics[replica.Topic()] = t
}

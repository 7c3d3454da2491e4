package storage

import (
	"slices"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/segment"
)

// BatchQuery selects the batches that hold a range of offsets.
type BatchQuery struct {
	First       int64
	Last        int64 // the read ends with the batch that holds this offset, or the next one after a gap
	UpTo        int64 // as for Read
	MaxBytes    int
	MinOne      bool
	FindAborted bool
}

// BatchInfo describes one whole batch of a read.
type BatchInfo struct {
	First   int64 // for a message set v0/v1, which does not say it, the lowest offset that is possible
	Last    int64
	Pos     int64 // in the file of the read's region
	Size    int64
	NoData  bool // a control batch, or one that compaction has emptied
	Aborted bool // only with FindAborted

	producer int64 // -1 unless the batch is transactional
}

// ReadBatches is Read for a caller that needs to know the batches. It collects their headers in the pass that verifies them,
// and reuses the memory of list. The region may end with a cut batch, which is not listed.
func (ls *Local) ReadBatches(q BatchQuery, list []BatchInfo) (ReadResult, []BatchInfo, error) {
	walk := batchWalk{query: q}
	r, err := onView(&ls.view, func(v *view) (ReadResult, error) {
		walk.list = list[:0]
		r, err := ls.readView(v, q.First, q.MaxBytes, q.UpTo, q.MinOne, &walk)
		if err == nil && q.FindAborted {
			if err = ls.markAborted(v, walk.list); err != nil {
				r.Release()
			}
		}
		return r, err
	})
	if err != nil {
		return ReadResult{}, list[:0], err
	}
	return r, walk.list, nil
}

// batchWalk is the state of a ReadBatches. Its methods do nothing on nil, which is a plain Read.
type batchWalk struct {
	query BatchQuery
	list  []BatchInfo
}

// shorten lowers the position at which a read of seg ends to the end of the last batch that is wanted.
func (w *batchWalk) shorten(seg *segment.Segment, limit int64) (int64, error) {
	if w == nil || w.query.Last >= w.query.UpTo-1 {
		return limit, nil
	}
	p, found, err := seg.Position(w.query.Last)
	if found {
		limit = min(limit, p.End())
	}
	return limit, err
}

// scan lists batches that need no verification.
func (w *batchWalk) scan(seg *segment.Segment, from, to int64) error {
	if w == nil {
		return nil
	}
	return seg.Headers(from, to, w.add)
}

func (w *batchWalk) add(header batch.Entry, pos, size int64) {
	if w == nil {
		return
	}
	info := BatchInfo{First: w.query.First, Last: header.LastOffset(), Pos: pos, Size: size, producer: -1}
	if b, ok := header.Batch(); ok {
		info.First, info.NoData = b.BaseOffset(), b.IsControl() || b.Count() == 0
		if b.IsTransactional() {
			info.producer = b.ProducerID()
		}
	} else if n := len(w.list); n > 0 {
		info.First = w.list[n-1].Last + 1
	}
	w.list = append(w.list, info)
}

// markAborted marks the batches that belong to aborted transactions.
func (ls *Local) markAborted(v *view, list []BatchInfo) error {
	if !slices.ContainsFunc(list, func(b BatchInfo) bool { return b.producer >= 0 }) {
		return nil
	}
	from, upTo := list[0].Last, list[len(list)-1].Last+1
	byProducer := map[int64][]segment.AbortedTxn{}
	for _, seg := range v.segments[v.floor(from):] {
		txns, complete, err := seg.Aborted(from, upTo)
		if err != nil {
			return ls.health.readError(seg, from, err)
		}
		for _, t := range txns {
			byProducer[t.ProducerID] = append(byProducer[t.ProducerID], t)
		}
		if complete {
			break
		}
	}
	for i := range list {
		b := &list[i]
		txns := byProducer[b.producer]
		for len(txns) > 0 && txns[0].LastOffset < b.Last {
			txns = txns[1:]
			byProducer[b.producer] = txns
		}
		b.Aborted = len(txns) > 0 && txns[0].FirstOffset <= b.Last
	}
	return nil
}

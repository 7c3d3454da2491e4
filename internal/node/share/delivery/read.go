package delivery

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/notice"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/share"
	"weir/internal/node/storage"
)

// maxReads bounds the time that one partition takes of a fetch when its records are scattered or aborted.
const maxReads = 128

// maxHeld ends a fetch that holds this much memory of remote reads.
const maxHeld = 8 << 20

// acquire adds to a row what the fetch may have of the queue. more says that it has stopped although there may be more.
func (q *queue) acquire(f *fetch, sl *slot, row *Row) (more bool, err error) {
	q.reader.Lock()
	defer q.reader.Unlock()
	for range maxReads {
		query, core, err := q.plan(f, sl, row)
		if core == nil {
			return false, err
		}
		var read storage.ReadResult
		read, q.infos, err = q.m.logs.ReadBatches(q.replica, q.replica.Status().LeaderEpoch, query, q.infos)
		if _, moved := errors.AsType[*partition.EpochError](err); moved || !q.leads() {
			read.Release()
			continue // the next plan finds out whether the leadership lasts
		}
		if _, overtaken := errors.AsType[*storage.OutOfRangeError](err); overtaken {
			continue // the log start has moved
		}
		if errors.Is(err, wholelog.ErrPending) {
			return false, nil // the replica announces the records
		}
		if err != nil {
			return false, err
		}
		if len(q.infos) == 0 {
			f.full = f.full || read.FirstBatchCut
			read.Release()
			return f.full, nil
		}
		q.batches = q.batches[:0]
		for _, b := range q.infos {
			q.batches = append(q.batches, share.Batch{First: b.First, Last: b.Last, Skip: b.NoData || b.Aborted})
		}
		q.mu.Lock()
		if q.core == core {
			core.Acquire(&row.claim, query.First, q.batches, f.limits, q.now())
			q.scheduleLocked()
			if len(row.claim.Acquired) > 0 {
				row.queue, row.core = q, core
			}
		}
		q.mu.Unlock()
		if added := q.addRegions(row, read.Regions[0].File); added > 0 {
			held := wholelog.Held(read.Regions)
			f.size, f.held, row.Held = f.size+added, f.held+held, row.Held+held
		}
		read.Release()
		if f.full = f.size > 0 && f.size >= int64(f.MaxBytes) || f.held >= maxHeld; f.full || row.claim.Satisfied() {
			break
		}
	}
	return true, nil
}

// plan returns what to read next and the core that it is for, which is nil if there is nothing.
func (q *queue) plan(f *fetch, sl *slot, row *Row) (storage.BatchQuery, *share.Partition, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	o := q.replica.Log().Offsets()
	if !q.leads() {
		return storage.BatchQuery{}, nil, kerr.NotLeaderForPartition
	}
	if q.core == nil || sl.needsLoad > q.loaded {
		err := sl.loadErr
		if sl.loadErr = nil; err == nil {
			q.wantsLoad = q.wantsLoad || !q.loading
			q.kickLocked()
		}
		return storage.BatchQuery{}, nil, err
	}
	sl.loadErr = nil
	if q.stalled {
		return storage.BatchQuery{}, nil, nil
	}
	// A reset of the group's offsets can give an idle partition records to deliver.
	if !q.loading && q.now()-q.verifiedAt > f.s.settings.Heartbeat.Milliseconds() {
		q.wantsLoad = true
		q.kickLocked()
	}
	if row.core != nil && row.core != q.core {
		f.urgent = true // the row's records are void
		return storage.BatchQuery{}, nil, nil
	}
	if start := q.core.Start(); start < o.LogStart {
		if to := min(o.LogStart, q.core.FirstOwed(f.limits)); start < to {
			q.report(notice.ShareRecordsSkipped, "offset", start, "log_start", o.LogStart)
			q.core.SkipTo(to)
		}
		row.claim.SkipTo(o.LogStart)
	}
	q.core.Anchor() // also in an empty partition, or the next leader would choose again, and pass the first records
	if q.core.NeedsWrite() {
		q.kickLocked()
	}
	query := storage.BatchQuery{UpTo: o.HighWatermark, MaxBytes: f.MaxBytes - int(f.size), MinOne: f.size == 0, FindAborted: f.readCommitted}
	if f.readCommitted {
		query.UpTo = o.LastStable
	}
	var ok bool
	if query.First, query.Last, ok = q.core.Next(&row.claim, f.limits); !ok && len(row.claim.Acquired) > 0 {
		f.urgent = true // at the lock limit, waiting for more would only hold up these records
	}
	if !ok || query.First >= query.UpTo {
		return query, nil, nil
	}
	return query, q.core, nil
}

// addRegions adds the batches that were taken to a row and returns their size. Markers between two of them are
// sent too, because one region is cheaper than two. Empty batches, which are only a header, are never sent.
func (q *queue) addRegions(row *Row, file *vfs.Shared) (size int64) {
	open := false
	for i, b := range q.infos {
		if !q.batches[i].Taken {
			open = open && b.NoData && b.Size > batch.HeaderLen
			continue
		}
		if !open {
			file.Acquire() // succeeds, since the caller holds a reference
			row.Regions, open = append(row.Regions, vfs.Region{File: file, Off: b.Pos}), true
		}
		r := &row.Regions[len(row.Regions)-1]
		grown := b.Pos + b.Size - r.Off
		size, r.N = size+grown-r.N, grown
	}
	return size
}

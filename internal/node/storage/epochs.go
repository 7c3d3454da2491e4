package storage

import (
	"fmt"
	"hash/crc32"
	"slices"

	"weir/internal/common/base/invariant"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/epoch"
)

// LatestEpoch is the last leader epoch that the log knows; false when none.
func (l *Log) LatestEpoch() (int32, bool) {
	e, ok := l.epochs.History().Last()
	return e.Epoch, ok
}

// AssignEpoch notes that a leader epoch starts at an offset, which a new leader
// does with its log end before its first append. Nothing is written: the file
// follows with the next flush, and batches carry their epoch.
func (l *Log) AssignEpoch(leaderEpoch int32, start int64) {
	l.epochs.update(func(h epoch.History) epoch.History {
		return h.Begin(epoch.Entry{Epoch: leaderEpoch, StartOffset: start})
	})
}

// EndOffsetForEpoch is the answer to OffsetForLeaderEpoch.
func (l *Log) EndOffsetForEpoch(epoch int32) EpochEnd {
	end := l.LogEnd() // first, or it could include records of an epoch that the history lacks
	return l.epochs.History().Match(epoch, end)
}

// EpochAt is the leader epoch of the record at offset.
func (l *Log) EpochAt(offset int64) (int32, bool) { return l.epochs.History().At(offset) }

// Epochs are the known leader epochs from the log start on, in order.
func (l *Log) Epochs() []epoch.Entry {
	start := l.LogStart()
	return slices.Clone(l.epochs.History().From(start))
}

// leaderEpochs keeps the epoch history in step with the batches. It takes no lock.
type leaderEpochs struct {
	*shared
	*epoch.Tracker
}

// trim forgets the epochs of deleted records, except the last record's. A follower that ends at the log start shares
// no other record with this log, so only that epoch shows whether it has diverged.
func (le *leaderEpochs) trim(logStart int64) {
	le.update(func(h epoch.History) epoch.History { return h.From(logStart - 1) })
}

// truncate forgets the epochs that start at offset end or later.
func (le *leaderEpochs) truncate(end int64) {
	le.update(func(h epoch.History) epoch.History { return h.Below(end) })
}

// noteBatch notes the leader epoch of a batch. from is the offset after the previous batch. A new epoch may have begun anywhere
// in a gap before the batch, so it gets the whole gap: a follower may then truncate too much, but never too little.
func (le *leaderEpochs) noteBatch(e batch.Entry, from int64) {
	b, ok := e.Batch()
	if !ok || b.LeaderEpoch() < 0 {
		return
	}
	if last, known := le.History().Last(); !known || last.Epoch != b.LeaderEpoch() {
		entry := epoch.Entry{Epoch: b.LeaderEpoch(), StartOffset: min(from, b.BaseOffset())}
		le.update(func(h epoch.History) epoch.History { return h.Begin(entry) })
	}
}

func (le *leaderEpochs) update(change func(epoch.History) epoch.History) {
	le.Update(change)
	le.changed()
}

// noteBatches notes the leader epochs of the batches, which follow offset next-1.
func (le *leaderEpochs) noteBatches(b []byte, next int64) {
	for len(b) > 0 {
		e, rest, err := batch.NextEntry(b)
		if err != nil {
			invariant.Check(false, "%s: batches that were scanned cannot be split: %v", le.name, err)
		}
		le.noteBatch(e, next)
		b, next = rest, e.LastOffset()+1
	}
}

// checksum covers the epochs of the records between two offsets.
func (le *leaderEpochs) checksum(start, end int64) uint32 {
	if start >= end {
		return 0
	}
	history := le.History()
	first, _ := history.At(start)
	text := fmt.Append(nil, first)
	for _, e := range history {
		if e.StartOffset > start && e.StartOffset < end {
			text = fmt.Appendf(text, " %d %d", e.Epoch, e.StartOffset)
		}
	}
	return crc32.ChecksumIEEE(text)
}

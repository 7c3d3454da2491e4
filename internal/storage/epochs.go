package storage

import (
	"slices"

	"weir/internal/protocol/batch"
	"weir/internal/storage/epoch"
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
	l.updateEpochs(func(h epoch.History) epoch.History {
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

// trimEpochs forgets the epochs of deleted records, except the last record's. A follower that ends at the log start shares
// no other record with this log, so only that epoch shows whether it has diverged.
func (l *Log) trimEpochs(logStart int64) {
	l.updateEpochs(func(h epoch.History) epoch.History { return h.From(logStart - 1) })
}

// cutEpochs forgets the epochs that start at offset end or later.
func (l *Log) cutEpochs(end int64) {
	l.updateEpochs(func(h epoch.History) epoch.History { return h.Below(end) })
}

// noteEpoch notes the leader epoch of a batch. from is the offset after the previous batch. A new epoch may have begun anywhere
// in a gap before the batch, so it gets the whole gap: a follower may then truncate too much, but never too little.
func (l *Log) noteEpoch(e batch.Entry, from int64) {
	b, ok := e.Batch()
	if !ok || b.LeaderEpoch() < 0 {
		return
	}
	if last, known := l.epochs.History().Last(); !known || last.Epoch != b.LeaderEpoch() {
		l.AssignEpoch(b.LeaderEpoch(), min(from, b.BaseOffset()))
	}
}

func (l *Log) updateEpochs(change func(epoch.History) epoch.History) {
	l.epochs.Update(change)
	l.noteChange()
}

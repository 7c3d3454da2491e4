package storage

import "weir/internal/protocol/uuid"

// Unclean recovery elects the log with the highest last epoch. A leader that commits inherited records and appends
// nothing leaves no record of its epoch, so a log that it has superseded could win. Raft appends an empty entry for
// that. A CommitMark does the same without taking an offset.
//
// The epoch file cannot hold the mark, because Apache Kafka and a clean stop also list leaders there that have
// committed nothing. Such a leader may lack what a later one commits.

// CommitMark says that a leader committed inherited records while its log ended at End. It applies to any log of the
// partition that ends with the same record, so an outdated or restored mark does no harm.
type CommitMark struct {
	TopicID     uuid.UUID
	End         int64
	RecordEpoch int32 // of the record before End
	LeaderEpoch int32
}

// MarkCommit notes that the leader of an epoch, which began at offset start, has raised the high watermark.
// It reports whether there is a new mark to store. There is none if that leader has appended records.
func (l *Log) MarkCommit(leaderEpoch int32, start int64) bool {
	if old := l.commitMark.Load(); l.LogEnd() != start || (old != nil && old.LeaderEpoch == leaderEpoch) {
		return false
	}
	recordEpoch, known := l.EpochAt(start - 1)
	if known {
		l.SetCommitMark(CommitMark{l.TopicID(), start, recordEpoch, leaderEpoch})
	}
	return known
}

// SetCommitMark takes a mark from an earlier run or another copy of the log, unless it is another topic's.
func (l *Log) SetCommitMark(m CommitMark) {
	if m.TopicID == l.TopicID() {
		l.commitMark.Store(&m)
	}
}

// CommitMark returns the log's mark, if the log still ends with the marked record. It takes no lock.
func (l *Log) CommitMark() (CommitMark, bool) {
	m := l.commitMark.Load()
	if m == nil || m.End != l.LogEnd() {
		return CommitMark{}, false
	}
	recordEpoch, _ := l.EpochAt(m.End - 1)
	return *m, recordEpoch == m.RecordEpoch
}

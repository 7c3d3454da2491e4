package tier

import (
	"fmt"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/epoch"
)

// Partition names a partition as the metadata topic and the object names do.
type Partition struct {
	TopicID uuid.UUID
	Topic   string
	Index   int32
}

func (p Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// State is the stage of a remote segment's life, with Kafka's numbers. It only rises.
type State int8

// The states. Only a segment in CopyFinished may be read.
const (
	CopyStarted State = iota
	CopyFinished
	DeleteStarted
	DeleteFinished
)

// Precedes reports whether Apache Kafka's reader accepts a change from this state to another one.
func (s State) Precedes(next State) bool {
	return next == s+1 || s == CopyStarted && next == DeleteStarted
}

// Segment is what the metadata topic says about one attempt to copy a segment. It is immutable once it is in a View.
type Segment struct {
	Partition Partition
	ID        uuid.UUID
	// StartOffset is the base offset. EndOffset is inclusive: the next segment's base offset minus one.
	StartOffset, EndOffset int64
	// MaxTimestamp is the largest timestamp, or the file's modification time if no record has one.
	MaxTimestamp int64
	// ArrivedMs is when the last record reached the partition. Apache Kafka does not record it, so a Catalog replaces 0
	// by the start of the upload.
	ArrivedMs int64
	// Epochs are the leader epochs of the segment's offsets. The first may start above StartOffset, at the log start.
	Epochs epoch.History
	// Size is that of the log file, before any compression or encryption.
	Size int64
	// TxnIndexEmpty promises that no transaction was aborted in the segment. False promises nothing.
	TxnIndexEmpty bool
	// Custom is what the store's plug-in returned for the upload, or nil.
	Custom []byte
	State  State
	// Broker wrote the last record about the segment, at EventTime.
	Broker    int32
	EventTime int64
}

// RetainedFrom returns the time from which retention.ms counts.
func (s *Segment) RetainedFrom() int64 { return max(s.MaxTimestamp, s.ArrivedMs) }

// Agrees returns the last offset up to which the segment holds the records of a log with history h, or StartOffset-1 if it
// holds none. Offsets below the start of either history cannot be compared: they agree unless the segment's epochs are
// newer than all that follow.
func (s *Segment) Agrees(h epoch.History) int64 {
	none := s.StartOffset - 1
	if len(h) == 0 || len(s.Epochs) == 0 {
		return none
	}
	from := max(s.StartOffset, s.Epochs[0].StartOffset, h[0].StartOffset)
	if from > s.EndOffset {
		if last, _ := s.Epochs.Last(); last.Epoch > h[0].Epoch {
			return none
		}
		return s.EndOffset
	}
	for at := from; at <= s.EndOffset; at = min(s.Epochs.Next(at), h.Next(at)) {
		own, _ := s.Epochs.At(at)
		if other, _ := h.At(at); own == other {
			continue
		}
		if at == from {
			return none
		}
		return at - 1
	}
	return s.EndOffset
}

// Span is the part of a readable segment that belongs to a log: from StartOffset to Last, inclusive. Last is below
// EndOffset only after an unclean election, and records beyond it must not be served.
type Span struct {
	*Segment
	Last int64
}

// Whole reports whether all of the segment belongs to the log. Only then is its producer snapshot valid.
func (s Span) Whole() bool { return s.Last == s.EndOffset }

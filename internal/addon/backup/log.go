package backup

import (
	"slices"
	"time"

	"weir/internal/common/protocol/batch"
)

// Log is the copy of one partition: the chunks from First up to Next, which hold the offsets from Start up to End.
// It is a value, and the functions that change it return a new one.
type Log struct {
	Partition int32 `json:"partition"`
	// Run began this series of chunks, after it had given up Attempt others.
	Run     int64 `json:"run"`
	Attempt int   `json:"attempt,omitempty"`
	First   int64 `json:"first,omitempty"`
	Next    int64 `json:"next,omitempty"`
	// Appends counts the writes since the last sealed chunk, and TailBytes is their size. They are in the log's tail,
	// which consists of small chunks that will be merged.
	Appends   int64 `json:"appends,omitempty"`
	TailBytes int64 `json:"tailBytes,omitempty"`
	// FirstFrom is set if the first chunk was written again without the batches below this offset.
	FirstFrom int64 `json:"firstFrom,omitempty"`

	Start int64 `json:"start,omitempty"`
	// FirstEnd is where the first chunk ends, and DroppedBytes counts the chunks before it.
	FirstEnd     int64 `json:"firstEnd,omitempty"`
	DroppedBytes int64 `json:"droppedBytes,omitempty"`
	// SourceEpoch is the partition's leader epoch when the copy was last compared with it. The caller maintains it.
	SourceEpoch int32 `json:"sourceEpoch,omitempty"`
	// TrimmedAt is since when the first chunk, or a tail that begins with it, may hold records below Start, or zero.
	TrimmedAt time.Time `json:"trimmedAt,omitzero"`
	// CompactedAt is since when the log may hold records that compaction has removed, or zero. The caller maintains it.
	CompactedAt time.Time `json:"compactedAt,omitzero"`
	// RenewalFailedAt is when a new series for this log could not be completed, or zero. The caller maintains it.
	RenewalFailedAt time.Time `json:"renewalFailedAt,omitzero"`
	State
}

// State describes a log at the boundary between two chunks.
type State struct {
	End  int64  `json:"end,omitempty"`
	Last Anchor `json:"last,omitzero"`
	// Open lists the transactions without a marker, the oldest first.
	Open []Transaction `json:"open,omitempty"`
	// Current is when the copy was last caught up, or else when it began. No tombstone or marker that the copy still
	// needs is older. The caller maintains it.
	Current time.Time `json:"current,omitzero"`
	Filling Filling   `json:"filling,omitzero"`

	TotalBytes     int64 `json:"totalBytes,omitempty"`
	MaxTimestampMs int64 `json:"maxTimestampMs,omitempty"`
	MaxProducerID  int64 `json:"maxProducerId,omitempty"`
	MaxLeaderEpoch int32 `json:"maxLeaderEpoch,omitempty"`
}

// Filling is active until a copy first catches up. Meanwhile Current holds only for the broker at which it began,
// because each replica is compacted on its own. The caller maintains it.
type Filling struct {
	Active bool  `json:"active"`
	Broker int32 `json:"broker"`
}

// Anchor identifies a batch.
type Anchor struct {
	LastOffset  int64  `json:"lastOffset"`
	LeaderEpoch int32  `json:"leaderEpoch"`
	CRC         uint32 `json:"crc"`
}

// AnchorOf returns the anchor of a batch, or of a message in an older format.
func AnchorOf(e batch.Entry) Anchor {
	anchor := Anchor{LastOffset: e.LastOffset(), LeaderEpoch: e.LeaderEpoch()}
	if b, ok := e.Batch(); ok {
		anchor.CRC = b.CRC()
	} else {
		anchor.CRC = batch.Message(e).CRC()
	}
	return anchor
}

// Transaction is an open transaction in one partition.
type Transaction struct {
	ProducerID    int64 `json:"producerId"`
	ProducerEpoch int16 `json:"producerEpoch"`
	FirstOffset   int64 `json:"firstOffset"`
}

// IsEmpty reports whether the log has no chunks.
func (l Log) IsEmpty() bool { return l.First == l.Next }

// Bytes returns the size of the batches in the log's chunks.
func (l Log) Bytes() int64 { return l.TotalBytes - l.DroppedBytes }

// RestoredEnd returns where the log ends once each open transaction has its abort marker.
func (l Log) RestoredEnd() int64 { return l.End + int64(len(l.Open)) }

func (l Log) isValid() bool {
	if l.Appends < 0 || l.Appends >= maxAppends || l.FirstFrom < 0 || l.findTail() < l.First {
		return false
	}
	return l.Run > 0 && 0 <= l.First && l.First <= l.Next && 0 <= l.Start && l.Start <= l.End
}

// isAt reports whether two states are the same place of the same history.
func (s State) isAt(other State) bool {
	return s.End == other.End && s.Last == other.Last && s.TotalBytes == other.TotalBytes
}

// advance returns the state after some whole entries.
func (s State) advance(entries []byte) (State, error) {
	s.Open = slices.Clone(s.Open)
	for len(entries) > 0 {
		e, rest, err := batch.NextEntry(entries)
		if err != nil {
			return s, err
		}
		entries = rest
		if !e.CheckCRC() {
			return s, &batch.CorruptError{Offset: s.End, Reason: "the checksum is wrong"}
		}
		b, isBatch := e.Batch()
		overlaps := isBatch && s.TotalBytes > 0 && b.BaseOffset() < s.End
		if overlaps || e.LastOffset() < s.End {
			return s, &batch.CorruptError{Offset: s.End, Reason: "the offsets do not rise"}
		}
		s.Add(e)
	}
	return s, nil
}

// Add moves the state past an entry, which it does not check. It changes Open in place, so that must not be shared.
func (s *State) Add(e batch.Entry) {
	s.End = e.LastOffset() + 1
	s.Last = AnchorOf(e)
	s.TotalBytes += int64(e.Len())
	s.MaxTimestampMs = max(s.MaxTimestampMs, e.MaxTimestamp())
	s.MaxLeaderEpoch = max(s.MaxLeaderEpoch, e.LeaderEpoch())
	if b, isBatch := e.Batch(); isBatch {
		s.MaxProducerID = max(s.MaxProducerID, b.ProducerID())
		s.trackTransaction(b)
	}
}

func (s *State) trackTransaction(b batch.Batch) {
	if !b.IsControl() && !b.IsTransactional() {
		return
	}
	id := b.ProducerID()
	isOwn := func(txn Transaction) bool { return txn.ProducerID == id }
	switch i := slices.IndexFunc(s.Open, isOwn); {
	case b.IsControl():
		s.Open = slices.DeleteFunc(s.Open, isOwn)
		if len(s.Open) == 0 {
			s.Open = nil // as in a state that was read from the store
		}
	case i >= 0:
		s.Open[i].ProducerEpoch = b.ProducerEpoch()
	default:
		s.Open = append(s.Open, Transaction{
			ProducerID: id, ProducerEpoch: b.ProducerEpoch(), FirstOffset: b.BaseOffset(),
		})
	}
}

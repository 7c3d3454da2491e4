package storage

import (
	"fmt"
	"hash/crc32"

	"weir/internal/protocol/uuid"
	"weir/internal/storage/checkpoint"
)

// InventoryFile is the hint in a log directory that holds the Inventory of each log at the last clean shutdown, or else its Listing.
const InventoryFile = ".weir-inventory"

// Inventory is what Kafka's files say about a log without a checksum, or only by being there.
type Inventory struct {
	TopicID  uuid.UUID
	LogStart int64
	Epochs   uint32  // checksum of the leader epochs
	Segments []int64 // base offsets
}

// Inventory describes the log, also after Close.
func (l *Log) Inventory() Inventory {
	v := l.view.Load()
	inv := Inventory{
		TopicID: l.TopicID(), LogStart: l.StoredLogStart(), Epochs: l.epochsChecksum(l.StoredLogStart(), v.logEnd), Segments: l.missingSegments(),
	}
	for _, s := range v.segments {
		if s.Size() > 0 {
			inv.Segments = append(inv.Segments, s.BaseOffset())
		}
	}
	return inv
}

// epochsChecksum covers the epochs of the records between two offsets.
func (l *Log) epochsChecksum(start, end int64) uint32 {
	if start >= end {
		return 0
	}
	history := l.epochs.History()
	first, _ := history.At(start)
	text := fmt.Append(nil, first)
	for _, e := range history {
		if e.StartOffset > start && e.StartOffset < end {
			text = fmt.Appendf(text, " %d %d", e.Epoch, e.StartOffset)
		}
	}
	return crc32.ChecksumIEEE(text)
}

// checkInventory compares the topic id and the log start with those of the clean shutdown.
func (ld *loader) checkInventory() error {
	inv, id := ld.o.Inventory, ld.l.mu.topicID
	if inv == nil {
		return nil
	}
	if !id.IsZero() && !inv.TopicID.IsZero() && id != inv.TopicID {
		err := fmt.Errorf("the topic id is %s, at the last shutdown it was %s; restart again if that is intended", id, inv.TopicID)
		return &CorruptError{Dir: ld.o.Dir, File: checkpoint.PartitionFile, Offset: -1, Err: err}
	}
	ld.o.LogStartCopy = inv.LogStart
	if ld.o.LogStart != inv.LogStart {
		ld.l.logger.Error("log start has changed since the clean shutdown; ignoring the change",
			"partition", ld.l.name, "file", checkpoint.LogStartFile, "was", inv.LogStart, "now", ld.o.LogStart,
			"hint", "to remove a partition's oldest records, use weir delete-records")
		ld.o.LogStart = inv.LogStart
	}
	return nil
}

// epochsChanged reports whether the epoch file is no longer that of the clean shutdown, although the log is.
func (ld *loader) epochsChanged(first, end int64) bool {
	inv := ld.o.Inventory
	if inv == nil || end != ld.o.RecoveryPoint || ld.o.LogStart != inv.LogStart || inv.Epochs == ld.l.epochsChecksum(inv.LogStart, end) {
		return false
	}
	if inv.Epochs == ld.l.epochsChecksum(first, end) { // releases without tiered storage left the head out
		return false
	}
	ld.l.logger.Warn("rebuilding leader epochs that changed since the clean shutdown",
		"partition", ld.l.name, "file", checkpoint.LeaderEpochFile)
	return true
}

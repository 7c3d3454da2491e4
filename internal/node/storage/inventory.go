package storage

import (
	"fmt"
	"slices"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/audit"
	"weir/internal/node/storage/checkpoint"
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
		TopicID: l.TopicID(), LogStart: l.StoredLogStart(), Epochs: l.epochs.checksum(l.StoredLogStart(), v.logEnd), Segments: l.auditor.missingSegments(),
	}
	for _, s := range v.segments {
		if s.Size() > 0 {
			inv.Segments = append(inv.Segments, s.BaseOffset())
		}
	}
	return inv
}

// checkInventory compares the topic id and the log start with those of the clean shutdown.
func (ld *loader) checkInventory() error {
	inv, id := ld.past.Inventory, ld.l.identity.topicID
	if inv == nil {
		return nil
	}
	if !id.IsZero() && !inv.TopicID.IsZero() && id != inv.TopicID {
		err := fmt.Errorf("the topic id is %s, at the last shutdown it was %s; restart again if that is intended", id, inv.TopicID)
		return &CorruptError{Dir: ld.o.Dir, File: checkpoint.PartitionFile, Offset: -1, Err: err}
	}
	ld.past.LogStartCopy = inv.LogStart
	if ld.past.LogStart != inv.LogStart {
		ld.l.logger.Error("log start has changed since the clean shutdown; ignoring the change",
			"partition", ld.l.name, "file", checkpoint.LogStartFile, "was", inv.LogStart, "now", ld.past.LogStart,
			"hint", "to remove a partition's oldest records, use weir delete-records")
		ld.past.LogStart = inv.LogStart
	}
	return nil
}

// epochsChanged reports whether the epoch file is no longer that of the clean shutdown, although the log is.
func (ld *loader) epochsChanged(first, end int64) bool {
	inv := ld.past.Inventory
	if inv == nil || end != ld.past.RecoveryPoint || ld.past.LogStart != inv.LogStart || inv.Epochs == ld.l.epochs.checksum(inv.LogStart, end) {
		return false
	}
	if inv.Epochs == ld.l.epochs.checksum(first, end) { // releases without tiered storage left the prefix out
		return false
	}
	ld.l.logger.Warn("rebuilding leader epochs that changed since the clean shutdown",
		"partition", ld.l.name, "file", checkpoint.LeaderEpochFile)
	return true
}

// Listing names the closed segments of a running log. It is withdrawn before the log deletes any of them; see Options.Deleting.
type Listing = audit.Listing

// ClosedSegments returns the ascending base offsets of the segments before the active one, with missing ones and without
// empty ones. It takes no lock.
func (l *Log) ClosedSegments() []int64 {
	bases, v := l.auditor.provenMissing(), l.view.Load()
	for _, s := range v.segments[:len(v.segments)-1] {
		if s.Size() > 0 {
			bases = append(bases, s.BaseOffset())
		}
	}
	slices.Sort(bases)
	return bases
}

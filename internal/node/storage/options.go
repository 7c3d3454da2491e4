package storage

import (
	"log/slog"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/space"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/audit"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/journal"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// Rand is the randomness a log needs: the jitter of segment.ms.
type Rand interface {
	Int64N(n int64) int64
}

// Options opens one log.
type Options struct {
	FS        vfs.FS
	Dir       string // the log's directory; created when missing
	Topic     string
	Partition int32
	TopicID   uuid.UUID     // Zero when unknown; else stored in, or compared with, partition.metadata
	Config    *config.Topic // for recovery, and until Start; may be the defaults
	Batches   *batch.Pool   // bounds decompression; may be nil
	Evidence  Evidence

	// DeletionTime is the time by which producers expire while their state is loaded; nil: that of Clock.
	DeletionTime func() time.Time
	Clock        clock.Clock
	Rand         Rand // nil: no jitter
	Logger       *slog.Logger
	Producer     producer.Config
	Files        *FileLimiter // open files shared by all logs; nil: files stay open until CloseIdle

	// Journal is that of the log directory. If it is nil, the log syncs its own files.
	Journal *journal.Journal
	// Gate refuses records on a nearly full disk. May be nil.
	Gate *space.Gate
	// Lowered is told, before Truncate returns, that the recovery point has
	// fallen: the checkpoint must not stay above it, or records that are appended
	// next would be believed to be fsynced. May be nil.
	Lowered func(recoveryPoint int64) error
	// SaveLogStart makes the checkpoint hold StoredLogStart, which was start when the call began. The append lock is not
	// held. If it is nil, a log start is not stored and takes effect when it is requested.
	SaveLogStart func(start int64) error
	// Deleting is called before segment files are deleted, with the ClosedSegments that remain. An error keeps the files. May be nil.
	Deleting func(remaining []int64) error
	// Buffers is scratch memory shared by all logs; nil: this log has its own.
	Buffers *segment.Buffers

	// Progress is told during recovery, from the goroutine that opens.
	Progress func(Progress)
}

// Evidence is what is known of a log's past from outside its directory. Recovery and the audit rely on it.
type Evidence struct {
	// Checkpointed by storage/dirs; 0 when the checkpoint has no entry.
	RecoveryPoint int64
	LogStart      int64
	// SyncedEnd is an offset below which the records are known to be on disk, perhaps only in the journal.
	// Recovery still checks them, but leaves their rewrite to the journal's checkpoint; see unsynced.go.
	SyncedEnd int64
	// LogStartCopy is the log start in the checksummed copy of its checkpoint; 0 when unknown.
	LogStartCopy int64
	// Unlisted means that the recovery point checkpoint has no entry for the log, which may have been copied here with gaps
	// that compaction left.
	Unlisted bool
	// RanUnderWeir means that the inventory is that of a running Weir. Weir stores the recovery point before it
	// compacts, and a follower keeps gaps within its segments, so compaction cannot explain a gap above that point.
	RanUnderWeir bool
	// CheckpointLost means that the recovery point checkpoint is missing or unreadable. Any segment may then have been
	// flushed or compacted, so recovery cuts only the last one.
	CheckpointLost bool
	// Cleaned is the cleaner's checkpoint: below it offsets may be missing
	// between segments.
	Cleaned int64
	// HighWatermark is the checkpointed one, as evidence for recovery. Open does not apply it.
	HighWatermark int64
	// Committed are the last leader epochs below HighWatermark; nil when unknown.
	Committed []audit.Epoch
	// Inventory is that of the clean shutdown before, nil when unknown.
	Inventory *Inventory
	// Listing is the last one before a crash, zero when unknown.
	Listing Listing
	// HadCleanShutdown: the directory's clean-shutdown marker was there, so
	// nothing needs recovery.
	HadCleanShutdown bool
}

// Progress is a step of recovery.
type Progress struct {
	Dir       string
	Remaining int // segments still to recover, the one beginning now included
	Segment   int64
	Size      int64 // bytes of that segment
	Offset    int64 // reached within it
	Read      int64 // bytes that have been read since the last step, of those that RecoverySize counts
}

// Append says how bytes enter the log.
type Append struct {
	LeaderEpoch int32
	Origin      producer.Origin
	// Assign is true on a leader: the batches get the next offsets and
	// LeaderEpoch, patched in place (they lie outside the CRC), and, under
	// message.timestamp.type=LogAppendTime, the timestamp was set by the
	// validation before. Offsets of a follower's batches are taken as they are.
	Assign bool
	// Guard is the verification of a transactional batch (StartVerification).
	Guard producer.Guard
	// TxnVersion is the transaction.version under which markers are written; -1 when none are.
	TxnVersion int16
	// Unverified lets transactional batches in that have no Guard.
	Unverified bool
	// AfterGap accepts any sequence number, because the batches before this one are lost.
	AfterGap bool
	// Refusal, if set, is returned in place of writing the batch. A retry of a stored batch is still a duplicate.
	Refusal error
	// DeferSync leaves the sync to the caller, which must acknowledge nothing beyond CommitLimit; see SyncRecords.
	DeferSync bool
	// FromSource is set by the leader of a mirror. See GrowthError.
	FromSource bool
	// Arrival is set for batches that have been in another replica for some time.
	Arrival Arrival
}

// Appended is what an append did.
type Appended struct {
	FirstOffset, LastOffset int64
	MaxTimestamp            int64 // of the batches, or of the original when Duplicate
	LogStart                int64
	LogAppendTimeMs         int64 // -1 unless message.timestamp.type is LogAppendTime
	// Duplicate: the batch repeats one of the producer's last five; nothing
	// was written and the offsets are the original's.
	Duplicate bool
}

// ReadResult is what a read found. The caller owns the regions and releases
// each of them (Release does).
type ReadResult struct {
	Regions []vfs.Region
	// FirstBatchOffset is the base offset of the first batch in Regions; with
	// no regions it is the offset that was asked for.
	FirstBatchOffset int64
	Size             int64 // bytes in Regions
	// FirstBatchCut: the first batch is larger than maxBytes, and minOne was not
	// set: Regions hold only a part of it, or none. Fetch v3 and later answers
	// nothing then, older ones the part.
	FirstBatchCut bool
	// LaterSegment: a later segment has readable records, so waiting cannot make this read larger.
	LaterSegment bool
	// SegmentBase and Position locate the asked offset in the log, for
	// counting the bytes between two offsets.
	SegmentBase, Position int64
	// Empty locates the batches without records in the file of the only region; see DropEmpty.
	Empty segment.Spans

	segment     *segment.Segment // that Regions are in
	firstSize   int64            // of the first batch
	verifiedEnd int64            // the offset after the verified batches; 0 if the read verified none
}

// Release gives up all regions.
func (r *ReadResult) Release() {
	for _, g := range r.Regions {
		g.Release()
	}
	r.Regions = nil
}

// Offsets is one consistent set of the log's offsets.
type Offsets struct {
	LogStart, HighWatermark, LastStable, LogEnd int64
	// FirstUnstable is the first offset of the oldest undecided transaction, -1 when none.
	FirstUnstable int64
}

// EpochEnd is the result of comparing a leader epoch with those of a log.
type EpochEnd = epoch.End

// TimestampOffset is the answer to a time lookup. LeaderEpoch is -1 when unknown.
type TimestampOffset struct {
	Timestamp   int64
	Offset      int64
	LeaderEpoch int32
}

// AbortedTxn is an aborted transaction that overlaps a read.
type AbortedTxn struct {
	ProducerID  int64
	FirstOffset int64
}

// ProducerState is one active producer, as DescribeProducers answers.
type ProducerState struct {
	ProducerID       int64
	ProducerEpoch    int32
	LastSequence     int32
	LastTimestamp    int64
	CoordinatorEpoch int32
	TxnStartOffset   int64 // -1 when no transaction is open
}

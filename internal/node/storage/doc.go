// Package storage keeps one replica's log in one directory, byte for byte as
// Apache Kafka keeps it, so that either may open what the other
// has left.
//
// # A directory
//
//	TOPIC-PARTITION/            .UUIDhex-delete, -future, -stray: see dirname.go
//	  OFFSET.log                record batches from OFFSET on        storage/segment
//	  OFFSET.index .timeindex   offset → position, time → offset     storage/segment
//	  OFFSET.txnindex           aborted transactions                 storage/segment
//	  OFFSET.snapshot           producer state below OFFSET          storage/producer
//	  leader-epoch-checkpoint   where each leader epoch starts       storage/epoch
//	  partition.metadata        the topic id
//	  .weir-boundary-*          the leader epoch before a segment    boundaries.go
//	  *.deleted                 waiting for file.delete.delay.ms
//	  00…00.snapshot.deleted    the resume point                     resumepoint.go
//	  *.stray                   set aside by recovery; never read    setaside.go
//
// # Offsets
//
//	logStart <= localStart <= highWatermark <= logEnd
//	logStart <= lastStable    <= highWatermark
//	recoveryPoint <= syncedEnd <= durableEnd <= logEnd, as docs/internals/durability.md draws them
//
// logStart and the recovery point are checkpointed by storage/dirs, which hands
// them back to Open. A log start is stored before it takes effect (logstart.go).
// The high watermark is set by the partition. localStart differs from logStart only in a tiered log (prefix.go).
//
// # Parts
//
// A log opens in two steps: [Open] recovers the files and audits them against their [Evidence], and [Log.Start] decides where
// the log starts, once the topic's configuration is known. Only the [Log] changes offsets and the list of segments: append.go,
// roll.go, retain.go, truncate.go, compact.go. The rest of its state belongs to parts, none of which knows the Log:
//
//	Local         local.go      segment files, verified reads and lookups
//	Producers     producers.go  producer state and its snapshots
//	RemotePrefix  prefix.go     the offsets that are only in remote storage
//	Health        health.go     suspected damage and repairs
//	leaderEpochs  epochs.go     the epoch history
//	flusher       flush.go      the recovery point, and what awaits an fsync
//	journalState  journaled.go  what the directory's journal may hold of the log
//	identity      identity.go   the topic id
//	deleter       deleter.go    renamed files that await their removal
//	auditor       audit.go      how the log differs from its past
//	boundaryFiles boundaries.go what preceded each segment when it was written
//
// The hardest rules are explained at the top of logstart.go, age.go, audit.go, truncate.go and resumepoint.go.
//
// # Recovery
//
// After an unclean stop, the end of a log may be missing or torn, and its indexes, leader epochs and producer snapshots
// may be older or newer than its records. [Open] makes them agree again, in these steps:
//
//  1. The journal writes back the records that were durable only there (package journal).
//  2. Deletions and compactions that were interrupted are finished or undone (leftovers.go).
//  3. The batches are read from the segment that holds the recovery point on, or from the resume point (recover.go,
//     resumepoint.go). The log ends before the first broken one. The indexes, the leader epochs and the producer state
//     are rebuilt on the way.
//  4. The result is compared with the evidence of the log's past (audit.go).
//
// Recovery keeps these invariants:
//
//   - It takes a broken batch for a torn write only above the recovery point. If it meets one below, Open fails, and
//     cuts nothing.
//   - It deletes no intact batch. Those after a cut or a gap may have been acknowledged, so they are set aside, if the
//     disk has space for that (setaside.go).
//   - A batch that can be read is not thereby known to be on disk. It is written again before a sync of its segment
//     counts (unsynced.go).
//   - A log that ends below an offset that is known to have been durable has lost records. It opens, but the audit
//     reports that, and the replica no longer counts as complete.
//
// For example, a log has segments at offsets 0 and 1000 when the power fails:
//
//	0             1000          1400           1700         1750       1760
//	|-------------|-------------|--------------|------------|----------|
//	              recovery      resume         synced       durable    log
//	              point         point          end          end        end
//
// The journal writes 1700 to 1749 back, where they are missing. Recovery does not scan the first segment. It takes
// the producer state and the ends of the indexes from the resume point, and reads from 1400 on. Suppose that the batch
// at 1755 is torn. The log then ends there, and an intact batch at 1758 is set aside. The records from 1750 to 1754
// stay. This replica has never confirmed them, and it cannot until they have been written again and synced. Had the log
// ended at 1720 instead, the audit would have reported a loss, since the journal had reached 1750.
//
// A killed process gets the same recovery as a power cut. The alternative is to trust the page cache after a kill, and
// to read less. But files can be cut or restored while the process is down, so that takes a record of where each log
// ended, written before every acknowledgement. It is also a second recovery to keep right. And it gains little when
// every acknowledged record is on disk anyway, and when resume points keep the reading short.
//
// # Damage
//
// Reads verify what they return (verify.go) and note the segments in which they met damage. The owner examines those, and
// scrubs all others, with a Scan (scan.go). It rebuilds indexes (reindex.go) and overwrites damaged batches with another
// replica's (patch.go).
//
// Derived data is never trusted more than its source. Compaction (pass.go), truncation, producer state (restore.go,
// retries.go), epochs (epochscan.go) and indexes get their batches from one verified walk (walk.go), and transaction indexes
// are compared with the markers (aborted.go). What damage has stopped goes on after the repair.
//
// # Damage that goes unnoticed
//
//   - The checksum covers neither the base offset nor the leader epoch. A wrong offset can pass within a gap that
//     compaction left, and after a crash a plausible value of either can pass in a segment's last batch.
//   - After a crash, only the newest leader epochs are compared with the log. Where one batch contradicts their file,
//     the wrong one of the two may be blamed. A tiered replica then keeps its local segments until it leads.
//   - A batch that was verified recently is not verified again. Meanwhile a bit can flip in memory, its page can return
//     from a damaged disk unseen, or another program can write the file without changing its times.
//   - The scrub reads through the page cache, which can hide damage on the disk. So can the pages of a repair whose
//     sync has failed. The scrub skips the metadata log and remote segments.
//   - A producer snapshot with a valid checksum is believed, and a follower believes the gaps in its leader's offsets.
//   - An old copy over a log passes if the next segment has no boundary file, if compaction has removed the epoch with
//     which that segment began, if the copy has no epoch file, or if compaction could explain the gap after it. Apache
//     Kafka, a full disk and a restart at the leader's log start leave no boundary file.
//   - A partition's folder that is restored alone, without .weir-inventory, may count truncated records as committed
//     until its first fetch.
//
// # Locks
//
// mu (the append lock) is held for memory work and page-cache writes: append,
// roll, truncate, retention. flushMu is held for fsyncs, never while mu is
// wanted by an append: a flush captures what to sync under mu, and syncs without
// it. Order: flushMu, mu. A method named ...Locked needs mu, and ...Held flushMu.
// Reads take neither: they load one immutable view.
//
// A Log starts no goroutine and no timer. What must happen later (flush.ms,
// deletion of renamed files, expiry of producers) is done by methods that the
// owner's ticker calls with the time. A [WriteBehind] writes and syncs the active segments of a disk's busy logs.
package storage

// Package producer tracks the idempotent and transactional producers of one log. It detects duplicate batches, refuses
// sequence gaps and stale epochs, and finds the first offset that read-committed consumers must not pass.
//
// The log calls Check before it writes batches, and Apply afterwards or when it replays them. The package has no lock, clock
// or file: the log calls it under its append lock and stores its snapshots. README.md has the rules.
//
//	batch.go     what the rules read of a batch
//	producer.go  one producer, and what a batch changes in it
//	state.go     all producers of a log
//	check.go     which batches are written
//	idlimit.go   the node's limit on producer ids
//	recall.go    recent batches that a snapshot has left out
//	verify.go    pending verifications
//	txns.go      open and unreleased transactions
//	snapshot.go  the bytes of a snapshot
//
// A snapshot has a version (int16, 1), the CRC-32C of all that follows, the number of entries (int32), and the entries.
// In an entry, -1 stands for no batch, no marker or no open transaction:
//
//	offset  size  field
//	     0     8  producer id
//	     8     2  producer epoch
//	    10     4  last sequence of the last batch
//	    14     8  last offset of that batch
//	    22     4  offset delta of that batch
//	    26     8  timestamp of the last batch or marker
//	    34     4  coordinator epoch of the last marker
//	    38     8  first offset of the open transaction
package producer

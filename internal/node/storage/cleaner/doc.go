// Package cleaner compacts logs: of each key it keeps the last record.
//
// A log that is compacted has a clean head, a dirty part, and a tail that is not touched:
//
//	log start        first dirty offset       first uncleanable offset                 log end
//	   │  compacted before  │   not seen by the cleaner   │  active segment, above the LSO,  │
//	   │                    │                             │  too young, not yet durable      │
//
// One run over a log reads the dirty part once and notes each key's last offset (keyTable, of bounded size: when it is
// full the run ends earlier). Then it writes all segments below that anew, group by group, and puts the new segments in
// the place of the old ones (storage.Compaction). The first offset that it has not seen is the log's checkpoint, in
// cleaner-offset-checkpoint of the directory.
//
// README.md has the rules of a run: what stays, which segments merge, and what a failure leaves.
//
// # Which log is next
//
// The one with the largest share of dirty bytes, if that is above min.cleanable.dirty.ratio or a record is older than
// max.compaction.lag.ms (backlog.go). A log that cannot be cleaned is named, passed over until it is repaired, and
// counted; the others go on.
package cleaner

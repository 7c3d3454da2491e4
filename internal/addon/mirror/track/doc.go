// Package track decides what a mirror partition fetches from its source, what it may append, and when it must stop.
//
// A [Partition] owns no clock, connection or log. Its driver carries out what [Partition.Next] asks, and hands in the result.
// A [Session] turns the fetches of many partitions into the requests of one connection.
//
// # Divergence
//
// Records are appended only if they continue the history that the log holds. The proof is the anchor: the source's batch at the
// log's last offset, known by its offset, leader epoch and checksum. After any error, reconnect or change of leader the anchor is
// fetched again. A source without topic ids or leader epochs can change between two fetches unnoticed, so there every fetch of
// new records has to show the anchor.
//
// If the anchor is unknown, as on a new leader, or compaction has changed it, the last batches are compared record by record
// (compare.go). Nothing is stored: a new leader finds each stop again from the two logs. A log without records has
// less to go by (empty.go).
//
// # Missed deletions
//
// Records below the source's log start are skipped, because a mirror that had copied them would have deleted them too.
//
// Compaction removes a tombstone or marker no earlier than delete.retention.ms after it was written. A hole in the source is
// therefore harmless if it was written more recently, or if the copy began more recently (holes.go). An operator
// can accept any other hole, unless it may hide the marker of a transaction that is open in the log (markers.go).
//
// # Differences that go unnoticed
//
//   - Compaction at the source can hide that it has lost records which the mirror has.
//   - A source without topic ids shows only by its records that a topic was created again. If those below the mirror's
//     end are gone, the mirror continues with the new topic and deletes the old records.
//   - A mirror without records whose leader has changed cannot notice an unclean election at a source from Kafka 3.1
//     on.
//   - A hole looks harmless if the source has lowered delete.retention.ms while the link was down, or if its records
//     have timestamps from the future.
package track

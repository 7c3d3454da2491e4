// Package backup is the stored form of a backup, which docs/internals/format/backup.md describes. It knows no cluster.
//
// A point says what a cluster held at one time. It names the records of each partition as a range of numbered chunks,
// which it shares with other points. No chunk or point is ever replaced, and a point is written after its chunks.
//
//	point.go       what a point holds
//	log.go         the copy of one partition
//	names.go       the keys of chunks
//	requests.go    retries, and tells an unreadable object from an outage
//	object.go      checksums, compression and encryption
//	repository.go  lists and reads points
//	history.go     finds a point among many
//	clocks.go      finds the points that a wrong clock has dated
//	holes.go       recognizes what compaction has removed
//	reader.go      reads a partition's records, around damage
//	readahead.go   overlaps the requests for chunks
//	writer.go      adds chunks and points
//	merge.go       merges small chunks, and removes deleted records from a chunk
//	lock.go        admits one writer
//	expire.go      deletes points
//	sweep.go       deletes chunks
package backup

// Package backup is the stored form of a backup, which docs/internals/format/backup.md describes. It knows no cluster.
//
// A point says what a cluster held at one time. It names the records of each partition as a range of numbered chunks,
// which it shares with other points. No chunk or point is ever replaced, and a point is written after its chunks.
//
//	point.go       what a point holds
//	log.go         the copy of one partition
//	object.go      checksums, compression and encryption
//	repository.go  lists and reads points
//	reader.go      reads a partition's records, around damage
//	readahead.go   overlaps the requests for chunks
//	writer.go      adds chunks and points
//	lock.go        admits one writer
//	expire.go      the only deletion
package backup

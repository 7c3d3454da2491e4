// Package backup is the stored form of a backup, which README.md describes. It knows no cluster.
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
//
// # Merging
//
// Most runs add little to a partition, and a restore needs a request for each chunk. So the small chunks at the end of
// a series are merged, and sealed once they hold a third of a full chunk. However many runs there were, a partition
// then has at most three times the chunks of a single copy, and 21 more. Earlier points keep the replaced chunks.
//
// # Erased records
//
// Expiry deletes old points, and then the chunks that no point names. New points share old chunks, so that alone would
// never remove a record that the cluster has erased. Package capture therefore renews a copy after one to one and a
// half times Keep: a compacted partition gets a new series, and any other gets its first chunk written again. In all,
// an erased record stays for at most three times Keep and four intervals between runs, unless its topic has faults or a
// point is held.
package backup

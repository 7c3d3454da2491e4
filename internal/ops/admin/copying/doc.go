// Package copying copies a range of a topic's records to another topic, or sends dead letters back to their topics.
//
//	plan.go      what is copied, and the preview
//	progress.go  how far the copy has come
//	route.go     the partition of each copy;  letters.go  the headers that say where a dead letter came from
//	read.go      reads, filters and routes records;  write.go  writes them in rounds
//	skip.go      turns the records at which a group is stuck into dead letters, and moves the group past them
//
// # Progress
//
// A copy keeps its progress as the offsets of a consumer group in the source's cluster. The metadata of each offset
// holds the end of that partition's range, so a range such as "the last hour" stays the same when the copy resumes.
//
// Records are written in rounds of about a second, and the invariant is that the stored offsets never pass a record
// that was not acknowledged. Within one cluster, a round and its offsets are one transaction. Between clusters, the
// offsets are stored after the round.
//
// For example, a copy of the offsets 0 to 999 has stored 400, and is killed after writing up to 450. The next run
// begins at 400. Within one cluster it first aborts the open transaction, so readers of committed records get each
// record once. Between clusters they get 400 to 450 twice.
package copying

// Package sharestate is the pure core of the share coordinator (KIP-932): the stored delivery state of share
// partitions, in the records of __share_group_state. Package sharestore runs it and is its client.
//
//	request.go     what callers send and receive
//	decide.go      requests to records: validation, fencing, when to write a snapshot
//	merge.go       overlapping state batches
//	state.go       records to state, and the part of the log that is redundant
//	record.go      records to bytes
//	serverwire.go  the five APIs' messages on the coordinator's side; clientwire.go: on the caller's
//
// A share partition's state is its latest snapshot record and the update records that follow it. The log is not
// compacted: everything below the oldest of the latest snapshots is redundant and can be deleted.
package sharestate

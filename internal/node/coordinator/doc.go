// Package coordinator runs a core over the partitions of an internal topic that
// this broker leads. Packages groups, txns and sharestore each give it theirs.
// Whoever leads a partition coordinates what falls on it.
//
//	leader ──▶ loading ──▶ active ──▶ gone
//	           (replay)      │ ▲       (another leads, or the topic is deleted)
//	                         └─┘ the log is not as expected: load again
//
// Each partition has a statemachine.Machine. It has no goroutine: whoever brings
// it something (a request, a moved high watermark, a deadline) also runs it, one
// at a time, and leaves when nothing is left to do. On a broker that waits for no
// other replica a request is therefore decided, appended, committed and answered
// in the goroutine that brought it. An idle partition costs its bare state.
// A task that serves several partitions starts a goroutine instead, because a disk may hang.
//
// Loading replays the log up to its end as it was when the leadership began, in
// pieces of offsets.load.buffer.size, once all of that is committed. Meanwhile
// requests are refused with [ErrLoading], and nobody waits: a partition is loaded by
// whoever finds that its high watermark has come far enough. Below min.insync.replicas it
// cannot come that far, and the partition serves reads meanwhile (readonly.go).
//
// A write is committed only by a high watermark that the replica reached as leader in
// the epoch of that write.
//
// What has to wait (a request for its answer), or must not hold its caller up, does so
// through package clock: a simulation steps all of it.
//
// # Locks
//
// Runtime.mu guards the set of shards and is held for map work only. A shard is
// run under its own token (see shard.kick), which is no lock: who finds it taken
// leaves a note and goes. partition calls Changed with its locks held, so that
// only takes a note.
package coordinator

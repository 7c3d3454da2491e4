// Package partition is one replica of one partition on this broker. It joins the log on its disk (package storage) with
// the rules of leadership (package isr).
//
// A [Replica] is a leader, a follower, or neither yet. The cluster image says which, through Lead and Follow.
//
//	append.go    the leader validates and appends a producer's batch
//	sync.go      the syncs of leaders and followers
//	commit.go    a write's wait for the high watermark
//	stepdown.go  the writes that still wait at a planned change of leader
//	read.go      consumers read below the high watermark, and followers up to the log end
//	follow.go    a follower appends what the leader has sent, and truncates to it
//	offsets.go   offsets by time and by leader epoch, and the deletion of records
//	gate.go      extra rules for a log that holds copies of another
//	stall.go     a leader that cannot commit
//
// A Replica has no goroutine and no timer. A caller that waits for a change registers a [Watcher].
//
// # The commit of a produce
//
// A write is acknowledged when it is committed: every member of the ISR has it on disk. (In a topic without syncs,
// having it in the page cache is enough.) No goroutine takes a write all the way there. Three parties each do their
// part, and whichever finishes last decides the write:
//
//  1. The connection's goroutine calls [Replica.AppendAsLeader], which writes the batch to the page cache and queues a
//     [Commit] for its last offset. It then calls [Replica.StartSyncAndNotify], and goes on to the next request. During
//     a burst of requests, package network delays that call by up to 2 ms, and may make it from a timer.
//  2. A goroutine of the [Syncer] syncs the leader's log, and passes its new durable end to package isr as the commit
//     limit (endSync).
//  3. Meanwhile each follower fetches the batch, appends it, syncs it with [SyncAll], and only then fetches that
//     partition again. The offset of this second fetch is its confirmation ([Replica.Fetched]).
//
// After 2 and 3, package isr raises the high watermark to the lowest of the commit limit and the offsets that the
// followers have confirmed. publishLocked then decides every Commit that it has passed. That wakes the producer's
// connection, which sends the acknowledgement (writeOwed in package network).
//
// # Invariants
//
//   - A leader raises the high watermark only over records that are durable on its own disk, and confirmed by every
//     follower that is in the ISR or has been proposed for it. It does not raise it while the ISR is below
//     min.insync.replicas.
//   - A follower does not fetch a partition while it has records that are not durable, because a fetch confirms its
//     whole log.
//   - Only the high watermark of a leader acknowledges a write. A follower may truncate, and get other records at the
//     same offsets. So an append and its Commit are made under one hold of the role lock, and a replica that stops
//     leading fails its Commits or asks its successor about them (stepdown.go).
//   - A Commit is decided at most once. An error does not mean that the records are gone: after a timeout, a failed
//     sync or a change of leader, they may still be committed.
//
// The code asserts that no write waits at a replica that does not lead, that none is decided twice, and that the high
// watermark which decides them is within the log. The simulation in test/sim checks the rest.
//
// # An example
//
// Broker 1 leads, and brokers 2 and 3 follow. All have synced the offsets below 100. Write A gets offsets 100 to 102,
// and write B gets 103 and 104.
//
//	                                 log   commit  confirmed by  high
//	event on the leader              end   limit   2      3      watermark
//	A is appended; a sync starts     103   100     100    100    100
//	2 and 3 get A in their fetches   103   100     100    100    100
//	B is appended                    105   100     100    100    100
//	2 fetches at 103, and gets B     105   100     103    100    100
//	3 fetches at 103, and gets B     105   100     103    103    100
//	the sync ends; the next starts   105   103     103    103    103   A is acknowledged
//	that sync ends                   105   105     103    103    103
//	2 fetches at 105                 105   105     105    103    103
//	3 fetches at 105                 105   105     105    105    105   B is acknowledged
//
// The leader's disk was last for A, and a follower was last for B. Followers may thus have records that the leader
// could still lose in a power cut. That is safe, because those are not committed.
//
// # Why an append does not sync
//
// It would be simpler to sync within the append, as Apache Kafka does with flush.messages=1. Every record in a log
// would then be durable, and no commit limit would be needed. But a connection appends its partitions and its requests
// one after another, so each would wait for the sync of the one before, and they could never share one. In the
// background, one sync covers all that has arrived during the previous one, in all logs of the disk (package journal),
// and it overlaps with the followers' fetches and syncs.
//
// Nor does the leader acknowledge acks=1 by itself, since a failover would lose those records. Package api passes such
// a write as [AcksAll], unless an operator has chosen Kafka's meaning.
//
// # Locks
//
//	role   (RWMutex) read-held by an append and write-held by a change of role, so that no append spans one
//	mu     the state of package isr, and the Commits
//	watch  the watchers
//
// They are taken in the order role, mu, the log's own locks, watch. A leader's background sync holds none of the three
// while it waits for the disk. Reads take none on their way to the data, because they load the log's offsets and the
// role from immutable views.
package partition

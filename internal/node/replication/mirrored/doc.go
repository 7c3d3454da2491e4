// Package mirrored holds the rules for a replica whose topic is or was a mirror. A live restore uses the same rules,
// with a backup as its source.
//
// # How a mirror differs from a follower
//
// A follower copies a leader of its own cluster. A mirror is a partition whose leader copies a partition of another
// cluster, the source. It has its own leader, leader epochs and ISR, and its followers are ordinary followers.
//
//	source's leader ── addon/mirror/copier ──▶ mirror's leader ── replication/fetch ──▶ mirror's followers
//
// Both keep the offsets, timestamps and producer ids of the batches, and do not check them as a produce would. They
// differ as follows.
//
//	                 follower                              mirror's leader
//	fetches          as a replica                          as a consumer, up to the source's high watermark
//	is waited for    by its leader, while in the ISR       by nobody; the source commits without it
//	appends with     Replica.AppendAsFollower              Mirror.Append, which needs min.insync.replicas
//	leader epochs    keeps those of the batches            replaces them with its own
//	missing offsets  leaves the gap                        fills the gap with empty batches
//	syncs            many logs together, after a fetch     each log by itself, within the append
//	high watermark   takes the leader's                    computes it from its own ISR
//	if logs differ   truncates to the last common epoch    stops until an operator decides (addon/mirror/track)
//	retention        applies the topic's settings          only local retention; FollowLogStart follows the source
//	producers        are sent to the leader                get a StateError until the mirror ends
//	takes writes     after an election, with its           after a promotion or a failover; Mirror.AbortOpen aborts
//	                 transactions still open               open transactions, whose coordinators are at the source
//
// After a mirror has ended, its log still begins with the source's records. So the replica goes on refusing producer
// ids that the source may have used (RetiredProducerError), and corrects the ends of epochs for
// consumers that come from the source (Mirror.AdjustEpochEnd).
//
// # Where the rest is
//
// A replica knows a Mirror only as its partition.Gate. Most other packages ask only whether a topic is a copy
// (image.Image.IsCopy). What they must know beyond that is in their files mirror*.go. The stored state and its
// transitions are in node/metadata/mirror, and all that talks to the source is in addon/mirror.
//
//	mirror.go    the state, and how far the copy is committed
//	append.go    the append that keeps offsets
//	gate.go      what producers and coordinators may not write, also after the mirror has ended
//	txns.go      the transactions that the source left open
//	reversal.go  the records to drop when a topic becomes a mirror, or after an unclean election
package mirrored

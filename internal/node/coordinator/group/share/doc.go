// Package share is the pure core of share groups (KIP-932) in the group coordinator: members, their assignments, and
// the ledger of the partitions that have share state. Delivery is the job of the partition leaders, and the state
// itself is stored by the share coordinator.
//
//	group.go      the replicated value, and records applied to it
//	record.go     Kafka's record types 10 to 15 of __consumer_offsets
//	step.go       one decision: its inputs, its working copy of the group and its effects
//	heartbeat.go  joining, leaving, epochs and sessions
//	assign.go     the assignor
//	ledger.go     which partitions are being initialized, are initialized or are being deleted
//	change.go     initializing, resetting and deleting share state
//	describe.go   ShareGroupDescribe
//
// Members never revoke a partition before another gets it, so a member moves to its target in one heartbeat.
//
// Share state changes in three phases: the ledger records the intent, the driver carries the committed [Change] to the
// share coordinator, and [Step.Finish] records the outcome. A group has one Change at a time. Only initialized
// partitions are assigned, and no heartbeat initializes them again, as that would discard the group's progress.
package share

// Package share is the pure core of one share partition (KIP-932) at the partition's leader: which records are in flight, who
// holds them, and what has to be stored. Package delivery runs it.
//
//	partition.go    the state, and its only mutation
//	acquire.go      which batches to read, and which of their records a member gets
//	acknowledge.go  accept, release, reject and renew; lock expiry; the pauses between deliveries
//	suspend.go      acquired records that wait before they are sent
//	letters.go      records that wait for the dead-letter queue
//	store.go        what the share coordinator stores
//
// # Durability
//
// Acquisitions, renewals and pauses are not stored. Every other change is pending until a write that contains it is
// confirmed, and a pending record is neither delivered nor passed by the start offset. Nothing is rolled back: a write
// that failed may still have been applied, so the next write repeats it. The coordinator merges by delivery count and
// state, which only rise, so a repeated or late write does no harm.
//
// With a dead-letter queue (KIP-1191), a rejected or exhausted record is first stored as archiving. It is offered to the queue
// only then, and archived only when the queue has it. Until then it holds the start offset back, so every later leader finds it.
package share

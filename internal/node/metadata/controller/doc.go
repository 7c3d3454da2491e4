// Package controller decides for the whole cluster: which brokers are registered and alive, who leads each partition,
// and which topics and settings exist. It starts no goroutine and does no I/O. Each method of [Core] takes a request
// and the current state, and returns records and a response.
//
//	request ─┐
//	         ├─ Core.Method(Step, request) ─→ Result{Records, Response}
//	image  ──┘
//
// The caller, package quorum, appends the records and applies them to its image at once. It sends the response when
// they are committed. Only a record changes the replicated state, so the methods only read the [image.Image] of their
// Step, which holds everything that has been appended, committed or not.
//
// What Kafka does not store either, such as the brokers' sessions and the timers, is in the struct soft. It starts
// empty when a node becomes the active controller ([Core.Activate]). Errors have Kafka's codes and texts, where
// Kafka has the same error.
//
// # Where to look
//
//	a broker's life        brokers.go, admission.go, session.go, heartbeat.go, status.go, silence.go
//	a partition's changes  events.go and transition.go, by the rules in README.md
//	elections              elections.go, electleaders.go; without a leader: recovery.go, crashed.go, probe.go
//	topics and settings    topics.go, partitions.go, configs.go, policy.go
//	moves and balancing    reassign.go, autobalance.go, growth.go
//	drained brokers        drains.go, givingway.go, slowbrokers.go
//
// # Elections after a crash
//
// Usually a failed leader is replaced at once by another member of the ISR, the replicas that are in sync. The hard
// case is a partition whose whole ISR has failed, as in a power cut. It has three invariants:
//
//  1. Every member of the ISR has every committed record. So has every member of the ELR, the eligible leader
//     replicas: they have left the ISR at a time when it was too small to commit anything more without them.
//  2. A replica stays in the ELR through a crash only if its broker says at its registration that the topic's records
//     were synced. The ELR is part of the metadata, so it survives further crashes and a new controller.
//  3. No log changes while its partition has no leader. So a replica's report of where its log ends stays true until
//     the leader epoch ends or the broker restarts.
//
// A volume that was restored from a snapshot looks like one that has crashed, and would break the first invariant.
// So a crashed replica does not lead from the ELR at once. The controller first asks the live replicas where their
// logs end (probe.go), and then chooses (crashed.go):
//
//   - The most complete log among the eligible replicas wins.
//   - Another log wins only if it holds all of that one and more, because it then replaces no record.
//   - The election waits for missing reports for at most a session timeout. A new controller begins that wait again.
//
// If no eligible replica is left, the election is an unclean recovery (recovery.go). It takes the log with the highest
// last leader epoch and then the highest end offset, or a longer log that holds all of that one. Committed records may
// be lost.
//
// # An example
//
// A partition has three replicas and min.insync.replicas=2. All three machines lose power, and return.
//
//	broker 1   ends at offset 100 in epoch 5   in the ELR
//	broker 2   ends at offset 102 in epoch 5   in the ELR
//	broker 3   ends at offset  90 in epoch 4   had left the ISR earlier
//
// Broker 2 leads, since it has the most complete eligible log. Now suppose that the disks of brokers 1 and 2 were
// instead restored from a snapshot in which they end at offset 80 in epoch 4. Only one leader writes in an epoch, so
// the log of broker 3 holds all that they have, and ten more records. Broker 3 leads.
//
// # Designs that were rejected
//
// Apache Kafka takes a broker out of every ELR after a crash, because it acknowledges records before they are synced.
// With that rule, a power cut of all replicas would end in an unclean recovery, which waits for every replica, also
// for a machine that never returns.
//
// Electing the highest leader epoch among all logs would need no ELR, but can lose a committed record. Suppose that
// broker 1 stores x in epoch 1, which broker 3 copies. Broker 2 stores y at that offset in epoch 2, and fails. Broker 3
// leads in epoch 3, commits x, and appends nothing. An epoch without records is not synced at once, so after a power
// cut broker 3 may report epoch 1 again. The log of broker 2 then has the highest epoch, and only the ELR shows that x
// was committed.
package controller

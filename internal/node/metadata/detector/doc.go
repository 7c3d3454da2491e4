// Package detector decides when a node that has stopped responding counts as silent, long before Kafka's timeouts do.
// It serves where no connection closes: a machine has lost power, a cable is cut, or a process is frozen. Package
// liveness drives it, and notices by itself when a process exits.
//
// Every node watches the leader of the metadata quorum, and the active controller watches the brokers. The first sign
// of life is ordinary traffic: heartbeats and the responses to metadata fetches. That traffic also stops while a sync
// is slow. So a peer whose traffic is late becomes suspect, and gets a probe, a request that needs no disk. The peer is
// silent when neither traffic nor a response to a probe arrives within its timeout.
//
//	responsive ── traffic is late ──→ suspect ── timeout ──→ silent ──→ reported, or withheld
//	     ↑                               │                     │
//	     └──────── any message ──────────┴─────────────────────┘
//
// # Invariants
//
// A verdict is only a hint, and no record's safety depends on it. Package kraft still needs a majority of votes to
// replace a leader, and package controller fences no silent broker that a partition needs to stay writable. Epochs
// keep a node that was wrongly replaced from committing anything. A wrong verdict does cost a failover, so:
//
//  1. A peer is judged only if its own configuration allows that. It is asked once in each epoch, because its software
//     may have been replaced. Apache Kafka has no such setting, so its nodes are never judged.
//  2. Only time in which this node could have heard the peer counts. The clock stops while this node does not run
//     ([Core.advance]), and a broker is not judged while the response to its last heartbeat is held here.
//  3. The timeout never falls below Timing.TimeoutMs. It grows with recent delays, and after a wrong verdict. A verdict
//     counts as wrong if the peer responds within 1.5 s of becoming suspect; a longer silence was a real outage.
//  4. No broker is reported while more than one, and more than a third of all, are failing, because the fault is then
//     probably here. The exception is that they share a rack, and a broker of another rack responds.
//
// # An example
//
// With [DefaultTiming], a broker sends a heartbeat every 260 ms. Its machine loses power after the one at time 0.
//
//	299 ms           The next heartbeat is 15 % late. The broker becomes suspect, and gets a probe.
//	599 and 799 ms   It gets two more, on new connections, in case the first has only lost a packet.
//	899 ms           Its timeout of 600 ms has passed. Step reports it in Output.Fence.
//
// Suppose that the broker was only paused, and responds at 1,299 ms, a second after it became suspect. Step then lists
// it in Output.Wrong, and its timeout is two seconds for the next minute. That minute doubles with each further
// mistake, up to an hour.
//
// # The design that was rejected
//
// Setting Kafka's own timeouts to a second would need no detector. But they watch only heartbeats and fetches, which
// wait for the metadata log's disk, so one slow sync would fence healthy brokers. They also apply to every peer alike,
// cannot learn from a mistake, and would fence Kafka's brokers in a mixed cluster. They keep running at their usual
// length, as the upper bound of every timeout here.
package detector

// Package detector decides when a node that has stopped responding counts as silent, long before Kafka's timeouts do.
//
// Every node watches the quorum leader, and the active controller watches the brokers. Heartbeats and metadata fetches
// are the first witness, but they also stop while an fsync is slow. So a peer whose traffic is late gets a probe, which
// needs no disk. It is silent when both witnesses stay quiet for its timeout.
//
// A wrong verdict loses nothing, because epochs fence the node, but it costs a failover. Therefore:
//
//   - a peer is judged only if its own configuration allows it, which excludes Apache Kafka;
//   - the timeout grows with recent delays and after a wrong verdict (timeout.go);
//   - time in which this node did not run, or held a heartbeat's response, does not count;
//   - no broker is reported while many look silent, since the fault is then probably here, unless they share a
//     rack and a broker of another rack responds.
//
// Package liveness drives the Core. Packages kraft and controller act on its verdicts, each with guards of its own.
package detector

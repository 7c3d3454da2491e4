// Package applications runs real applications through an upgrade, the procedures of docs/operate/routine.md, kills and
// power cuts that lose no byte, on one node and on three. They are Flink with its exactly-once sink, Kafka Streams with
// exactly-once, a source and a sink of Kafka Connect, and a transactional librdkafka producer.
//
// All of them copy the same stream of numbers. After each step, the test reads their whole output again. No number may
// be missing, and only Connect's sink may repeat one. Nobody restarts an application that has failed.
//
// Run it with make test-applications, which needs root, mkfs.ext4, Java, Maven, Python and the git history. Each step
// is a subtest, so ONLY='OneNode/(upgrade|disk)' selects some. Until the upgrade, the nodes run the last release.
// WEIR_KEEP=1 keeps the logs of the nodes and the applications.
package applications

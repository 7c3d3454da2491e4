// Package testnode runs nodes as real processes for the tests under test/: Weir's own binary, or the real Apache Kafka
// (the oracle), on free loopback ports in a temporary directory.
//
// A Node is a directory, a server.properties and two ports that stay the same for its life. It is formatted once, then
// started, stopped and killed at will, by either system: Become switches what the next Start runs, which is how the
// tests move one directory between Weir and Apache Kafka. Nothing sleeps: Start returns when the node answers as an
// unfenced broker, Stop and Kill when the process has gone.
//
// The tests read these environment variables, and each package's comment lists its own:
//
//	WEIR_BIN        the binary to test; by default one is built with -tags faults, so that its disks can fail
//	WEIR_ORACLE     the script that runs Apache Kafka; test/kafka/run by default
//	WEIR_INTEROP=1  also runs the tests that need outside programs; see Interop
//	WEIR_FULL=1     runs the exhaustive form
//	WEIR_TIMED=1    enforces the limits of CheckDuration and CheckRatio
//	WEIR_KEEP=1     keeps the nodes' directories
//	WEIR_NODE_DIR   where those are made, such as /dev/shm; the temporary directory by default
//	WEIR_SEED       the first seed; WEIR_SEEDS is their number
//	ORACLE_HOME     where unit tests with the tag interop find Kafka's jars
package testnode

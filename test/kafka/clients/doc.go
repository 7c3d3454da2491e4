// Package clients lets the client libraries that people use talk to Weir: today's, and old ones that Apache Kafka 4 turns
// away. What goes in must come out byte for byte, and consumer groups must live through whatever happens to them.
//
// Each library is led through the life of a group (live, in group_test.go) by a program of its own in testdata: two members,
// a third that joins, one that leaves, kill -9 of the node, one that resumes. The long form runs the same script on Apache
// Kafka: 4.4.0 where that serves the client, 3.9.2 otherwise.
//
// On a cluster of three, programs go on while the coordinators of their group and of their transactions are killed (trio, in
// failover_test.go): groups of both protocols, exactly-once copies, Kafka Streams, Kafka Connect. A share group and a streams
// group also run while Apache Kafka is replaced in place, and back (replace_test.go).
//
// Confluent's serializers for Python, Go and JavaScript use the schema registry (serializers_test.go).
// Python's and Java's also write to topics that require their schemas (required_test.go).
//
// `make test-resume` lets machines die under seven libraries, and `make bench-clients` measures their pauses. Both need
// root. TestDeadMachine and the tests named TestPrinted… give each library only what weir user settings prints.
//
// Brokers prompt new releases too, so `make newest-clients` fails when a library has one that is not tested here.
// If one misbehaves after a prompt, exempt it in internal/common/protocol/software/quirks.go. To try a release, run:
//
//	make test-resume RELEASES='-java 4.4.0 -librdkafka 2.17.0'
//
// HAProxy, kcat, Node.js, Maven, a C compiler and Python come with the system's packages; the libraries are installed by make interop-deps,
// pinned to a version, below SUITES_HOME or the user's cache folder. A test whose client is missing fails and says how
// to get it. WEIR_FULL=1 runs all forms of all clients with more records and writes
// test/out/clients.json and clients-groups.json.
package clients

// Package compare takes stock clients through the same days on this tree, the last release and Apache Kafka. It fails
// where an application fares clearly and repeatably worse on this tree than on either of the others.
//
//	make test-compare                  # all days
//	make test-compare ONLY='^cut.*3s'  # the days that match a pattern
//	make test-compare WEIR_SEED=7      # other combined days
//	make test-compare WEIR_BIN=path    # another binary in place of this tree's
//
// It needs root, loop devices, iproute2, nftables, Java, Maven, Python and Node.js.
//
// A day is an ordinary event on a cluster of three nodes; days.go lists them. During it, each of seven libraries writes
// to a plain, a compacted and a transactional topic, and a consumer follows the first two. At the end a fresh reader of
// each library reads everything again. The clients have their default settings, except that they choose partitions and
// may create topics, and that kafka-go asks for acknowledgements. kafka-go has no transactions.
//
// A run of a day leaves a trace, from which count.go derives what each client suffered. judge.go compares the systems.
// A day on which this tree looks worse is repeated, on the other system too, until the difference has vanished or has
// shown in every run. prices.go lists the differences that we accept, and -rewrite copies them into the manual.
// test/out/compare.txt has the table, and the values of every client. WEIR_KEEP=1 keeps the clients' logs.
//
// The traces are cached in weir-tests/compare, below SUITES_HOME or the user's cache folder. The same binary and seed
// therefore resume a comparison, and another seed runs every day again on this tree.
// A trace stays valid until its system, the clients, the rig or the code of its own events changes.
// Keep the machine idle, because overload lengthens the pauses. Such traces of the others are not reused unless
// COMPARE_FLAGS has -busy. With -runs 1 no day is repeated, and with -parallel 1 the systems take turns.
package compare

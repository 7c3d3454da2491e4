// Package compare takes stock clients through the same days on this tree, the last release and Apache Kafka. It fails
// where an application fares clearly and repeatably worse on this tree than on either of the others.
//
//	make test-compare                  # the usual days
//	make test-compare ONLY='^cut.*3s'  # the days that match a pattern, also unusual ones; ONLY=. runs them all
//	make test-compare ONLY=-late       # the cuts and pauses with early detection off; a pattern with $ omits them
//	make test-compare WEIR_SEED=7      # other combined days
//	make test-compare WEIR_BIN=path    # another binary in place of this tree's
//
// It needs root, loop devices, iproute2, nftables, Java, Maven, Python and Node.js.
//
// A day is an ordinary event on a cluster; days.go lists them. Most days have three nodes. One has two, of which the
// only controller falls silent, and in one a crowd of TLS clients logs in at a single node.
// During a day, each of seven libraries writes to a plain, a compacted and a transactional topic, and a consumer
// follows the first two. At the end a fresh reader of each library reads everything again. The clients have their
// default settings, except that they choose partitions and may create topics. kafka-go has no transactions. It has two
// producers, of which one keeps the default acks=0, and the other asks for acknowledgements.
// Every second, an admin client of each library describes a topic, and reads its end offsets and the consumer's
// committed offsets, as a lag monitor does. Two work around faults of their libraries, which gaps.py describes.
//
// A run of a day leaves a trace, from which count.go derives what each client suffered. judge.go compares the systems.
// If the first run of a day looks worse on this tree, the day runs four times, on the other system too. A run is bad
// if it is clearly worse than that system's median. Each bad run of that system excuses one of this tree. The day fails
// if all four runs remain. While half of them remain, it gets another round of four, and fails after the third.
// One lost record that was acknowledged fails it at once.
// prices.go lists the differences that we accept, and -rewrite copies them into the manual.
// test/out/compare.txt has the table, and the values of every client. WEIR_KEEP=1 keeps the clients' logs.
//
// The cuts and pauses then run again on this tree with early detection off. Those runs are judged against the same
// traces of Apache Kafka, without the prices of early detection. test/out/compare-late.txt has their table.
//
// The traces are cached in weir-tests/compare, below SUITES_HOME or the user's cache folder. The same binary and seed
// therefore resume a comparison, and another seed runs every day again on this tree.
// A trace stays valid until its system, the clients, the rig or the code of its own events changes.
//
// Keep the machine idle, because overload lengthens the pauses. A run counts as overloaded if most writes took over
// 150 ms in the two seconds before its events, or in its last two. A later comparison repeats such runs of the other
// systems, unless COMPARE_FLAGS has -busy. There you can also give -runs, the number of runs in a round,
// and -parallel, the number of days that run at a time. The default is one for each processor.
package compare

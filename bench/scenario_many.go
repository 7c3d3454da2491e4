package bench

import "fmt"

// manyTopics share the partitions of manyPartitions.
const manyTopics = 5

// manyPartitions takes three nodes with 10,000 partitions through creation, one node's death and return, and the election of
// the preferred leaders.
func manyPartitions(b *Bench) {
	sys := b.startTrio(nil)
	count := amount(b, 10_000, 60)
	var names []string
	var topics []topic
	step := func(name string, run func()) { b.put(figure{Name: name, Unit: "s"}, timed(run)) }
	step("Create them", func() {
		for i := range manyTopics {
			names = append(names, fmt.Sprint("many", i))
			topics = append(topics, createTopic(b.T, sys, names[i], int32(count/manyTopics), members))
		}
	})
	step("Write a batch to each", func() {
		for _, tp := range topics {
			b.batchToEach(tp)
		}
	})
	b.settle()
	b.putCPUShare("Idle CPU", b.settle)
	b.putMemory("Memory after the writes", 0.1)

	n := sys.victim(b.T, false)
	step("kill -9 of a node, until others lead", func() {
		n.Kill(b.T)
		for _, name := range names {
			b.goesOn(sys, name, n)
		}
		pollEvery(b.T, askEvery, clusterLimit, "the new leaders respond", func() error { return sys.lead(names) })
	})
	b.settle()
	step("Restart it, until all are in sync", func() { b.rejoin(sys, n, names...) })
	b.settle()
	step("Elect the preferred leaders", func() { b.preferred(sys, names) })
	b.settle()
	b.putMemory("Memory at the end", 0.1)
}

// batchToEach writes one batch to every partition of a topic and waits until all replicas have it.
func (b *Bench) batchToEach(tp topic) {
	b.Helper()
	l := load{valueBytes: 1 << 10, batchBytes: 1 << 10, acks: -1}
	// So that a request has about 20 batches, as a producer's to many partitions.
	ps := newProducers(b.T, tp, l, max(1, int(tp.partitions)/members/20))
	defer ps.close()
	ps.run(b.T, 1, 1, nil)
}

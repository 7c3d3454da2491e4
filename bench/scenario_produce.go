package bench

import "fmt"

// On one node each client has three partitions.
const (
	clients    = 4
	partitions = 12
)

// shape describes a topic and its producers.
type shape struct {
	partitions int
	replicas   int16
	clients    int // for each broker
}

var (
	defaultLoad = load{valueBytes: 1 << 10, batchBytes: javaBatch, acks: -1}
	largeLoad   = load{valueBytes: 1 << 10, batchBytes: 512 << 10, acks: -1}
)

// production is a round of producers that send as fast as they are acknowledged.
type production struct {
	shape shape
	load  load
	bytes int64 // all replicas of it stay below the kernel's threshold for writing back
}

// sized returns the load, in the short form with batches that are quick to build.
func (p production) sized(b *Bench) load {
	p.load.batchBytes = amount(b, p.load.batchBytes, javaBatch)
	return p.load
}

func (p production) round(b *Bench) {
	tp := b.topic(p.shape.partitions, p.shape.replicas)
	ps := newProducers(b.T, tp, p.sized(b), p.shape.clients)
	defer ps.close()
	first := ps.run(b.T, 1) // returns when the followers fetch the new topic, which can take half a second
	var w work
	b.throughput(func() work {
		w = ps.run(b.T, amount(b, p.bytes, 2<<20))
		return w
	})
	b.ends(tp, first.records+w.records)
	b.drop(tp)
}

// topic creates a topic with a new name. Each of configs is KEY=VALUE.
func (b *Bench) topic(partitions int, replicas int16, configs ...string) topic {
	b.Helper()
	b.topics++
	return createTopic(b.T, b.System, fmt.Sprint(string(b.side), b.topics), int32(partitions), replicas, configs...)
}

// keptTopic creates a topic that lasts for all rounds of the workload.
func (b *Bench) keptTopic(partitions int, replicas int16) topic {
	b.Helper()
	tp := b.topic(partitions, replicas)
	b.Cleanup(func() {
		if !b.Failed() { // a failure ends the nodes anyway
			b.drop(tp)
			b.quiesce()
		}
	})
	return tp
}

// fill writes to a topic without measuring.
func (b *Bench) fill(tp topic, l load, bytes int64) work {
	b.Helper()
	ps := newProducers(b.T, tp, l, clients)
	defer ps.close()
	return ps.run(b.T, bytes)
}

// ends returns the log end offsets of a topic, which must hold the given number of records.
func (b *Bench) ends(tp topic, records int64) []int64 {
	b.Helper()
	ends, err := endsOf(b.System, tp)
	b.check(err)
	if sum(ends) != records {
		b.Fatalf("%s has %d records, want %d", tp.name, sum(ends), records)
	}
	return ends
}

// drop deletes a topic and waits until its files have left the disk and the page cache.
func (b *Bench) drop(tp topic) {
	b.Helper()
	deleteTopic(b.T, b.System, tp)
	pollEvery(b.T, askEvery/4, patience, "deletion of "+tp.name, func() error {
		if err := b.System.Holds(tp.name); err != nil {
			return err
		}
		return holdsOpen(b.pids(), tp.name)
	})
}

package bench

import "time"

// consumption reads half a GB from the page cache, several times per round, as fast as it can.
func consumption(l load, passes int, g goals) func(*Bench) func() {
	return func(b *Bench) func() {
		tp := b.keptTopic(partitions, 1)
		written := b.fill(tp, l, amount[int64](b, gb/2, 2<<20))
		ends, n := b.ends(tp, written.records), int64(volume(b, passes, 1))
		return func() {
			b.throughput(g, func() work {
				start := time.Now()
				for range n {
					b.consumeAll(tp, ends)
				}
				return work{bytes: n * written.bytes, records: n * written.records, took: time.Since(start)}
			})
		}
	}
}

// firstRead reads records that nobody has read before, so a broker cannot reuse the work of an earlier read.
func firstRead(b *Bench) {
	tp := b.topic(partitions, 1)
	written := b.fill(tp, defaultLoad, amount[int64](b, gb/2, 1<<20))
	ends := b.ends(tp, written.records)
	sleepUntil(time.Now().Add(amount(b, 2*time.Second, 0)))
	b.quiesce()
	b.throughput(goals{rate: 1, cpu: 1}, func() work {
		start := time.Now()
		b.consumeAll(tp, ends)
		return work{bytes: written.bytes, records: written.records, took: time.Since(start)}
	})
	b.drop(tp)
}

func (b *Bench) consumeAll(tp topic, ends []int64) {
	b.Helper()
	records, err := consume(tp, clients, ends)
	b.check(err)
	if records != sum(ends) {
		b.Fatalf("read %d records of %s, want %d", records, tp.name, sum(ends))
	}
}

package bench

import (
	"encoding/json"
	"time"
)

// maxSlowdown is how many times the quiet p99 the unfinished handshakes may cause.
const maxSlowdown = 2

// handshakes measures producers at a fixed rate on a quiet node, while connections arrive that never finish their TLS or SASL
// handshake, and while those wait.
func handshakes(b *Bench) func() {
	count, length := amount(b, 5000, 60), amount(b, 10*time.Second, 100*time.Millisecond)
	spec, err := json.Marshal(flood{Address: b.System.Bootstrap()[0], Count: count, Period: length})
	b.check(err)
	var quiet, arriving, waiting []float64
	b.Cleanup(func() { // runs after the last round
		if b.short || len(waiting) == 0 {
			return
		}
		if base, worst := median(quiet), max(median(arriving), median(waiting)); worst > maxSlowdown*base {
			b.Errorf("%s: unfinished handshakes raised the median p99 from %.2f to %.2f ms, more than %d times", b.side, base, worst, maxSlowdown)
		}
	})
	return func() {
		quiet = append(quiet, b.measureProduceP99("Produce p99, quiet", length, func() {}))
		var flooder *child
		arriving = append(arriving, b.measureProduceP99("Produce p99, handshakes arriving", length, func() {
			flooder = b.startChild(floodVariable, string(spec))
			b.readLine(flooder) // it has started
		}))
		took, err := time.ParseDuration(b.readLine(flooder))
		b.check(err)
		if !b.short && took > length+length/10 { // a slow node must not get a gentler flood
			b.Errorf("%s: opening the connections took %v instead of %v", b.side, took, length)
		}
		waiting = append(waiting, b.measureProduceP99("Produce p99, handshakes waiting", length, func() {}))
		b.put(figure{Name: "Login of a new client", Unit: "ms"}, 1000*timed(func() { mustDial(b.T, b.System).close() }))
		flooder.stop()
	}
}

// measureProduceP99 records and returns the p99 of producers at a fixed rate. It calls begin just before they start. The topic is
// new each time, so that the kernel does not write one measurement's data to the disk during the next.
func (b *Bench) measureProduceP99(name string, length time.Duration, begin func()) float64 {
	tp := b.topic(clients, 1)
	ps := newProducers(b.T, tp, load{valueBytes: 1 << 10, batchBytes: pacedBatch, acks: 1}, clients)
	b.paced(ps, tp, interval, amount(b, pacedLeadIn, interval))
	b.quiesce()
	begin()
	acked, _ := b.paced(ps, tp, interval, length)
	p99 := quantile(acked, 0.99)
	b.put(figure{Name: name, Unit: "ms"}, p99)
	ps.close()
	b.drop(tp)
	return p99
}

package bench

import (
	"flag"
	"slices"
	"testing"
	"time"

	"weir/test/testnode"
)

var readCost = flag.Bool("read-cost", false, "measure what reading new and old records costs the binary under test")

// TestReadCost prints a broker's CPU time for consumers at the log's end, whose data is sent unverified, and for
// consumers of old data. To compare two binaries, run it with each as WEIR_BIN.
func TestReadCost(t *testing.T) {
	if !*readCost {
		t.Skip("measuring wants a quiet machine: go test ./bench -run TestReadCost -v -read-cost")
	}
	const rounds, length = 5, 4 * time.Second
	b := &Bench{T: t, Kind: testnode.Ours, scenario: "read cost"}
	b.Start()
	l := load{valueBytes: 1 << 10, batchBytes: javaBatch, acks: 1}
	var tail, old []float64
	for range rounds {
		tp := b.topic(clients, 1)
		ps := newProducers(t, tp, l, clients)
		requests := int64(length/interval) * int64(len(ps))
		written := sent{bytes: requests * ps[0].bytes(), records: requests * int64(l.records())}
		before := cpu(t, b.System)
		b.paced(ps, tp, interval, length)
		tail = append(tail, (cpu(t, b.System)-before)/(float64(written.bytes)/gb))
		ps.close()
		time.Sleep(time.Second) // until no record is new
		var sum float64
		for range 4 {
			sum += b.consumeRound(tp, l, written).cpuPerGB
		}
		old = append(old, sum/4)
		b.drop(tp)
	}
	slices.Sort(tail)
	slices.Sort(old)
	t.Logf("produce and consume at the log's end: median %.2f CPU s/GB of %.2f", tail[rounds/2], tail)
	t.Logf("consume old data: median %.3f CPU s/GB of %.3f", old[rounds/2], old)
}

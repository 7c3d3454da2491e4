package bench

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/protocol/uuid"
)

// javaShareConsumer runs kafka-share-consumer-perf-test with its defaults, in a new group for each round.
func javaShareConsumer(b *Bench) func() {
	tp := b.keptTopic(partitions, 1)
	written := b.fill(tp, load{valueBytes: 1000, batchBytes: javaBatch, acks: -1}, volume[int64](b, gb, 2<<20))
	b.coordinator(ofGroups, "any")
	b.coordinator(ofShareState, fmt.Sprintf("any:%s:0", uuid.UUID(tp.id)))
	round := 0
	return func() {
		round++
		group := fmt.Sprint(tp.name, "-share-", round)
		b.setConfig(kmsg.ConfigResourceTypeGroupConfig, group, "share.auto.offset.reset", "earliest")
		args := []string{"--topic", tp.name, "--group", group, "--num-records", fmt.Sprint(written.records), "--timeout", "60000"}
		cmd := b.javaTool("kafka-share-consumer-perf-test", append(args, "--bootstrap-server", b.System.Bootstrap()[0])...)
		b.throughput(goals{rate: 1, cpu: 0.5}, func() work {
			const columns = `(?m)^[^,]+, [^,]+, [\d.]+, [\d.]+, ` // start, end, MB, MB/s; then records/s and records
			out := b.output(cmd)
			if read := int64(b.find(out, columns+`[\d.]+, (\d+),`)); read != written.records {
				b.Fatalf("read %d records, want %d", read, written.records)
			}
			return atRate(written.records, 1000, b.find(out, columns+`([\d.]+),`))
		})
	}
}

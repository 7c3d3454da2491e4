package bench

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	mirrorFailoverLimit = 5 * time.Second
	failoverPartitions  = 6
	failoverInterval    = 10 * time.Millisecond
)

// acknowledged has the records of each partition in the order of their offsets, from offset 0 on.
type acknowledged [failoverPartitions][]*kgo.Record

// writeToEach writes one record to each partition, and returns them by partition, with their offsets.
func writeToEach(ctx context.Context, client *kgo.Client, name, key string) ([]*kgo.Record, error) {
	var records []*kgo.Record
	for p := range int32(failoverPartitions) {
		records = append(records, &kgo.Record{Topic: name, Partition: p, Key: fmt.Append(nil, key, "/", p), Value: make([]byte, 1024)})
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return records, client.ProduceSync(ctx, records...).FirstErr()
}

func (b *Bench) manualProducer(c trio) *kgo.Client {
	return c.Client(b.T, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
}

// keepWriting writes to each partition until the returned function is called.
func (b *Bench) keepWriting(c trio, name string) (stop func() acknowledged) {
	var all acknowledged
	var stopped atomic.Bool
	var running sync.WaitGroup
	client := b.manualProducer(c)
	running.Go(func() {
		for i, tick := 0, time.Tick(failoverInterval); !stopped.Load(); i++ {
			records, err := writeToEach(b.Context(), client, name, fmt.Sprint(i))
			if err != nil {
				b.Errorf("writing to %s: %v", name, err)
				return
			}
			for p, r := range records {
				all[p] = append(all[p], r)
			}
			<-tick
		}
	})
	b.Cleanup(running.Wait)
	return func() acknowledged {
		stopped.Store(true)
		running.Wait()
		return all
	}
}

// requireRecords reads a topic, and requires every record at the offset at which it was acknowledged.
func (b *Bench) requireRecords(c trio, name string, want acknowledged) {
	ctx, cancel := context.WithTimeout(b.Context(), patience)
	defer cancel()
	consumer := c.Client(b.T, kgo.ConsumeTopics(name))
	defer consumer.Close()
	for slices.ContainsFunc(want[:], func(left []*kgo.Record) bool { return len(left) > 0 }) {
		fetches := consumer.PollFetches(ctx)
		b.check(fetches.Err())
		for _, r := range fetches.Records() {
			left := want[r.Partition]
			if len(left) == 0 || left[0].Offset != r.Offset || string(left[0].Key) != string(r.Key) {
				b.Fatalf("%s-%d has the record %q at offset %d, which was not acknowledged there", name, r.Partition, r.Key, r.Offset)
			}
			want[r.Partition] = left[1:]
		}
	}
}

// mirrorFailover cuts the source's site off while it takes writes, and times the first write to each partition of the mirror.
func mirrorFailover(b *Bench) {
	m := b.startMirrored()
	var pauses []time.Duration
	for round := range amount(b, 10, 2) {
		pause, missing := m.failOver(b, createTopic(b.T, m.source, fmt.Sprint("orders", round), failoverPartitions, 1))
		pauses = append(pauses, pause)
		b.put(figure{Name: "Writes before the cut that the mirror lacks", Unit: "s"}, missing.Seconds())
	}
	b.putPauses("A mirror: from the failover command to the first writes", pauses, mirrorFailoverLimit)
}

// failOver returns the time until the mirror has taken writes, and the age at the cut of the oldest record that it lacks.
func (m mirrored) failOver(b *Bench, tp topic) (pause, missing time.Duration) {
	stop := b.keepWriting(m.source, tp.name)
	m.copy(b, tp)
	sleepUntil(time.Now().Add(siteSteadyTime))
	mirrors, err := m.destination.topics([]string{tp.name})
	b.check(err)
	copied, err := mirrors[0].ends()
	b.check(err)

	m.links.Cut("a")
	defer m.links.Heal()
	start := time.Now()
	m.command(b, tp.name, "--failover", "--execute", "--yes")
	first, err := writeToEach(b.Context(), b.manualProducer(m.destination), tp.name, "after the failover")
	b.check(err)
	pause = time.Since(start)

	written := stop()
	var kept acknowledged
	for p, r := range first {
		if r.Offset < max(copied[p], 1) || r.Offset > int64(len(written[p])) {
			b.Fatalf("%s-%d continues at offset %d, but %d records were mirrored and %d written", tp.name, p, r.Offset, copied[p], len(written[p]))
		}
		kept[p] = append(slices.Clone(written[p][:r.Offset]), r)
		if lost := written[p][r.Offset:]; len(lost) > 0 {
			missing = max(missing, start.Sub(lost[0].Timestamp))
		}
	}
	b.requireRecords(m.destination, tp.name, kept)
	b.requireRecords(m.source, tp.name, written)
	return pause, missing
}

package endurance

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	tableTopic    = "main-table"
	expiringTopic = "expiring"
	retention     = 40 * time.Second

	tick    = 200 * time.Millisecond
	perTick = 2 // records in each partition

	// In a compacted topic, every fourth record has a cold key. Its last value stays for minutes, so that the cleaner could lose it.
	coldEvery = 4
	hotKeys   = 16
	coldKeys  = 500
)

// counts has a number of records for each partition.
type counts [partitions]int64

func (c counts) sum() (sum int64) {
	for _, n := range c {
		sum += n
	}
	return sum
}

// reaches returns an error unless every partition has at least the wanted count.
func (c counts) reaches(want counts) error {
	for p := range c {
		if c[p] < want[p] {
			return fmt.Errorf("the partitions are at %v, want %v", c, want)
		}
	}
	return nil
}

type cleanup int

const (
	kept cleanup = iota
	compacted
	expiring
)

// sequence is a topic whose partitions get the records 0, 1, 2, … from an idempotent producer. A record's number is its offset and
// determines its content, so counters are all that the model needs.
type sequence struct {
	topic   string
	cleanup cleanup
	size    int // of a value

	mu    sync.Mutex
	ticks []time.Time // the timestamps of the records
	acked counts
}

func (q *sequence) configs() map[string]*string {
	switch q.cleanup {
	case compacted:
		return map[string]*string{
			"cleanup.policy": new("compact"), "segment.ms": new("10000"), "min.cleanable.dirty.ratio": new("0.05"),
			"delete.retention.ms": new("300000"), // longer than a mirror or an audit may stall
		}
	case expiring:
		return map[string]*string{
			"remote.storage.enable": new("true"), "segment.ms": new("5000"), "local.retention.ms": new("5000"),
			"retention.ms": new(fmt.Sprint(retention.Milliseconds())),
		}
	}
	return nil
}

// keyPeriod returns after how many records the key of record n is used again.
func keyPeriod(n int64) int64 {
	if n%coldEvery == 0 {
		return coldEvery * coldKeys
	}
	return hotKeys
}

func (q *sequence) makeRecord(partition int32, n int64) *kgo.Record {
	r := &kgo.Record{Topic: q.topic, Partition: partition, Value: fmt.Appendf(nil, "%d-%-*d", partition, q.size, n)}
	if q.cleanup == compacted {
		r.Key = strconv.AppendInt(nil, n%keyPeriod(n), 10)
		if n%7 == 0 {
			r.Value = nil
		}
	}
	return r
}

// compare returns an error unless r has the content of record n.
func (q *sequence) compare(r *kgo.Record, n int64) error {
	if want := q.makeRecord(r.Partition, n); !bytes.Equal(r.Key, want.Key) || !bytes.Equal(r.Value, want.Value) {
		return fmt.Errorf("offset %d of %s-%d has the key %q and the value %.20q, want record %d", r.Offset, r.Topic, r.Partition, r.Key, r.Value, n)
	}
	return nil
}

// write produces until stop ends, and returns when everything is acknowledged.
func (q *sequence) write(t *testing.T, stop context.Context, s *site) error {
	failed, fail := context.WithCancelCause(t.Context())
	defer fail(nil)
	noteResult := func(r *kgo.Record, err error) {
		q.mu.Lock()
		defer q.mu.Unlock()
		if err == nil {
			err = q.compare(r, r.Offset)
		}
		if err != nil || r.Offset != q.acked[r.Partition] {
			fail(errors.Join(fmt.Errorf("record %d of %s-%d ends with offset %d", q.acked[r.Partition], q.topic, r.Partition, r.Offset), err))
		}
		q.acked[r.Partition]++
	}
	return s.withClient(func(client *kgo.Client) error {
		for n := int64(0); stop.Err() == nil && failed.Err() == nil; n += perTick {
			now := time.Now().Truncate(time.Millisecond)
			q.mu.Lock()
			q.ticks = append(q.ticks, now)
			q.mu.Unlock()
			for i := range int64(partitions * perTick) {
				r := q.makeRecord(int32(i/perTick), n+i%perTick)
				r.Timestamp = now
				client.Produce(failed, r, noteResult)
			}
			sleep(stop, tick)
		}
		return errors.Join(client.Flush(failed), context.Cause(failed))
	}, kgo.StopProducerOnDataLossDetected(), kgo.ProducerLinger(5*time.Millisecond))
}

func (q *sequence) countSent() (sent counts) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for p := range sent {
		sent[p] = int64(len(q.ticks)) * perTick
	}
	return sent
}

func (q *sequence) countAcked() counts {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.acked
}

// mayLack reports whether a reader may miss record n. held has the keys for which it has read a value.
func (q *sequence) mayLack(n int64, held map[string]bool) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch q.cleanup {
	case compacted:
		r := q.makeRecord(0, n)
		return n+keyPeriod(n) < int64(len(q.ticks))*perTick || r.Value == nil && !held[string(r.Key)]
	case expiring:
		return time.Since(q.ticks[n/perTick]) >= retention
	}
	return false
}

// topicCopy is a topic that must hold a sequence: its own, a processor's output, or a mirror of either.
type topicCopy struct {
	site  *site
	topic string
	of    *sequence
}

func (r topicCopy) String() string { return r.topic + " on " + r.site.name }

// audit is the state of one read of a topic from its start.
type audit struct {
	topicCopy
	next    counts
	held    [partitions]map[string]bool
	removed int64  // records that compaction or retention took
	offsets counts // the sum of the offsets that were read
}

// add checks the next record of a partition. Only a processor's output has offsets that differ from the numbers.
func (a *audit) add(r *kgo.Record, end int64) error {
	p, n := r.Partition, r.Offset
	if a.topic != a.of.topic {
		n = a.next[p]
	}
	if n < a.next[p] || n >= a.of.countSent()[p] {
		return fmt.Errorf("partition %d has record %d at offset %d, want record %d", p, n, r.Offset, a.next[p])
	}
	for ; a.next[p] < n; a.next[p]++ {
		if !a.of.mayLack(a.next[p], a.held[p]) {
			return fmt.Errorf("partition %d lacks record %d, and continues with %d", p, a.next[p], n)
		}
		a.removed++
	}
	if a.next[p]++; n < end {
		a.offsets[p] += r.Offset
	}
	if a.held[p] == nil {
		a.held[p] = map[string]bool{}
	}
	a.held[p][string(r.Key)] = r.Value != nil
	return a.of.compare(r, n)
}

// read checks the committed records from the start of the topic until each partition has reached its end.
func (r topicCopy) read(ctx context.Context, ends counts, limit time.Duration) (*audit, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	a := &audit{topicCopy: r}
	err := r.site.withClient(func(client *kgo.Client) error {
		var last error
		for a.next.reaches(ends) != nil {
			fetches := client.PollFetches(ctx)
			if ctx.Err() != nil {
				return errors.Join(fmt.Errorf("not within %v: %w", limit, a.next.reaches(ends)), last)
			}
			if err := fetches.Err(); err != nil {
				last = err
			}
			for _, record := range fetches.Records() {
				if err := a.add(record, ends[record.Partition]); err != nil {
					return err
				}
			}
		}
		return nil
	}, kgo.ConsumeTopics(r.topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(tick))
	if err != nil {
		return nil, fmt.Errorf("audit of %v: %w", r, err)
	}
	return a, nil
}

func TestAuditAcceptsOnlyWhatTheModelAllows(t *testing.T) {
	const sent = 100
	span := func(from, to int64) (list []int64) {
		for n := from; n < to; n++ {
			list = append(list, n)
		}
		return list
	}
	table := func(without int64) (list []int64) { // what a cleaner leaves
		for _, n := range span(0, sent) {
			if n != without && n+keyPeriod(n) >= sent {
				list = append(list, n)
			}
		}
		return list
	}
	for name, c := range map[string]struct {
		cleanup cleanup
		output  bool
		read    []int64
		ok      bool
	}{
		"all":                      {kept, false, span(0, sent), true},
		"a gap":                    {kept, false, []int64{0, 2}, false},
		"a duplicate":              {kept, false, []int64{0, 1, 1}, false},
		"never sent":               {kept, false, span(0, sent+1), false},
		"a gap in the output":      {kept, true, []int64{0, 2}, false},
		"a duplicate output":       {kept, true, []int64{0, 1, 1}, false},
		"expired":                  {expiring, false, span(sent/2, sent), true},
		"expired early":            {expiring, false, span(sent/2+1, sent), false},
		"compacted":                {compacted, false, table(-1), true},
		"a last value is lost":     {compacted, false, table(8), false},
		"a tombstone is removed":   {compacted, false, table(91), true},
		"a deleted value is alive": {compacted, false, append(span(0, 91), 92), false},
	} {
		q := &sequence{topic: "in", cleanup: c.cleanup}
		for i := range sent / perTick {
			if q.ticks = append(q.ticks, time.Now().Add(time.Hour)); i < sent/perTick/2 {
				q.ticks[i] = time.Now().Add(-time.Hour)
			}
		}
		a := audit{topicCopy: topicCopy{topic: q.topic, of: q}}
		if c.output {
			a.topic = "out"
		}
		var err error
		for _, n := range c.read {
			r := q.makeRecord(0, n)
			r.Offset = n
			err = errors.Join(err, a.add(r, sent))
		}
		if (err == nil) != c.ok {
			t.Errorf("%s: the error is %v", name, err)
		}
	}
}

package bench

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
)

// Limits of a Java consumer: fetch.max.bytes, max.partition.fetch.bytes, fetch.max.wait.ms.
const (
	fetchBytes     = 50 << 20
	partitionBytes = 1 << 20
	fetchWaitMs    = 500
)

// consumer reads some partitions of a topic, which one broker leads, over one connection, in a fetch session.
type consumer struct {
	*conn
	topic    topic
	offsets  map[int32]int64
	changed  []int32 // partitions whose offset the broker does not know yet
	session  int32
	epoch    int32
	records  int64
	maxBytes int32 // of a response
	// progressed is when records last arrived.
	progressed time.Time
}

func newConsumer(tp topic, partitions []int32) (*consumer, error) {
	c, err := dial(tp.leaders[partitions[0]])
	if err != nil {
		return nil, err
	}
	f := &consumer{conn: c, topic: tp, offsets: map[int32]int64{}, changed: partitions, maxBytes: fetchBytes, progressed: time.Now()}
	for _, p := range partitions {
		f.offsets[p] = 0
	}
	return f, nil
}

// fetch reads once and returns how many records came.
func (f *consumer) fetch() (int64, error) {
	req := kmsg.NewFetchRequest()
	req.Version, req.MaxWaitMillis, req.MinBytes, req.MaxBytes = fetchVersion, fetchWaitMs, 1, f.maxBytes
	req.SessionID, req.SessionEpoch = f.session, f.epoch
	if len(f.changed) > 0 {
		rt := kmsg.NewFetchRequestTopic()
		rt.TopicID = f.topic.id
		for _, p := range f.changed {
			rp := kmsg.NewFetchRequestTopicPartition()
			rp.Partition, rp.FetchOffset, rp.PartitionMaxBytes = p, f.offsets[p], partitionBytes
			rt.Partitions = append(rt.Partitions, rp)
		}
		req.Topics = append(req.Topics, rt)
	}
	var resp kmsg.FetchResponse
	if err := f.ask(&req, &resp); err != nil {
		return 0, err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return 0, err
	}
	f.session, f.epoch, f.changed = resp.SessionID, f.epoch+1, f.changed[:0]
	var got int64
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return 0, fmt.Errorf("fetching %s-%d: %w", f.topic.name, p.Partition, err)
			}
			n, next := walk(p.RecordBatches, f.offsets[p.Partition])
			if got += n; next != f.offsets[p.Partition] {
				f.offsets[p.Partition] = next
				f.changed = append(f.changed, p.Partition)
			}
		}
	}
	f.records += got
	if got > 0 {
		f.progressed = time.Now()
	} else if time.Since(f.progressed) > patience {
		return 0, fmt.Errorf("no records of %s for %v", f.topic.name, patience)
	}
	return got, nil
}

// walk counts the records of whole batches from an offset on, and says where they end.
func walk(b []byte, from int64) (records, next int64) {
	next = from
	for {
		e, rest, err := batch.NextEntry(b)
		if err != nil { // a cut last batch, as every answer may have
			return records, next
		}
		if v2, ok := e.Batch(); ok && v2.LastOffset() >= next {
			records += min(int64(v2.Count()), v2.NextOffset()-next)
			next = v2.NextOffset()
		}
		b = rest
	}
}

// consume reads a topic from the beginning up to ends, with n consumers that share the partitions.
func consume(tp topic, n int, ends []int64, maxBytes int32) (records int64, err error) {
	errs, counts := make([]error, n), make([]int64, n)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { counts[i], errs[i] = consumeShare(tp, i, n, ends, maxBytes) })
	}
	wg.Wait()
	return sum(counts), errors.Join(errs...)
}

func sum(values []int64) (total int64) {
	for _, v := range values {
		total += v
	}
	return total
}

// consumeShare reads every n-th partition up to its end.
func consumeShare(tp topic, i, n int, ends []int64, maxBytes int32) (int64, error) {
	var mine []int32
	var want int64
	for p := int32(i); p < tp.partitions; p += int32(n) {
		mine = append(mine, p)
		want += ends[p]
	}
	f, err := newConsumer(tp, mine)
	if err != nil {
		return 0, err
	}
	defer f.close()
	f.maxBytes = maxBytes
	for f.records < want {
		if _, err := f.fetch(); err != nil {
			return f.records, err
		}
	}
	return f.records, nil
}

// endsOf are the log ends of a topic, asked from those who lead now.
func endsOf(s System, tp topic) ([]int64, error) {
	c, err := dial(s.Bootstrap()[0])
	if err != nil {
		return nil, err
	}
	now, err := c.leaders(tp.name)
	c.close()
	if err != nil {
		return nil, err
	}
	return now.ends()
}

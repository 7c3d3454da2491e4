package bench

import (
	"bufio"
	"context"
	"encoding/binary"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
)

const (
	gapTopic     = "gaps"
	gapInterval  = 50 * time.Millisecond
	offerTimeout = 2 * time.Second
)

// gapWriter writes numbered records to one partition, as an idempotent producer with acks=all. It offers an overdue record
// to every broker, so the time between two acknowledgements is the cluster's own, without any client's timeout.
type gapWriter struct {
	partition  int32
	producerID int64

	mu     sync.Mutex
	acks   []time.Time // by sequence number
	leader string      // sent the last acknowledgement
}

// next returns the pending sequence number, and whether to offer it to the broker at addr.
func (w *gapWriter) next(addr string) (int, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := len(w.acks)
	return n, n == 0 || w.leader == addr || time.Since(w.acks[n-1]) > gapInterval*3/2
}

func (w *gapWriter) offerTo(ctx context.Context, t *testing.T, addr string) {
	var c *conn
	for tick := time.Tick(gapInterval); ctx.Err() == nil; <-tick {
		sequence, offer := w.next(addr)
		if !offer {
			continue
		}
		if c == nil {
			nc, err := net.DialTimeout("tcp", addr, offerTimeout)
			if err != nil {
				continue // failures show as a gap
			}
			c = &conn{nc: nc, r: bufio.NewReader(nc), fmt: kmsg.NewRequestFormatter(), limit: offerTimeout}
		}
		var resp kmsg.ProduceResponse
		if err := c.ask(w.request(sequence), &resp); err != nil {
			c.close()
			c = nil
		} else if p := resp.Topics[0].Partitions[0]; p.ErrorCode == 0 {
			if p.BaseOffset != int64(sequence) {
				t.Errorf("partition %d: record %d acknowledged at offset %d", w.partition, sequence, p.BaseOffset)
			}
			w.acknowledge(sequence, addr)
		}
	}
	if c != nil {
		c.close()
	}
}

func (w *gapWriter) request(sequence int) *kmsg.ProduceRequest {
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence = w.producerID, 0, int32(sequence)
	b := batch.NewBuilder(o)
	b.Append(time.Now().UnixMilli(), binary.BigEndian.AppendUint64(nil, uint64(sequence)), make([]byte, 1024), nil)
	return &kmsg.ProduceRequest{
		Version: produceVersion, Acks: -1, TimeoutMillis: int32(offerTimeout.Milliseconds() / 2),
		Topics: []kmsg.ProduceRequestTopic{{
			Topic:      gapTopic,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: w.partition, Records: b.Build()}},
		}},
	}
}

func (w *gapWriter) acknowledge(sequence int, addr string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if sequence == len(w.acks) {
		w.acks, w.leader = append(w.acks, time.Now()), addr
	}
}

// gapWriters has a writer for each partition, of which there is one for each broker.
type gapWriters []*gapWriter

func startGapWriters(t *testing.T, c trio) gapWriters {
	to := mustDial(t, c)
	defer to.close()
	id, _, err := to.producerID()
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	var all gapWriters
	for partition := range int32(len(c.Nodes)) {
		w := &gapWriter{partition: partition, producerID: id}
		all = append(all, w)
		for _, n := range c.Nodes {
			running.Go(func() { w.offerTo(t.Context(), t, n.Addr) })
		}
	}
	return all
}

// longestGap returns the longest wait of any partition for an acknowledgement that ended after since, or has not ended.
func (all gapWriters) longestGap(since time.Time) (longest time.Duration) {
	for _, w := range all {
		w.mu.Lock()
		for i, end := len(w.acks)-1, time.Now(); end.After(since); i-- {
			start := since
			if i >= 0 {
				start = w.acks[i]
			}
			longest, end = max(longest, end.Sub(start)), start
		}
		w.mu.Unlock()
	}
	return longest
}

// steadyFor reports whether every partition has taken writes throughout the last d.
func (all gapWriters) steadyFor(d time.Duration) bool {
	return all.longestGap(time.Now().Add(-d)) < 500*time.Millisecond
}

// verify reads back every acknowledged record: each must be there once, and in order.
func (all gapWriters) verify(t *testing.T, c trio) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for _, w := range all {
		acked, _ := w.next("")
		consumer := c.Client(t, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{
			gapTopic: {w.partition: kgo.NewOffset().AtStart()},
		}))
		for read := 0; read < acked; {
			fetches := consumer.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				t.Fatalf("partition %d: read %d of %d acknowledged records: %v", w.partition, read, acked, err)
			}
			for _, r := range fetches.Records() {
				if got := binary.BigEndian.Uint64(r.Key); got != uint64(read) {
					t.Fatalf("partition %d: read record %d, want %d", w.partition, got, read)
				}
				read++
			}
		}
	}
}
